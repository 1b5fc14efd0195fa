import type { mvccpb } from '@quorate/api';

/**
 * Knows which events of a watch have arrived, so that it continues on another stream exactly after them. The server may
 * split the events of one revision into several responses, and the stream may end between them.
 */
export class WatchPosition {
  /** The first revision that is still missing, at least in part; 0 before the watch has begun. */
  private next: number;
  /** The number of events of this revision that have arrived. */
  private arrived = 0;
  /** The number of events of this revision that the new stream repeats. */
  private repeated = 0;

  /** @param next the first revision to report, or 0 for changes from now on */
  constructor(next: number) {
    this.next = next;
  }

  /** All events up to this revision have arrived. */
  get revision(): number {
    return Math.max(0, this.next - 1);
  }

  /** The revision from which the watch is created, for the first time or again. */
  get startRevision(): number {
    this.repeated = this.arrived;
    return this.next;
  }

  /** @returns true if the watch begins after this revision */
  created(revision: number): boolean {
    if (this.next !== 0) return false;
    this.next = revision + 1;
    return true;
  }

  /** The keys were read at this revision. */
  listed(revision: number): void {
    this.continueAfter(revision);
  }

  private continueAfter(revision: number): void {
    this.next = revision + 1;
    this.arrived = 0;
    this.repeated = 0;
  }

  /** @returns false if the server is behind this watch */
  progressed(revision: number): boolean {
    if (revision < this.next || this.next === 0) return false;
    this.continueAfter(revision);
    return true;
  }

  /**
   * Adds received events.
   * @param hasMore whether the next response continues the last revision
   * @returns the events that have not arrived before
   */
  add(events: readonly mvccpb.Event[], hasMore: boolean): readonly mvccpb.Event[] {
    let first = 0;
    while (first < events.length && this.isKnown(events[first] as mvccpb.Event)) first++;
    const added = first === 0 ? events : events.slice(first);
    const last = revisionOf(events.at(-1));
    if (last < this.next) return added;
    if (!hasMore) {
      this.continueAfter(last);
      return added;
    }
    let count = 0;
    for (let i = added.length - 1; i >= 0 && revisionOf(added[i]) === last; i--) count++;
    this.arrived = last === this.next ? this.arrived + count : count;
    this.next = last;
    return added;
  }

  private isKnown(event: mvccpb.Event): boolean {
    const revision = revisionOf(event);
    if (revision < this.next) return true;
    if (revision > this.next || this.repeated === 0) return false;
    this.repeated--;
    return true;
  }
}

function revisionOf(event: mvccpb.Event | undefined): number {
  return event?.kv?.modRevision ?? 0;
}
