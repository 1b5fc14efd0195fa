import type { Clock, Timer } from '@quorate/base';
import { type CancelSignal, SignalSource, whenAborted } from '../cancel-signal.ts';
import type { ClientParts } from '../client-parts.ts';
import { LeaseLostError } from '../errors.ts';
import type { KeyValueReader } from '../keys/key-value.ts';
import { Leadership } from './election.ts';
import type { OwnedKey } from './owner-queue.ts';

/** A task has this share of the TTL to stop, before its lease may expire. */
const stopShare = 1 / 5;
/** Timers stand still while the machine sleeps. */
const checkMsMax = 1_000;

/** A leadership that ends some time before its lease, so that a task can stop before another client leads. */
export class GuardedLeadership<Value> extends Leadership<Value> {
  private readonly clock: Clock;
  private readonly ending = new SignalSource();
  private timer: Timer | undefined;

  constructor(parts: ClientParts, reader: KeyValueReader<Value>, owned: OwnedKey) {
    super(parts, reader, owned);
    this.clock = parts.clock;
    this.check();
    whenAborted(owned.lease.signal, (reason) => this.end(reason));
  }

  override get signal(): CancelSignal {
    return this.ending.signal;
  }

  /** A task that stops because this is false must run again later. So the leadership ends for good. */
  override get isHeld(): boolean {
    if (this.safeMs <= 0) this.end(new LeaseLostError('the lease was not renewed in time'));
    return !this.signal.aborted;
  }

  /** The candidate resigns when the task has ended, so a task may await this call. */
  override async release(): Promise<void> {
    this.end(new LeaseLostError('the leader has resigned'));
  }

  /** Aborts the signal, and keeps the lease. */
  end(reason: unknown): void {
    this.timer?.cancel();
    this.ending.abort(reason);
  }

  private get safeMs(): number {
    const { remainingMs, ttlSeconds } = this.owned.lease;
    return remainingMs - ttlSeconds * 1000 * stopShare;
  }

  private check(): void {
    if (this.isHeld) this.timer = this.clock.setTimer(Math.min(checkMsMax, Math.ceil(this.safeMs)), () => this.check());
  }
}
