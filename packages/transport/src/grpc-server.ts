import {
  BufferPool,
  type Clock,
  type Counter,
  type LimitName,
  type Logger,
  type Metrics,
  noMetrics,
  type Refusals,
  SliceScheduler,
  type Timer,
} from '@quorate/base';
import { DeadlineWheel } from './grpc/deadline-wheel.ts';
import { GrpcStatus } from './grpc/status.ts';
import type { ByteStream } from './http2/byte-stream.ts';
import { FlushScheduler } from './http2/flush-scheduler.ts';
import { StreamBytes } from './http2/stream-bytes.ts';
import type { LocalCall } from './local/local-call.ts';
import { LocalClient } from './local/local-client.ts';
import type { GrpcType, StreamHandler, UnaryHandler } from './server/calls.ts';
import { EndedCalls } from './server/ended-calls.ts';
import type { HttpFallback } from './server/http-fallback.ts';
import { Route, RouteTable } from './server/route.ts';
import { ServerConnection, type ServerShared } from './server/server-connection.ts';
import { completeServerOptions, type GrpcServerOptions, type GrpcServerSettings } from './server/server-options.ts';
import { SharedMemory } from './server/shared-memory.ts';

export interface GrpcServerDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics?: Metrics;
  /** Divides the event loop between the long messages and other long work. */
  readonly slices?: SliceScheduler;
  readonly refusals?: Refusals | undefined;
}

/** The maximum time between two checks of the time limits. */
const housekeepingMs = 1000;
const freeBufferBytesMax = 16 * 1024 * 1024;

/** A gRPC server for connections that other code accepts: `listen` in Node.js, or a simulation. */
export class GrpcServer {
  readonly options: GrpcServerOptions;
  /** Calls the registered methods without a connection. */
  readonly local: LocalClient;
  /** Code that serves clients by local calls counts its memory here too. */
  readonly requestMemory: SharedMemory;
  readonly responseMemory: SharedMemory;
  readonly slices: SliceScheduler;
  private readonly disconnects: Counter;
  private readonly deps: GrpcServerDeps;
  private readonly metrics: Metrics;
  private readonly routes = new RouteTable();
  private readonly connections = new Set<ServerConnection>();
  private readonly localCalls = new Set<LocalCall>();
  private readonly flusher: FlushScheduler;
  private readonly shared: ServerShared;
  private readonly deadlines: DeadlineWheel;
  private housekeepingTimer: Timer | null = null;
  private state: 'open' | 'draining' | 'closed' = 'open';
  private onDrained: (() => void) | null = null;

  constructor(deps: GrpcServerDeps, settings: GrpcServerSettings) {
    this.deps = deps;
    this.metrics = deps.metrics ?? noMetrics;
    this.options = completeServerOptions(settings);
    this.slices = deps.slices ?? new SliceScheduler(deps.clock);
    this.flusher = new FlushScheduler(deps.clock);
    this.deadlines = new DeadlineWheel(deps.clock);
    this.disconnects = this.metrics.counter(
      'quorate_memory_disconnects_total',
      'The number of clients that were disconnected because the memory for clients was used up.',
    );
    this.requestMemory = new SharedMemory(
      deps.clock,
      (address) => this.reportDisconnect('unfinished-requests', address),
      this.options.requestMemory,
    );
    this.responseMemory = new SharedMemory(
      deps.clock,
      (address) => this.reportDisconnect('unread-responses', address),
      this.options.responseMemory,
    );
    this.shared = {
      requestMemory: this.requestMemory,
      responseMemory: this.responseMemory,
      slices: this.slices,
      longMessages: { freeBytes: this.options.allStreamBytesMax },
      refusals: deps.refusals,
      openCalls: { bytes: 0 },
      clock: deps.clock,
      logger: deps.logger,
      buffers: new BufferPool(freeBufferBytesMax),
      flusher: this.flusher,
      streamBytes: new StreamBytes(),
      options: this.options,
      routes: this.routes,
      deadlines: this.deadlines,
      endedCalls: new EndedCalls(deps.clock, this.flusher),
      counters: {
        received: this.metrics.counter(
          'etcd_network_client_grpc_received_bytes_total',
          'The total number of bytes received from grpc clients.',
        ),
        sent: this.metrics.counter(
          'etcd_network_client_grpc_sent_bytes_total',
          'The total number of bytes sent to grpc clients.',
        ),
      },
      onConnectionEnd: () => this.checkDrained(),
    };
    const { clock, options, deadlines } = this.shared;
    this.local = new LocalClient(
      {
        clock,
        options,
        deadlines,
        counters: this.shared.counters,
        refusals: deps.refusals,
        calls: this.localCalls,
        onCallEnd: () => this.checkDrained(),
      },
      this.routes,
      () => this.state === 'closed',
    );
  }

  /** @param path `/package.Service/Method`. */
  registerUnary(path: string, handler: UnaryHandler): void {
    const wrapped = this.options.wrapper?.unary(handler) ?? handler;
    this.routes.add(new Route(this.metrics, path, 'unary', wrapped, null, this.options));
  }

  /** @param type is only a label of the metrics; every stream call can send and receive any number of messages */
  registerStream(path: string, handler: StreamHandler, type: GrpcType = 'bidi_stream'): void {
    const wrapped = this.options.wrapper?.stream(handler) ?? handler;
    this.routes.add(new Route(this.metrics, path, type, null, wrapped, this.options));
  }

  /**
   * Serves HTTP/2 on a stream from its first byte on, which starts the client's preface.
   * @param onHttpRequest serves requests that are not gRPC; without it they get status 415
   */
  accept(stream: ByteStream, onHttpRequest: HttpFallback | null = null): void {
    if (this.state !== 'open') {
      stream.destroy();
      return;
    }
    this.connections.add(new ServerConnection(this.shared, stream, onHttpRequest));
    if (this.housekeepingTimer === null) this.scheduleHousekeeping();
  }

  get connectionCount(): number {
    return this.connections.size;
  }

  /**
   * Disconnects the client with the most unread messages of streams, if they have at least this size. Streams often
   * share their messages, so only the caller can know that they fill the memory.
   */
  disconnectSlowestReader(bytesMin: number): void {
    // Otherwise the streams keep to their share, and something else has filled the memory.
    if (this.shared.streamBytes.queued <= 4 * this.options.allStreamBytesMax) return;
    let slowest: ServerConnection | undefined;
    for (const connection of this.connections) {
      if (connection.sender.streamBytes >= (slowest?.sender.streamBytes ?? bytesMin)) slowest = connection;
    }
    if (slowest === undefined) return;
    this.reportDisconnect('unread-responses', slowest.peer.address);
    slowest.memory.disconnect();
  }

  private reportDisconnect(limit: LimitName, address: string): void {
    this.disconnects.add(1);
    this.deps.refusals?.report(limit, address);
  }

  /** Tells whether the messages that wait for slow readers have used up their memory. */
  get lacksStreamMemory(): boolean {
    return this.shared.streamBytes.queued > this.options.allStreamBytesMax || this.responseMemory.isTight;
  }

  /** Stops scheduling flushes until the next flush. The caller must call {@link flush} before it returns. */
  announceFlush(): void {
    this.flusher.announceFlush();
  }

  /** Sends the buffered output of all connections now instead of at the end of the turn. */
  flush(): void {
    this.flusher.flush();
  }

  /**
   * Accepts no new connections and no new calls from clients. Resolves when all active calls have ended, local ones
   * included. After `timeoutMs` it closes the connections and cancels the calls that are left.
   */
  drain(timeoutMs: number): Promise<void> {
    if (this.state === 'closed') return Promise.resolve();
    this.state = 'draining';
    return new Promise((resolve) => {
      const timer = this.deps.clock.setTimer(timeoutMs, () => this.close());
      this.onDrained = () => {
        timer.cancel();
        resolve();
      };
      for (const connection of this.connections) connection.drain();
      this.checkDrained();
    });
  }

  /** Closes every connection and cancels the active calls. */
  close(): void {
    this.state = 'closed';
    for (const connection of this.connections) connection.destroy('server closed');
    this.connections.clear();
    for (const call of this.localCalls) call.abandon(GrpcStatus.unavailable, 'server closed');
    this.housekeepingTimer?.cancel();
    this.housekeepingTimer = null;
    this.deadlines.stop();
    this.checkDrained();
  }

  private checkDrained(): void {
    if (this.onDrained === null || this.localCalls.size > 0) return;
    for (const connection of this.connections) if (!connection.isDrained) return;
    const drained = this.onDrained;
    this.onDrained = null;
    drained();
  }

  private scheduleHousekeeping(): void {
    const limits = this.options.limits;
    const keepalive = this.options.keepalive;
    const shortestMs = Math.min(
      limits.stallMs,
      limits.prefaceMs,
      limits.unaryReceiveMs,
      limits.idleMs,
      limits.lingerMs,
      keepalive.intervalMs,
      keepalive.timeoutMs,
    );
    const everyMs = Math.min(housekeepingMs, Math.max(shortestMs / 4, 5));
    const { clock } = this.deps;
    // The check runs after the data that has arrived meanwhile. After a blocked event loop, this data shows that the
    // clients were not silent.
    this.housekeepingTimer = clock.setTimer(everyMs, () => clock.defer(() => this.housekeep()), 'approximate');
  }

  private housekeep(): void {
    if (this.state === 'closed') return;
    const nowMs = this.deps.clock.nowMs();
    for (const connection of this.connections) {
      connection.housekeep(nowMs);
      if (connection.isClosed) this.connections.delete(connection);
    }
    this.housekeepingTimer = null;
    this.checkDrained();
    if (this.connections.size > 0) this.scheduleHousekeeping();
  }
}

export function createGrpcServer(deps: GrpcServerDeps, settings: GrpcServerSettings = {}): GrpcServer {
  return new GrpcServer(deps, settings);
}
