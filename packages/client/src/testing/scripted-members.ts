import { authpb, errors, etcdserverpb, GrpcStatus, type Method, mvccpb, services } from '@quorate/api';
import { double, ManualClock } from '@quorate/base/testing';
import type { ClientStream, ConnectionObserver, Unprocessed } from '@quorate/transport';
import { Client, type ClientOptions } from '../client.ts';
import type { Channel } from '../connection/channel.ts';

/** The status with which a server ends a call. */
export class Status {
  readonly code: number;
  readonly message: string;
  readonly unprocessed: Unprocessed | undefined;

  constructor(code: number, message: string, unprocessed?: Unprocessed) {
    this.code = code;
    this.message = message;
    this.unprocessed = unprocessed;
  }
}

export const statusOf = (symbol: keyof typeof errors): Status =>
  new Status(errors[symbol].sentCode, errors[symbol].message);
export const lost = new Status(GrpcStatus.Unavailable, 'the peer closed the connection');

const nestedTypes: Readonly<Record<string, { create(fields: never): unknown }>> = {
  header: etcdserverpb.ResponseHeader,
  responseRange: etcdserverpb.RangeResponse,
  responsePut: etcdserverpb.PutResponse,
  events: mvccpb.Event,
  kv: mvccpb.KeyValue,
  kvs: mvccpb.KeyValue,
  prevKv: mvccpb.KeyValue,
  perm: authpb.Permission,
  members: etcdserverpb.Member,
};

const methods = new Map(
  Object.values(services).flatMap((service) =>
    Object.values(service.methods).map((method: Method<unknown, unknown>) => [method.path, method] as const),
  ),
);

/** The encoder needs all fields of a nested message, so this function adds those that a test leaves out. */
function complete(value: unknown, field = ''): unknown {
  if (Array.isArray(value)) return value.map((item) => complete(item, field));
  if (value?.constructor !== Object) return value;
  const fields = Object.fromEntries(Object.entries(value).map(([name, inner]) => [name, complete(inner, name)]));
  return nestedTypes[field]?.create(fields as never) ?? fields;
}

interface Connection {
  readonly endpoint: string;
  readonly openedMs: number;
  readonly observer: ConnectionObserver;
  readonly active: Set<Exchange>;
  isClosed: boolean;
  lastReadMs: number;
}

/** A call or a stream, as the server sees it. */
export interface Exchange<Request = unknown> {
  readonly name: string;
  readonly endpoint: string;
  readonly metadata: Readonly<Record<string, string>>;
  readonly sentMs: number;
  readonly timeoutMs: number | undefined;
  readonly requests: Request[];
  isOver: boolean;
  isPaused: boolean;
  hasAllRequests: boolean;
  /** Sends the fields of a response, or ends with a status. */
  respond(response: object): void;
}

/** A whole client before members without a network. The client tries the endpoints in their order. */
export class ScriptedMembers {
  readonly clock = new ManualClock();
  readonly client: Client;
  readonly warnings: string[] = [];
  readonly connections: Connection[] = [];
  /** Members in `down` refuse connections, and members in `silent` send nothing by themselves. */
  readonly down = new Set<string>();
  readonly silent = new Set<string>();
  readonly delaysMs = new Map<string, number>();
  readonly exchanges: Exchange[] = [];
  private readonly handlers = new Map<string, (request: never, exchange: Exchange<never>) => object | undefined>();

  constructor(endpoints: readonly string[] = ['a'], options: ClientOptions = {}) {
    let count = 0;
    const random = { nextUint32: () => ++count };
    const openChannel = (endpoint: string, observer: ConnectionObserver) => this.open(endpoint, observer);
    const onWarning = (message: string) => void this.warnings.push(message);
    this.client = new Client({ clock: this.clock, random, openChannel }, endpoints, { onWarning, ...options });
    this.handle(services.Health.methods.Check, () => ({}));
  }

  /** Responds to each request of a method with the result of the handler, unless that is undefined. */
  handle<Request>(
    method: Method<Request, unknown>,
    handler: (request: Request, exchange: Exchange<Request>) => object | undefined,
  ): void {
    this.handlers.set(method.path, handler);
  }

  of<Request>(method: Method<Request, unknown>): Exchange<Request>[] {
    return this.exchanges.filter(({ name }) => name === method.name) as Exchange<Request>[];
  }

  last<Request>(method: Method<Request, unknown>): Exchange<Request> {
    return this.of(method).at(-1) as Exchange<Request>;
  }

  /** Lists the calls of a method as `endpoint@time`. */
  sent(method: Method<unknown, unknown>): string[] {
    return this.of(method).map(({ endpoint, sentMs }) => `${endpoint}@${sentMs}`);
  }

  get connected(): string[] {
    return this.connections.filter(({ isClosed }) => !isClosed).map(({ endpoint }) => endpoint);
  }

  advance(durationMs = 0): Promise<void> {
    return this.clock.advanceAsync(durationMs);
  }

  /** Breaks the connections to a member. */
  disconnect(endpoint: string): void {
    for (const { observer, active } of this.connections.filter((one) => one.endpoint === endpoint && !one.isClosed)) {
      observer.onLost('connection reset');
      for (const exchange of [...active]) exchange.respond(lost);
    }
  }

  /** Closes the client. @returns the number of timers and connections that remain */
  async leftovers(): Promise<number> {
    void this.client.close();
    await this.advance();
    // The client waits a second for the revocation of its leases.
    if (this.connected.length > 0) await this.advance(1_000);
    return this.clock.timerCount + this.connected.length;
  }

  private open(endpoint: string, observer: ConnectionObserver): Channel {
    const { clock } = this;
    const active = new Set<Exchange>();
    const connection = { endpoint, openedMs: clock.nowMs(), observer, active, isClosed: false, lastReadMs: 0 };
    this.connections.push(connection);
    let isReady = false;
    return {
      get isReady() {
        return isReady;
      },
      get activeCalls() {
        return active.size;
      },
      get lastReadMs() {
        return connection.lastReadMs;
      },
      connect: () =>
        clock.defer(() => {
          if (connection.isClosed || this.silent.has(endpoint)) return;
          isReady = !this.down.has(endpoint);
          connection.lastReadMs = clock.nowMs();
          if (isReady) observer.onReady();
          else observer.onLost('connection refused');
        }),
      close() {
        connection.isClosed = true;
        for (const exchange of [...active]) exchange.respond(new Status(GrpcStatus.Canceled, 'the client was closed'));
      },
      unaryCallback: (path, request, options, callback) => {
        const { write, end } = this.begin(connection, path, options, {
          onMessage: (bytes) => end(new Status(GrpcStatus.OK, ''), bytes),
          onEnd: ({ code, message, unprocessed }, bytes) => callback(code, message, bytes ?? null, unprocessed),
        });
        write(request);
        const abandon = (code: number, message: string) => end(new Status(code, message));
        return { abandon } as ReturnType<Channel['unaryCallback']>;
      },
      stream: (path, options = {}) => {
        const listeners = { onMessage(_: Uint8Array) {}, onEnd(_: Status) {} };
        const { exchange, write, end } = this.begin(connection, path, options, listeners);
        const set = (changes: Partial<Exchange>) => () => void Object.assign(exchange, changes);
        return double<ClientStream>({
          onMessage: (onMessage: unknown) => Object.assign(listeners, { onMessage }),
          onEnd: (onEnd: unknown) => Object.assign(listeners, { onEnd }),
          write,
          end: set({ hasAllRequests: true }),
          pause: set({ isPaused: true }),
          resume: set({ isPaused: false }),
          cancel: () => clock.defer(() => end(new Status(GrpcStatus.Canceled, 'context canceled'))),
        });
      },
    };
  }

  private begin(
    connection: Connection,
    path: string,
    { metadata = [], timeoutMs }: Parameters<Channel['unaryCallback']>[2],
    listeners: { onMessage(bytes: Uint8Array): void; onEnd(status: Status, bytes?: Uint8Array): void },
  ) {
    const { clock } = this;
    const { endpoint, active } = connection;
    const method = methods.get(path) as Method<unknown, unknown>;
    const end = (status: Status, bytes?: Uint8Array) => {
      if (!active.delete(exchange)) return;
      exchange.isOver = true;
      timer?.cancel();
      listeners.onEnd(status, bytes);
    };
    const expire = () => end(new Status(GrpcStatus.DeadlineExceeded, 'context deadline exceeded'));
    const timer = timeoutMs === undefined ? undefined : clock.setTimer(timeoutMs, expire);
    const exchange: Exchange = {
      name: method.name,
      endpoint,
      metadata: Object.fromEntries(metadata),
      sentMs: clock.nowMs(),
      timeoutMs,
      requests: [],
      isOver: false,
      isPaused: false,
      hasAllRequests: false,
      respond(response) {
        if (exchange.isOver) return;
        connection.lastReadMs = clock.nowMs();
        if (response instanceof Status) end(response);
        else listeners.onMessage(method.response.encode(method.response.create(complete(response) as never)));
      },
    };
    const write = (bytes: Uint8Array) => {
      const request = method.request.decode(bytes.slice());
      exchange.requests.push(request);
      const serve = () => {
        if (this.silent.has(endpoint) || exchange.isOver) return;
        const response = this.handlers.get(path)?.(request as never, exchange as Exchange<never>);
        if (response !== undefined) exchange.respond(response);
      };
      const delayMs = this.delaysMs.get(endpoint);
      if (delayMs === undefined) clock.defer(serve);
      else clock.setTimer(delayMs, serve);
      return true;
    };
    active.add(exchange);
    this.exchanges.push(exchange);
    return { exchange, write, end };
  }
}

/** Follows a promise. `state` is `pending`, `resolved` or the name of the error. */
export function track<Value>(promise: Promise<Value>) {
  const outcome = { state: 'pending', value: undefined as Value | undefined, message: '' };
  promise.then(
    (value) => Object.assign(outcome, { state: 'resolved', value }),
    ({ name, message }: Error) => Object.assign(outcome, { state: name, message }),
  );
  return outcome;
}
