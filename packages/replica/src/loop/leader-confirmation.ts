import { type Clock, Fifo } from '@quorate/base';

interface Waiter {
  readonly sinceMs: number;
  readonly resolve: (isConfirmed: boolean) => void;
}

/**
 * Knows the latest time at which no member can have replaced this leader: a quorum has responded in this term to a
 * message that the leader has sent at that time or later. Both queues stay short, because a leader without responses
 * steps down.
 */
export class LeaderConfirmation {
  /** Use this time only after the leader has committed an entry of its term, which confirms the start of the term. */
  confirmedMs = Number.NEGATIVE_INFINITY;
  private readonly clock: Pick<Clock, 'nowMs'>;
  private readonly requests = new Fifo<{ readonly context: number; readonly sentMs: number }>();
  private waiters: Waiter[] = [];

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.clock = clock;
  }

  /** Call it before a new leader sends its first message, and when the member stops. */
  roleChanged(isLeader: boolean): void {
    this.confirmedMs = isLeader ? this.clock.nowMs() : Number.NEGATIVE_INFINITY;
    this.requests.clear();
    for (const { resolve } of this.waiters.splice(0)) resolve(false);
  }

  /** The leader requests a read index with this context. The contexts ascend. */
  requested(context: number): void {
    this.requests.push({ context, sentMs: this.clock.nowMs() });
  }

  /** A quorum has confirmed the request with this context, and so all earlier requests. */
  responded(context: number): void {
    const { requests } = this;
    for (let first = requests.peek(); first !== undefined && first.context <= context; first = requests.peek()) {
      requests.shift();
      this.confirm(first.sentMs);
    }
  }

  /** A quorum has confirmed a request that this leader has made at this time of its current term. */
  confirm(sentMs: number): void {
    this.confirmedMs = Math.max(this.confirmedMs, sentMs);
    const { waiters } = this;
    if (waiters.length === 0) return;
    this.waiters = waiters.filter(({ sinceMs }) => sinceMs > sentMs);
    for (const { sinceMs, resolve } of waiters) if (sinceMs <= sentMs) resolve(true);
  }

  /** Resolves with true when {@link confirmedMs} reaches this time, or with false if the leadership ends before. */
  whenConfirmed(sinceMs: number): Promise<boolean> {
    const isLeader = this.confirmedMs > Number.NEGATIVE_INFINITY;
    if (!isLeader || this.confirmedMs >= sinceMs) return Promise.resolve(isLeader);
    return new Promise((resolve) => this.waiters.push({ sinceMs, resolve }));
  }
}
