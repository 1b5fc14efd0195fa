import type { Clock, Timer } from '@quorate/base';

/** Something with a deadline. The wheel uses the fields that start with `wheel`. */
export interface DeadlineEntry {
  /** The absolute time on the clock. */
  deadlineMs: number;
  wheelNext: DeadlineEntry | null;
  wheelPrevious: DeadlineEntry | null;
  /** The index of the bucket that contains the entry, or -1. */
  wheelBucket: number;
  onDeadline(): void;
}

const bucketCount = 512;
const bucketMs = 16;

/**
 * Runs the deadlines of all calls of a server or client with one timer. It is a hashed timing wheel (Varghese and
 * Lauck, scheme 6) with a revolution of 8 s. Adding and removing an entry is cheap, since nearly every call ends before
 * its deadline.
 */
export class DeadlineWheel {
  private readonly clock: Clock;
  private readonly buckets: (DeadlineEntry | null)[] = new Array(bucketCount).fill(null);
  private count = 0;
  /** Buckets of earlier ticks contain no expired entries. */
  private tick: number;
  private timer: Timer | null = null;
  private timerMs = Number.POSITIVE_INFINITY;
  private readonly run: () => void;

  constructor(clock: Clock) {
    this.clock = clock;
    this.tick = Math.floor(clock.nowMs() / bucketMs);
    this.run = () => {
      this.timer = null;
      this.timerMs = Number.POSITIVE_INFINITY;
      this.expire();
    };
  }

  /** Adds an entry that has a finite deadline and is in no wheel. */
  add(entry: DeadlineEntry): void {
    // An entry that has already expired goes into the bucket with which the next scan starts.
    const bucket = Math.max(Math.floor(entry.deadlineMs / bucketMs), this.tick) % bucketCount;
    const first = this.buckets[bucket] as DeadlineEntry | null;
    entry.wheelBucket = bucket;
    entry.wheelPrevious = null;
    entry.wheelNext = first;
    if (first !== null) first.wheelPrevious = entry;
    this.buckets[bucket] = entry;
    this.count++;
    if (entry.deadlineMs < this.timerMs) this.schedule(entry.deadlineMs);
  }

  /** Removes an entry. Does nothing if it is in no wheel. */
  remove(entry: DeadlineEntry): void {
    if (entry.wheelBucket < 0) return;
    if (entry.wheelPrevious === null) this.buckets[entry.wheelBucket] = entry.wheelNext;
    else entry.wheelPrevious.wheelNext = entry.wheelNext;
    if (entry.wheelNext !== null) entry.wheelNext.wheelPrevious = entry.wheelPrevious;
    entry.wheelBucket = -1;
    entry.wheelNext = null;
    entry.wheelPrevious = null;
    this.count--;
  }

  /** Cancels the timer. The entries stay in the wheel but never expire. */
  stop(): void {
    this.timer?.cancel();
    this.timer = null;
    this.timerMs = Number.NEGATIVE_INFINITY;
  }

  private schedule(atMs: number): void {
    this.timer?.cancel();
    const nowMs = this.clock.nowMs();
    // The delay is at most one revolution, since a deadline may be later than a timer can be set.
    this.timerMs = Math.min(atMs, nowMs + bucketCount * bucketMs);
    this.timer = this.clock.setTimer(Math.max(this.timerMs - nowMs, 0), this.run);
  }

  /** Calls `onDeadline` of the expired entries and sets the timer for the next entry, or for the next revolution. */
  private expire(): void {
    const nowMs = this.clock.nowMs();
    const nowTick = Math.floor(nowMs / bucketMs);
    const due: DeadlineEntry[] = [];
    const firstTick = Math.max(this.tick, nowTick - bucketCount + 1);
    for (let tick = firstTick; tick <= nowTick; tick++) {
      let entry = this.buckets[tick % bucketCount] as DeadlineEntry | null;
      for (; entry !== null; entry = entry.wheelNext) if (entry.deadlineMs <= nowMs) due.push(entry);
    }
    // The current tick is not over, so the next scan starts with its bucket again.
    this.tick = nowTick;
    for (const entry of due) this.remove(entry);
    if (this.count > 0) this.schedule(this.nextMs(nowMs, nowTick));
    for (const entry of due) entry.onDeadline();
  }

  /** Returns the earliest deadline of this revolution, or the end of the revolution. */
  private nextMs(nowMs: number, nowTick: number): number {
    for (let tick = nowTick; tick < nowTick + bucketCount; tick++) {
      let earliestMs = (tick + 1) * bucketMs;
      let found = false;
      let entry = this.buckets[tick % bucketCount] as DeadlineEntry | null;
      for (; entry !== null; entry = entry.wheelNext) {
        if (entry.deadlineMs < earliestMs) {
          earliestMs = entry.deadlineMs;
          found = true;
        }
      }
      if (found) return Math.max(earliestMs, nowMs);
    }
    return (nowTick + bucketCount) * bucketMs;
  }
}
