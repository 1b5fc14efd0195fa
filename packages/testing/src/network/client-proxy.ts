import { createServer, type Server, Socket } from 'node:net';
import { Forwarder } from './forwarder.ts';
import { listenOnFreePort } from './ports.ts';

interface ProxiedConnection {
  readonly sockets: readonly [Socket, Socket];
  readonly forwarders: readonly [Forwarder, Forwarder];
}

/** A TCP proxy between the clients and a member, so that a test can cut or delay the connections. */
export class ClientProxy {
  readonly port: number;
  private readonly server: Server;
  private readonly connections = new Set<ProxiedConnection>();
  private isBlocked = false;
  private delayMs = 0;

  private constructor(server: Server, port: number, targetPort: number) {
    this.server = server;
    this.port = port;
    server.on('connection', (client) => this.accept(client, targetPort));
  }

  /** Opens a proxy in front of a port, which need not be in use yet. */
  static async open(targetPort: number): Promise<ClientProxy> {
    const server = createServer();
    const port = await listenOnFreePort(server);
    return new ClientProxy(server, port, targetPort);
  }

  /**
   * Stops forwarding data, like a network that loses packets. The connections stay open, and neither end gets an error.
   */
  block(): void {
    this.isBlocked = true;
  }

  /** Delivers the data that was held back, and all further data. */
  unblock(): void {
    this.isBlocked = false;
    for (const { forwarders } of this.connections) for (const forwarder of forwarders) forwarder.flush();
  }

  /** Delays all further data, in each direction. */
  delay(milliseconds: number): void {
    this.delayMs = milliseconds;
  }

  /** Closes all connections. Clients can connect again. */
  reset(): void {
    for (const { sockets } of this.connections) for (const socket of sockets) socket.destroy();
  }

  async close(): Promise<void> {
    this.reset();
    await new Promise((resolve) => this.server.close(resolve));
  }

  private accept(client: Socket, targetPort: number): void {
    const member = new Socket();
    const rules = { isBlocked: () => this.isBlocked, delayMs: () => this.delayMs, inspect: () => {} };
    const forwarders = [new Forwarder(client, member, rules), new Forwarder(member, client, rules)] as const;
    const connection: ProxiedConnection = { sockets: [client, member], forwarders };
    this.connections.add(connection);
    for (const [i, socket] of connection.sockets.entries()) {
      socket.setNoDelay(true);
      // The event `close` follows.
      socket.on('error', () => {});
      socket.on('close', () => {
        forwarders[i]?.finish();
        if (client.destroyed && member.destroyed) this.connections.delete(connection);
      });
    }
    member.connect(targetPort, '127.0.0.1');
  }
}
