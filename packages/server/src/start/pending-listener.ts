import { createServer, type Server, type Socket } from 'node:net';
import { addressText, type Refusals } from '@quorate/base';
import { bindServer, IdleConnections, keepProbing, type ListenAddress, type Listener } from '@quorate/transport/node';

export interface PendingListenerLimits {
  /** The listener accepts up to this number of connections, and closes further ones. */
  readonly connectionsMax: number;
  /**
   * If more connections wait, those that have waited for `pendingKeptMs` are closed. Their clients have most likely
   * timed out.
   */
  readonly pendingMax: number;
  readonly pendingKeptMs?: number;
}

const defaultLimits: PendingListenerLimits = { connectionsMax: Number.POSITIVE_INFINITY, pendingMax: 8192 };

/** Binds an address before there is a server for its connections. They wait unread until then. */
export class PendingListener {
  /** It is the bound port, or 0 for a unix socket. */
  readonly port: number;
  private readonly listener: Listener;
  private readonly pending: IdleConnections;
  private target: { readonly server: Server; readonly isSecure: boolean } | undefined;

  private constructor(listener: Listener, pending: IdleConnections) {
    this.listener = listener;
    this.port = listener.port;
    this.pending = pending;
    listener.server.on('connection', (socket) => this.accept(socket));
  }

  /** Rejects if the address cannot be bound. */
  static async bind(
    address: ListenAddress,
    limits: Partial<PendingListenerLimits> = {},
    refusals?: Refusals,
    siblings: readonly ListenAddress[] = [],
  ): Promise<PendingListener> {
    const { connectionsMax, pendingMax, pendingKeptMs } = { ...defaultLimits, ...limits };
    const server = createServer({ noDelay: true, pauseOnConnect: true }, keepProbing);
    server.maxConnections = connectionsMax;
    // A client of a unix socket has no address.
    server.on('drop', (client) =>
      refusals?.report(
        'connections',
        client?.remoteAddress ? addressText(client.remoteAddress, client.remotePort) : '',
      ),
    );
    return new PendingListener(
      await bindServer(server, address, siblings),
      new IdleConnections(pendingMax, pendingKeptMs, refusals),
    );
  }

  /** Passes the waiting connections, and all later ones, to a server that is not bound itself. */
  serve(server: Server, isSecure: boolean): void {
    this.target = { server, isSecure };
    // Code that listens for `close` on the server releases its resources then.
    this.listener.server.once('close', () => server.emit('close'));
    for (const socket of this.pending.takeAll()) {
      socket.off('error', ignore);
      this.accept(socket);
    }
  }

  /** Calls `callback` when a connection cannot be accepted, for example because memory is low. */
  onError(callback: (error: Error) => void): void {
    this.listener.server.on('error', callback);
  }

  private accept(socket: Socket): void {
    if (this.target === undefined) {
      socket.on('error', ignore);
      this.pending.opened(socket);
      return;
    }
    const { server, isSecure } = this.target;
    server.emit('connection', socket);
    // A TLS server reads from the handle of the socket instead.
    if (!isSecure) socket.resume();
  }

  /** Stops accepting connections and closes the waiting ones. Connections that have a server stay open. */
  async close(): Promise<void> {
    await this.listener.close();
    this.pending.closeAll();
  }
}

function ignore(): void {}
