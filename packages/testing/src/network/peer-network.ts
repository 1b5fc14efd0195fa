import { createServer, type Server, Socket } from 'node:net';
import { Forwarder } from './forwarder.ts';
import { listenOnFreePort } from './ports.ts';

/**
 * The network between the members of a cluster, in which a test can inject faults. Each member advertises a proxy in
 * this process as its peer URL and listens on another port.
 *
 * A fault blocks one direction between two members, not one connection. Messages from A to B are in the requests of A
 * and also in the responses to requests of B, because the receiving member opens each peer stream. The proxy keeps the
 * bytes of a blocked direction, as TCP does when a network loses packets. The bytes arrive after the fault ends, unless
 * a member has closed the connection in the meantime. The first `X-Server-From` header on a connection identifies the
 * member that opened the connection.
 */
export class PeerNetwork {
  private readonly nodes = new Map<string, Node>();
  private readonly names = new Map<string, string>();
  private readonly connections = new Set<ProxyConnection>();
  private readonly blocked = new Set<string>();
  private readonly delays = new Map<string, number>();
  private readonly resets = new Map<string, ResetRule>();
  /**
   * While this property is true, a request for the list of members fails at once. New members ask each other for the
   * list. Without this property, they wait until all these requests have timed out.
   */
  hidesMembers = false;

  /** Starts a proxy for the peer port of a member and returns the port to advertise. */
  async add(name: string, targetPort: number): Promise<number> {
    const server = createServer((socket) => this.accept(socket, name, targetPort));
    const port = await listenOnFreePort(server);
    this.nodes.set(name, { name, server });
    return port;
  }

  /** Sets the name of a member ID. Members identify themselves by hexadecimal IDs in requests. */
  identify(id: string, name: string): void {
    this.names.set(id, name);
  }

  /**
   * Blocks the direction from one member to another. With `reset`, the call also closes the connections between them.
   */
  block(from: string, to: string, options: { readonly reset?: boolean } = {}): void {
    this.blocked.add(link(from, to));
    if (options.reset !== true) return;
    for (const connection of this.connections) {
      const owner = connection.owner === undefined ? undefined : this.names.get(connection.owner);
      if (owner !== undefined && [owner, connection.target].sort().join() === [from, to].sort().join())
        connection.destroy();
    }
  }

  /** Blocks the connections of a member with all others, in one or both directions. */
  isolate(name: string, direction: 'both' | 'in' | 'out', options: { readonly reset?: boolean } = {}): void {
    for (const other of this.nodes.keys()) {
      if (other === name) continue;
      if (direction !== 'in') this.block(name, other, options);
      if (direction !== 'out') this.block(other, name, options);
    }
  }

  /** Resets the connections from and to a member at the bytes that a rule chooses. */
  resetWhen(name: string, rule: ResetRule): void {
    this.resets.set(name, rule);
  }

  /** Removes all blocks, delays and resets. */
  heal(): void {
    this.blocked.clear();
    this.delays.clear();
    this.resets.clear();
    for (const connection of this.connections) connection.resume();
  }

  /** Delays all data from one member to another. */
  delay(from: string, to: string, milliseconds: number): void {
    this.delays.set(link(from, to), milliseconds);
  }

  /** Delays all data between all members, in each direction. */
  delayAll(milliseconds: number): void {
    for (const from of this.nodes.keys()) {
      for (const to of this.nodes.keys()) if (from !== to) this.delay(from, to, milliseconds);
    }
  }

  async close(): Promise<void> {
    for (const connection of this.connections) connection.destroy();
    const closing = [...this.nodes.values()].map(({ server }) => new Promise((resolve) => server.close(resolve)));
    await Promise.all(closing);
    this.nodes.clear();
  }

  private accept(client: Socket, target: string, targetPort: number): void {
    const connection: ProxyConnection = new ProxyConnection(client, target, targetPort, {
      isBlocked: (owner, direction) => this.isBlocked(owner, target, direction),
      delayMs: (owner, direction) => this.delayMs(owner, target, direction),
      resetAfter: (owner, chunk) =>
        (this.resets.get(target) ?? this.resets.get(this.names.get(owner ?? '') ?? ''))?.(chunk),
      isRefused: (request) => this.hidesMembers && request.startsWith('GET /members '),
      ended: () => this.connections.delete(connection),
    });
    this.connections.add(connection);
  }

  private isBlocked(ownerId: string | undefined, target: string, direction: Direction): boolean {
    const owner = ownerId === undefined ? undefined : this.names.get(ownerId);
    if (owner !== undefined) {
      return this.blocked.has(direction === 'request' ? link(owner, target) : link(target, owner));
    }
    // The member is unknown (probes, version, member list): the connection is blocked when it is blocked for every
    // other member.
    const others = [...this.nodes.keys()].filter((name) => name !== target);
    return others.every((name) => this.blocked.has(direction === 'request' ? link(name, target) : link(target, name)));
  }

  private delayMs(ownerId: string | undefined, target: string, direction: Direction): number {
    const owner = ownerId === undefined ? undefined : this.names.get(ownerId);
    if (owner === undefined) return 0;
    return this.delays.get(direction === 'request' ? link(owner, target) : link(target, owner)) ?? 0;
  }
}

/** Returns how many bytes of a chunk pass before a reset, or undefined for no reset. */
export type ResetRule = (chunk: Buffer) => number | undefined;

interface Node {
  readonly name: string;
  readonly server: Server;
}

type Direction = 'request' | 'response';

function link(from: string, to: string): string {
  return `${from} > ${to}`;
}

interface NetworkRules {
  isBlocked(ownerId: string | undefined, direction: Direction): boolean;
  delayMs(ownerId: string | undefined, direction: Direction): number;
  resetAfter(ownerId: string | undefined, chunk: Buffer): number | undefined;
  /** Tells whether a connection that begins with this text is closed. */
  isRefused(request: string): boolean;
  ended(): void;
}

const OWNER_HEADER = /\r\nx-server-from: *([0-9a-f]+)\r\n/i;
const OWNER_HEADER_BYTES_MAX = 64;

class ProxyConnection {
  readonly target: string;
  /**
   * The ID of the member that opened the connection, once it is known. It never changes, because one process opened it.
   */
  owner: string | undefined;
  private readonly client: Socket;
  private readonly server: Socket;
  private readonly requests: Forwarder;
  private readonly responses: Forwarder;
  private scanned = '';

  constructor(client: Socket, target: string, targetPort: number, rules: NetworkRules) {
    this.target = target;
    this.client = client;
    this.server = new Socket();
    this.requests = new Forwarder(client, this.server, {
      isBlocked: () => rules.isBlocked(this.owner, 'request'),
      delayMs: () => rules.delayMs(this.owner, 'request'),
      resetAfter: (chunk) => rules.resetAfter(this.owner, chunk),
      inspect: (chunk) => {
        if (this.scanned === '' && rules.isRefused(chunk.toString('latin1', 0, 16))) this.destroy();
        else this.inspect(chunk);
      },
    });
    this.responses = new Forwarder(this.server, client, {
      isBlocked: () => rules.isBlocked(this.owner, 'response'),
      delayMs: () => rules.delayMs(this.owner, 'response'),
      resetAfter: (chunk) => rules.resetAfter(this.owner, chunk),
      inspect: () => undefined,
    });
    for (const socket of [client, this.server]) {
      socket.setNoDelay(true);
      // The 'close' event follows and handles the end.
      socket.on('error', () => undefined);
    }
    client.on('close', () => {
      this.requests.finish();
      if (this.server.destroyed) rules.ended();
    });
    this.server.on('close', () => {
      this.responses.finish();
      if (client.destroyed) rules.ended();
    });
    this.server.connect(targetPort, '127.0.0.1');
  }

  private inspect(chunk: Buffer): void {
    if (this.owner !== undefined) return;
    const text = this.scanned + chunk.toString('latin1');
    this.owner = OWNER_HEADER.exec(text)?.[1];
    this.scanned = this.owner === undefined ? text.slice(-OWNER_HEADER_BYTES_MAX) : '';
  }

  resume(): void {
    this.requests.flush();
    this.responses.flush();
  }

  destroy(): void {
    this.client.destroy();
    this.server.destroy();
  }
}
