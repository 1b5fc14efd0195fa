import { CodedError, emptyBytes, type Timer, utf8ToBytes } from '@quorate/base';
import type {
  HandlerResponse,
  PeerDialer,
  PeerExchange,
  PeerHandler,
  PeerRequest,
  PeerResponse,
  PeerStreamEvents,
} from '@quorate/rafthttp';
import type { Network } from '@quorate/simulated-io';
import type { NodeSockets } from '../library/node-context.ts';

/** One end of a connection. */
interface End {
  readonly name: string;
  readonly isOpen: boolean;
  readonly connections: Set<Connection>;
  /** Runs the callback in the process of this end. */
  readonly after: (delayMs: number, callback: () => void) => Timer;
}

/** The time until the ends notice that their connection is broken. */
const resetMs = 20;

const reset = () => new CodedError('peer/unreachable', 'the connection is broken');

/** Delivers segments in order, until one is lost or an end closes. */
class Connection {
  private readonly network: Network;
  private readonly ends: readonly End[];
  private readonly listeners: (() => void)[] = [];
  private isBroken = false;

  constructor(network: Network, ends: readonly End[]) {
    this.network = network;
    this.ends = ends;
    for (const end of ends) end.connections.add(this);
  }

  sendTo(to: End, arrive: () => void): void {
    const from = this.ends.find((end) => end !== to) as End;
    const deliver = () => void to.after(0, () => this.isBroken || arrive());
    if (this.isBroken || !from.isOpen || !to.isOpen || !this.network.sendSegment(from.name, to.name, deliver))
      this.break();
  }

  onBreak(end: End, listener: () => void): void {
    this.listeners.push(() => end.after(resetMs, listener));
    if (this.isBroken) this.break();
  }

  break(): void {
    this.isBroken = true;
    for (const end of this.ends) end.connections.delete(this);
    for (const listener of this.listeners.splice(0)) listener();
  }
}

/** The HTTP of one process on the simulated network, so that the real transport runs on it. */
export class SimulatedSockets implements NodeSockets, PeerDialer, End {
  readonly dialer: PeerDialer = this;
  readonly name: string;
  readonly connections = new Set<Connection>();
  readonly after: End['after'];
  isOpen = true;
  private readonly network: Network;
  private readonly listening: Map<string, SimulatedSockets>;
  private handler: PeerHandler | undefined;

  /** @param listening the latest sockets of all nodes, by their URLs */
  constructor(network: Network, listening: Map<string, SimulatedSockets>, url: string, after: End['after']) {
    this.network = network;
    this.listening = listening;
    this.name = url;
    this.after = after;
    listening.set(url, this);
  }

  serve(handler: PeerHandler): void {
    this.handler = handler;
  }

  async close(): Promise<void> {
    this.isOpen = false;
    for (const connection of this.connections) connection.break();
  }

  request(request: PeerRequest): PeerExchange {
    return this.upload(request, undefined);
  }

  upload(request: PeerRequest, body: AsyncIterable<Uint8Array> | undefined): PeerExchange {
    let connection: Connection;
    const reply = new Promise<PeerResponse>((resolve, reject) => {
      connection = this.call(request, body, (response) =>
        connection.sendTo(this, () => {
          if (response.kind === 'whole')
            resolve({ status: response.status, header: headerOf(response), body: bytesOf(response.body) });
          connection.break();
        }),
      );
      connection.onBreak(this, () => reject(reset()));
    });
    return { reply, cancel: () => connection.break() };
  }

  openStream(request: PeerRequest, events: PeerStreamEvents): { cancel(): void } {
    let isOver = false;
    const cancel = () => {
      isOver = true;
      connection.break();
    };
    const end = (error?: Error) => {
      if (isOver) return;
      cancel();
      events.ended(error);
    };
    const write = (bytes: Uint8Array) => connection.sendTo(this, () => events.data(bytes));
    const connection: Connection = this.call(request, undefined, (response, server) => {
      if (response.kind === 'abort') return connection.break();
      connection.sendTo(this, () =>
        events.answered(response.kind === 'whole' ? response.status : 200, headerOf(response)),
      );
      let isClosed = false;
      const close = () => {
        isClosed = true;
        connection.sendTo(this, end);
      };
      if (response.kind === 'stream') {
        const writer = response.attach({ queuedBytes: 0, write, close });
        return connection.onBreak(server, () => isClosed || writer.closed());
      }
      write(bytesOf(response.body));
      close();
    });
    connection.onBreak(this, () => end(reset()));
    return { cancel };
  }

  /** @param respond runs in the process of the server */
  private call(
    request: PeerRequest,
    upload: AsyncIterable<Uint8Array> | undefined,
    respond: (response: HandlerResponse, server: End) => void,
  ): Connection {
    const server = this.listening.get(request.url);
    const connection = new Connection(this.network, server === undefined ? [] : [this, server]);
    if (server === undefined) connection.break();
    else {
      const body = upload === undefined ? once(request.body ?? emptyBytes) : this.pull(connection, server, upload);
      const incoming = {
        method: request.method,
        path: request.path,
        remote: this.name,
        header: headerOf(request),
        body,
      };
      connection.sendTo(server, () => server.handler?.handle(incoming).then((response) => respond(response, server)));
    }
    return connection;
  }

  /** The server requests one chunk after the other. */
  private async *pull(
    connection: Connection,
    server: End,
    body: AsyncIterable<Uint8Array>,
  ): AsyncGenerator<Uint8Array> {
    const chunks = body[Symbol.asyncIterator]();
    for (;;) {
      const { done, value } = await new Promise<IteratorResult<Uint8Array>>((resolve, reject) => {
        connection.onBreak(server, () => reject(reset()));
        const send = (next: IteratorResult<Uint8Array>) => connection.sendTo(server, () => resolve(next));
        connection.sendTo(this, () => chunks.next().then(send, () => connection.break()));
      });
      if (done) return;
      yield value.slice();
    }
  }
}

async function* once(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes;
}

const bytesOf = (body: Uint8Array | string): Uint8Array => (typeof body === 'string' ? utf8ToBytes(body) : body);

const headerOf =
  ({ headers }: Pick<PeerRequest, 'headers'>) =>
  (name: string) =>
    Object.entries(headers).find(([key]) => key.toLowerCase() === name)?.[1];
