import { Deferred, type Timer, withTimeout } from '@quorate/base';
import { type CancelSignal, SignalSource, whenAborted } from '../cancel-signal.ts';
import type { ClientParts } from '../client-parts.ts';
import { LeaseLostError } from '../errors.ts';
import type { Lease } from '../leases/lease.ts';

/** Timers stand still while the machine sleeps. */
const checkMsMax = 1_000;
/** A check that is late by this share of the TTL explains a lost lease. */
const blockedShare = 1 / 5;

/** Stops the task of a lock or a leader in the safe order: the signal, the end of the task, and then the release. */
export class TaskGuard {
  private readonly parts: ClientParts;
  private readonly lease: Lease;
  private readonly description: string;
  private readonly stopShare: number;
  private readonly ending = new SignalSource();
  private forgetClosing = () => {};
  private timer: Timer | undefined;
  private dueMs = Number.POSITIVE_INFINITY;

  /** @param stopShare the task has this share of the TTL to stop, before the lease may expire */
  constructor(parts: ClientParts, lease: Lease, description: string, stopShare: number) {
    this.parts = parts;
    this.lease = lease;
    this.description = description;
    this.stopShare = stopShare;
    this.forgetClosing = parts.closing.onCancel(() => this.end(new LeaseLostError('the client is closed')));
    this.check();
    whenAborted(lease.signal, (reason) => this.lose(reason));
  }

  get signal(): CancelSignal {
    return this.ending.signal;
  }

  /** With a share to stop, a task that stops because this is false must run again later. So the signal follows. */
  get isHeld(): boolean {
    if (this.stopShare > 0 && this.safeMs <= 0) this.lose(new LeaseLostError('the lease was not renewed in time'));
    return this.lease.isAlive && !this.signal.aborted;
  }

  /** Aborts the signal, and keeps the lease. */
  end(reason: unknown): void {
    this.timer?.cancel();
    this.forgetClosing();
    this.ending.abort(reason);
  }

  /**
   * Neither a late renewal nor the end of the client releases the lease before the task has ended.
   * @param mayContinue tells whether the task has given up the lease itself
   */
  async run<Result>(task: () => Result | PromiseLike<Result>, mayContinue = () => false): Promise<Result> {
    const { clock, closing, leases, warnings } = this.parts;
    const { ttlSeconds } = this.lease;
    const finished = new Deferred();
    leases.keepFor(this.lease, finished.promise);
    const warn = () => warnings.report(`${this.description} still runs ${ttlSeconds} s after its signal was aborted`);
    const forget = whenAborted(this.signal, () => {
      if (!closing.cancelled && !mayContinue()) void withTimeout(clock, ttlSeconds * 1000, finished.promise, warn);
    });
    try {
      return await task();
    } finally {
      forget();
      finished.resolve();
    }
  }

  /** A release and a deleted key also end the lease. A late check explains only a lease whose time is over. */
  private lose(reason: unknown): void {
    const nowMs = this.parts.clock.nowMs();
    const ttlMs = this.lease.ttlSeconds * 1000;
    const isTimeOver = nowMs - this.lease.renewedAtMs >= ttlMs * (1 - this.stopShare);
    const isBlocked = !this.signal.aborted && isTimeOver && nowMs - this.dueMs >= ttlMs * blockedShare;
    this.end(reason);
    if (isBlocked)
      this.parts.warnings.report(
        `${this.description} has lost its lease, because the process was blocked or suspended; raise ttlSeconds, or move long work into a worker thread`,
      );
  }

  private get safeMs(): number {
    const { remainingMs, ttlSeconds } = this.lease;
    return remainingMs - ttlSeconds * 1000 * this.stopShare;
  }

  private check(): void {
    if (!this.isHeld) return;
    const delayMs = Math.min(checkMsMax, Math.ceil(this.safeMs));
    this.dueMs = this.parts.clock.nowMs() + delayMs;
    this.timer = this.parts.clock.setTimer(delayMs, () => this.check());
  }
}
