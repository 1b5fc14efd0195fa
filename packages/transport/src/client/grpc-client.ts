import { BufferPool, backoffMs, type Reason, SliceScheduler, type Timer } from '@quorate/base';
import { DeadlineWheel } from '../grpc/deadline-wheel.ts';
import { GrpcStatus, GrpcStatusError } from '../grpc/status.ts';
import type { ByteStream } from '../http2/byte-stream.ts';
import type { Http2Deps } from '../http2/connection-core.ts';
import { FlushScheduler } from '../http2/flush-scheduler.ts';
import { StreamBytes } from '../http2/stream-bytes.ts';
import type { ClientCall } from './client-call.ts';
import { ClientConnection, type ClientConnectionOwner } from './client-connection.ts';
import {
  type CallOptions,
  completeClientOptions,
  type GrpcClientDeps,
  type GrpcClientOptions,
  type GrpcClientSettings,
} from './client-options.ts';
import { type ClientStream, StreamClientCall } from './stream-client-call.ts';
import { type UnaryCallback, UnaryClientCall } from './unary-client-call.ts';

const housekeepingMs = 1000;
const freeBufferBytesMax = 8 * 1024 * 1024;
const noOptions: CallOptions = {};

/** The state of the client's connection. */
type ClientState =
  | { readonly name: 'idle' }
  | { readonly name: 'connecting'; readonly timer: Timer; cancel?: () => void }
  | { readonly name: 'ready'; readonly connection: ClientConnection }
  /** The last attempt to connect has failed. The next one starts when the timer fires. */
  | { readonly name: 'backoff'; readonly timer: Timer; readonly reason: string }
  | { readonly name: 'closed' };

/**
 * A gRPC client for one address. All calls share one connection. The client opens the connection when a call needs it,
 * and opens a new connection after a loss.
 */
export class GrpcClient implements ClientConnectionOwner {
  readonly options: GrpcClientOptions;
  private readonly deps: GrpcClientDeps;
  private readonly http2: Http2Deps;
  private readonly flusher: FlushScheduler;
  private readonly deadlines: DeadlineWheel;
  private state: ClientState = { name: 'idle' };
  private readonly waiting = new Set<ClientCall>();
  /** Connections that accept no new calls and finish the active ones. */
  private readonly draining = new Set<ClientConnection>();
  /** Closed connections whose other end has not closed yet, with the timers that end them. */
  private readonly lingering = new Map<ClientConnection, Timer>();
  private failures = 0;
  private attempt = 0;
  /** True from the moment when the observer knows of the connection until it is lost. */
  private isAnnounced = false;
  private housekeepingTimer: Timer | null = null;
  private readonly onCallFinished: (call: ClientCall) => void;

  constructor(deps: GrpcClientDeps, settings: GrpcClientSettings) {
    this.deps = deps;
    this.options = completeClientOptions(settings);
    this.flusher = new FlushScheduler(deps.clock);
    this.deadlines = new DeadlineWheel(deps.clock);
    this.http2 = {
      clock: deps.clock,
      logger: deps.logger,
      buffers: new BufferPool(freeBufferBytesMax),
      flusher: this.flusher,
      slices: new SliceScheduler(deps.clock),
      streamBytes: new StreamBytes(),
    };
    this.onCallFinished = (call) => {
      this.deadlines.remove(call);
      if (call.connection === null) this.waiting.delete(call);
    };
  }

  /**
   * Sends one request and returns the response, which the caller owns. `request` must not change until the call has
   * ended.
   * @throws GrpcStatusError (as a rejection)
   */
  unary(path: string, request: Uint8Array, options: CallOptions = noOptions): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      this.unaryCallback(path, request, options, (code, message, response) => {
        if (response !== null) resolve(response);
        else reject(new GrpcStatusError(code, message));
      });
    });
  }

  /** Works like `unary`, but with a callback. The callback never runs before this method returns. */
  unaryCallback(path: string, request: Uint8Array, options: CallOptions, callback: UnaryCallback): ClientCall {
    const call = new UnaryClientCall(path, request, options, this.deadlineOf(options), this.onCallFinished, callback);
    this.startCall(call);
    return call;
  }

  /** Opens a stream. The caller must set the callbacks of the stream in the same turn of the event loop. */
  stream(path: string, options: CallOptions = noOptions): ClientStream {
    const call = new StreamClientCall(path, options, this.deadlineOf(options), this.onCallFinished);
    this.startCall(call);
    return call;
  }

  get isReady(): boolean {
    return this.state.name === 'ready';
  }

  /** The number of calls that the current connection has not completed. */
  get activeCalls(): number {
    return this.state.name === 'ready' ? this.state.connection.streams.size : 0;
  }

  /**
   * The time on the client's clock at which the current connection has received the last data; 0 without a connection.
   */
  get lastReadMs(): number {
    return this.state.name === 'ready' ? this.state.connection.lastReadMs : 0;
  }

  /** Connects if the client is idle. A call also connects automatically. */
  connect(): void {
    if (this.state.name === 'idle') this.startConnecting();
  }

  /** Sends the buffered output now instead of at the end of the current event loop turn. */
  flush(): void {
    this.flusher.flush();
  }

  /** Closes the connection. Active calls and all later calls fail with status 1 (Canceled). */
  close(): void {
    const state = this.state;
    if (state.name === 'closed') return;
    this.state = { name: 'closed' };
    if (state.name === 'connecting' || state.name === 'backoff') state.timer.cancel();
    if (state.name === 'connecting') state.cancel?.();
    this.housekeepingTimer?.cancel();
    this.housekeepingTimer = null;
    const connections = [...this.draining];
    if (state.name === 'ready') connections.push(state.connection);
    for (const connection of connections) {
      for (const call of connection.streams.values()) call.abandon(GrpcStatus.cancelled, 'the client was closed');
      // A server that has never responded does not close its end either.
      if (connection.hasServerSettings) connection.end('the client was closed');
      else connection.destroy('the client was closed');
    }
    for (const call of [...this.waiting]) call.abandon(GrpcStatus.cancelled, 'the client was closed');
    this.deadlines.stop();
  }

  private deadlineOf(options: CallOptions): number {
    return options.timeoutMs === undefined ? Number.POSITIVE_INFINITY : this.deps.clock.nowMs() + options.timeoutMs;
  }

  private startCall(call: ClientCall): void {
    if (call.finished) return;
    const state = this.state;
    if (call.deadlineMs !== Number.POSITIVE_INFINITY && call.wheelBucket < 0) this.deadlines.add(call);
    if (state.name === 'ready' && state.connection.hasCapacity && this.waiting.size === 0) {
      state.connection.start(call, call.options.timeoutMs ?? Number.POSITIVE_INFINITY);
    } else this.waitOrFail(call);
  }

  /** Handles a call that cannot become a stream now. */
  private waitOrFail(call: ClientCall): void {
    const state = this.state;
    if (state.name === 'closed') {
      this.failLater(() => call.abandon(GrpcStatus.cancelled, 'the client was closed'));
    } else if (state.name === 'backoff' && call.options.waitForReady !== true) {
      this.failLater(() => call.failUnsent(state.reason));
    } else if (this.waiting.size >= this.options.waitingCallsMax) {
      this.failLater(() => call.abandon(GrpcStatus.resourceExhausted, 'too many calls wait for the connection'));
    } else {
      this.waiting.add(call);
      if (state.name === 'idle') this.startConnecting();
    }
  }

  /**
   * Fails the call in a later turn, so that a caller that retries in its callback does not cause an endless recursion.
   */
  private failLater(fail: () => void): void {
    this.deps.clock.defer(fail);
  }

  private startConnecting(): void {
    const attempt = ++this.attempt;
    const timer = this.deps.clock.setTimer(this.options.connectTimeoutMs, () =>
      this.onConnectFailed(attempt, 'timed out', 'connection/timeout'),
    );
    const state: ClientState = { name: 'connecting', timer };
    this.state = state;
    // The attempt starts in a later turn, so that its result never arrives before the caller's own method returns.
    this.deps.clock.defer(() => {
      if (this.state !== state) return;
      this.deps.connect(
        (stream) => this.onConnected(attempt, stream),
        (reason, kind) => this.onConnectFailed(attempt, reason, kind),
        (cancel) => {
          state.cancel = cancel;
        },
      );
    });
  }

  private onConnected(attempt: number, stream: ByteStream): void {
    if (this.state.name !== 'connecting' || attempt !== this.attempt) {
      stream.destroy();
      return;
    }
    this.state.timer.cancel();
    const connection = new ClientConnection(this.http2, stream, this.options, this);
    this.state = { name: 'ready', connection };
    if (this.housekeepingTimer === null) this.scheduleHousekeeping();
    this.onCapacity();
  }

  private onConnectFailed(attempt: number, reason: string, kind?: Reason): void {
    if (this.state.name !== 'connecting' || attempt !== this.attempt) return;
    this.state.timer.cancel();
    this.state.cancel?.();
    this.backOff(reason, kind);
  }

  private backOff(reason: string, kind: Reason | undefined): void {
    const options = this.options;
    const fullMs = backoffMs(options.backoffMinMs, ++this.failures, options.backoffMaxMs, 1.5);
    // The delay varies by 20 %, so that clients do not all reconnect at the same time.
    const delayMs = fullMs * (0.8 + (0.4 * this.deps.random.nextUint32()) / 0x1_0000_0000);
    const timer = this.deps.clock.setTimer(delayMs, () => {
      this.state = { name: 'idle' };
      if (this.waiting.size > 0) this.startConnecting();
    });
    this.state = { name: 'backoff', timer, reason };
    for (const call of [...this.waiting]) if (call.options.waitForReady !== true) call.failUnsent(reason);
    this.announceLoss(reason, kind);
  }

  onRefused(call: ClientCall): void {
    // The call starts in a later turn, so that a server that refuses every call does not cause a busy loop.
    this.waiting.add(call);
    this.deps.clock.defer(() => {
      if (!this.waiting.delete(call) || call.finished) return;
      this.startCall(call);
    });
  }

  private announceLoss(reason: string, kind: Reason | undefined): void {
    this.isAnnounced = false;
    this.deps.observer?.onLost(reason, kind);
  }

  onCapacity(): void {
    if (!this.isAnnounced && this.state.name === 'ready' && this.state.connection.hasServerSettings) {
      this.isAnnounced = true;
      this.deps.observer?.onReady();
    }
    if (this.waiting.size === 0 || this.state.name !== 'ready') return;
    const connection = this.state.connection;
    for (const call of this.waiting) {
      if (!connection.hasCapacity) return;
      this.waiting.delete(call);
      connection.start(call, call.deadlineMs - this.deps.clock.nowMs());
    }
  }

  onDraining(connection: ClientConnection): void {
    if (this.state.name !== 'ready' || this.state.connection !== connection) return;
    this.draining.add(connection);
    this.state = { name: 'idle' };
    if (this.waiting.size > 0) this.startConnecting();
    this.announceLoss(connection.endReason, 'connection/closed');
  }

  onEnded(connection: ClientConnection, reason: string): void {
    this.draining.delete(connection);
    if (!connection.isClosed && !this.lingering.has(connection)) {
      const destroy = () => connection.destroy(reason);
      this.lingering.set(connection, this.deps.clock.setTimer(this.options.limits.lingerMs, destroy));
    }
    if (this.state.name !== 'ready' || this.state.connection !== connection) return;
    if (connection.hasServerSettings) {
      this.failures = 0;
      this.state = { name: 'idle' };
      if (this.waiting.size > 0) this.startConnecting();
      this.announceLoss(reason, connection.closeKind);
    } else {
      // The connection was lost before the server sent anything, so it counts as a failed attempt.
      this.backOff(reason, connection.closeKind);
    }
  }

  onClosed(connection: ClientConnection): void {
    // The timer would keep a program running that has nothing else to do.
    this.lingering.get(connection)?.cancel();
    this.lingering.delete(connection);
  }

  private scheduleHousekeeping(): void {
    const options = this.options;
    const shortestMs = Math.min(options.keepaliveMs, options.keepaliveTimeoutMs, options.limits.prefaceMs);
    const everyMs = Math.min(housekeepingMs, Math.max(shortestMs / 4, 5));
    const { clock } = this.deps;
    // The check runs after the data that has arrived meanwhile. After a blocked event loop, this data shows that the
    // server was not silent.
    this.housekeepingTimer = clock.setTimer(everyMs, () => clock.defer(() => this.housekeep()));
  }

  private housekeep(): void {
    if (this.state.name === 'closed') return;
    const nowMs = this.deps.clock.nowMs();
    for (const connection of this.draining) connection.housekeep(nowMs);
    if (this.state.name === 'ready') this.state.connection.housekeep(nowMs);
    this.housekeepingTimer = null;
    if (this.state.name === 'ready' || this.draining.size > 0) this.scheduleHousekeeping();
  }
}
