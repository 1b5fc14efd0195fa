import { type ByteSource, type Clock, interceptReads, type Refusals } from '@quorate/base';
import type { DeadlineEntry, DeadlineWheel } from '../grpc/deadline-wheel.ts';
import type { Metadata } from '../grpc/metadata.ts';
import { GrpcStatus, GrpcStatusError } from '../grpc/status.ts';
import type { Peer } from '../http2/byte-stream.ts';
import type { ByteCounters } from '../server/byte-counters.ts';
import type { CallBudget } from '../server/call-budget.ts';
import type { Call, CallMeter } from '../server/calls.ts';
import { metered } from '../server/metered.ts';
import type { Route } from '../server/route.ts';
import type { GrpcServerOptions } from '../server/server-options.ts';

/** The parts of the server that its local calls use. */
export interface LocalCallContext {
  readonly clock: Clock;
  readonly options: GrpcServerOptions;
  readonly refusals: Refusals | undefined;
  readonly deadlines: DeadlineWheel;
  readonly counters: ByteCounters;
  /** The calls that have not ended. */
  readonly calls: Set<LocalCall>;
  readonly onCallEnd: () => void;
}

/** The `peer` of a call from within the process. */
export const localPeer: Peer = { address: 'in-process', secure: false, certificate: null };

/** A call from within the process, as its handler gets it, with its deadline and its cancellation. */
export abstract class LocalCall implements Call, DeadlineEntry {
  readonly path: string;
  readonly metadata: Metadata;
  /** The client for which the call is made, if the caller names one. */
  peer: Peer = localPeer;
  parent: Call | undefined = undefined;
  /**
   * A local caller keeps one response per call. There is a budget only if the caller forwards the response to a
   * connection.
   */
  budget: CallBudget | undefined = undefined;
  meter: CallMeter | undefined = undefined;
  readonly deadlineMs: number;
  cancelled = false;
  wheelNext: DeadlineEntry | null = null;
  wheelPrevious: DeadlineEntry | null = null;
  wheelBucket = -1;
  protected readonly context: LocalCallContext;
  protected readonly route: Route;
  protected readonly startedMs: number;
  protected finished = false;
  /** The duration of a call leaves out the time in which the caller reads the response. */
  protected respondedMs: number | undefined = undefined;
  private cancelCallback: (() => void) | null = null;

  constructor(host: LocalCallContext, route: Route, metadata: Metadata, deadlineMs: number) {
    this.context = host;
    this.route = route;
    this.path = route.path;
    this.metadata = metadata;
    this.deadlineMs = deadlineMs;
    this.startedMs = host.clock.nowMs();
    host.calls.add(this);
    route.started.add(1);
    host.options.counterOf?.(metadata, route.stream !== null).add(1);
    if (deadlineMs !== Number.POSITIVE_INFINITY) host.deadlines.add(this);
  }

  get refusals(): Refusals | undefined {
    return this.context.refusals;
  }

  onCancel(callback: () => void): void {
    if (this.cancelled) callback();
    else if (!this.finished) this.cancelCallback = callback;
  }

  fail(code: number, message: string): void {
    if (this.finished) return;
    this.finishWith(code === GrpcStatus.ok ? GrpcStatus.unknown : code, message);
  }

  /** Ends a call that the handler has not ended, and notifies the handler. */
  abandon(code: number, message: string): void {
    if (this.finished) return;
    const callback = this.cancelCallback;
    this.cancelled = true;
    this.finishWith(code, message);
    callback?.();
  }

  /**
   * Ends the call if its deadline passed before it started, because the deadline wheel may fire later. Returns true if
   * the call has ended.
   */
  protected isExpired(): boolean {
    if (this.context.clock.nowMs() >= this.deadlineMs) this.onDeadline();
    return this.finished;
  }

  onDeadline(): void {
    this.abandon(GrpcStatus.deadlineExceeded, 'context deadline exceeded');
  }

  private finishWith(code: number, message: string): void {
    this.settle(code);
    this.reportStatus(code, message);
  }

  /** Marks the call as finished. Every way to end a call runs this once. */
  protected settle(code: number): void {
    this.finished = true;
    this.cancelCallback = null;
    this.context.deadlines.remove(this);
    this.route.handled(code);
    const { tookMs } = this;
    this.route.observe?.(tookMs, code);
    this.meter?.ended(code, tookMs);
    this.context.calls.delete(this);
    this.context.onCallEnd();
  }

  protected get tookMs(): number {
    return (this.respondedMs ?? this.context.clock.nowMs()) - this.startedMs;
  }

  /** Returns a source for the caller, which fails if the call ends before its last byte. */
  protected passOn(source: ByteSource, onClose = () => {}): ByteSource {
    const read = (inner: ByteSource, bytesMax: number) => {
      if (this.finished) throw new GrpcStatusError(GrpcStatus.unavailable, 'the call has ended within a message');
      return metered(this, () => inner.read(bytesMax));
    };
    const close = () => {
      source.close?.();
      onClose();
    };
    return { ...interceptReads(source, read), close };
  }

  /** Reports a status to the caller. */
  protected abstract reportStatus(code: number, message: string): void;

  protected countReceived(message: Uint8Array): void {
    this.route.received.add(1);
    this.context.counters.received.add(message.length);
  }

  /** Returns true if a request message is too large, and fails the call. */
  protected isTooLarge(message: Uint8Array): boolean {
    const { messageBytesMax } = this.context.options.limits;
    if (message.length <= messageBytesMax) return false;
    this.refusals?.report('request-size', this.peer.address);
    this.abandon(
      GrpcStatus.resourceExhausted,
      `grpc: received message larger than max (${message.length} vs. ${messageBytesMax})`,
    );
    return true;
  }
}
