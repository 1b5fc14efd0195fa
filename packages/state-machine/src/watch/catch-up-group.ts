import { concatBytes } from '@quorate/base';
import type { History, StoreEvent } from '../mvcc/contract.ts';
import { passesFilters, WatchFlags } from './event-batch.ts';
import { encodeEvents, type ResponseEncoder } from './response-encoder.ts';
import type { ListItem, Subscription } from './subscription-index.ts';
import type { Watcher, WatcherGroup } from './watcher.ts';

/** Describes the part of a scan that its groups use. */
export interface GroupScan {
  readonly cursor: number;
  readonly longRevision: 'none' | 'reading' | 'sending';
  bytes: number;
  remove(group: CatchUpGroup): void;
}

/** A part may exceed the requested size by this much, so that no small rest needs a response of its own. */
const excessBytesMax = 8 * 1024;

/** Describes the content of one response. */
export interface BatchPart {
  readonly events: readonly StoreEvent[];
  readonly revisions: readonly number[];
  /** Holds the previous key-value of each event. It is undefined when the watchers did not request it. */
  readonly previous: readonly (Uint8Array | undefined)[] | undefined;
  /** Holds the first revision after this part. */
  readonly nextRevision: number;
}

/**
 * Groups the watchers of one scan that have the same interval, flags and next revision. They share one batch of events.
 */
export class CatchUpGroup implements ListItem, WatcherGroup {
  readonly scan: GroupScan;
  readonly name: string;
  readonly flags: number;
  readonly watchers: Watcher[] = [];
  /** The watchers need the history from this revision on. */
  readonly fromRevision: number;
  subscription: Subscription<CatchUpGroup> | undefined = undefined;
  listIndex = -1;

  /** These fields hold the batch: events that have been read but not sent, and the revision of each. */
  events: StoreEvent[] = [];
  revisions: number[] = [];
  distinctRevisions = 0;
  bytes = 0;
  /** These fields hold the encoded events of a long revision that have not been sent, and their number. */
  private longBodies: Uint8Array[] = [];
  private longCount = 0;
  longBytes = 0;

  constructor(scan: GroupScan, name: string, first: Watcher) {
    this.scan = scan;
    this.name = name;
    this.flags = first.flags;
    this.fromRevision = first.nextRevision;
  }

  close(): void {
    this.scan.remove(this);
  }

  append(revision: number, event: StoreEvent): void {
    if (revision < this.fromRevision || !passesFilters(this.flags, event)) return;
    if (this.revisions[this.revisions.length - 1] !== revision) this.distinctRevisions++;
    this.events.push(event);
    this.revisions.push(revision);
    const bytes = eventBytes(event);
    this.bytes += bytes;
    this.scan.bytes += bytes;
  }

  /** Returns the first revision whose changes are not in the batch yet. */
  get unreadRevision(): number {
    return Math.max(this.fromRevision, this.scan.cursor);
  }

  /** Returns the first revision whose changes have not been sent. */
  get unsentRevision(): number {
    if (this.longCount > 0) return this.scan.longRevision === 'sending' ? this.scan.cursor - 1 : this.scan.cursor;
    return this.revisions[0] ?? this.unreadRevision;
  }

  /**
   * Divides the batch into parts of about `bytesMax`, including previous key-values. A part has at least one revision.
   * So a large value has a response of its own and need not be copied, and the previous key-values in memory are
   * limited.
   */
  *parts(history: History, bytesMax: number): Generator<BatchPart> {
    const { events, revisions } = this;
    const previous: (Uint8Array | undefined)[] | undefined = (this.flags & WatchFlags.previous) === 0 ? undefined : [];
    let start = 0;
    let bytes = 0;
    for (let at = 0; at < events.length;) {
      const revision = revisions[at] as number;
      let end = at;
      let more = 0;
      for (; revisions[end] === revision; end++) {
        const event = events[end] as StoreEvent;
        more += eventBytes(event);
        if (previous === undefined) continue;
        const before = previousKeyValue(history, event, revision - 1);
        previous.push(before);
        more += before?.length ?? 0;
      }
      if (at > start && bytes + more > bytesMax + excessBytesMax) {
        yield {
          events: events.slice(start, at),
          revisions: revisions.slice(start, at),
          previous: previous?.splice(0, at - start),
          nextRevision: revision,
        };
        start = at;
        bytes = 0;
      }
      bytes += more;
      at = end;
    }
    if (start === events.length) return;
    yield {
      events: events.slice(start),
      revisions: revisions.slice(start),
      previous,
      nextRevision: this.unreadRevision,
    };
  }

  /** Removes the changes of a revision that turned out to be long. */
  removeFrom(revision: number): void {
    const from = this.revisions.indexOf(revision);
    if (from < 0) return;
    const events = this.events.splice(from);
    this.revisions.length = from;
    this.distinctRevisions -= 1;
    const bytes = events.reduce((sum, event) => sum + eventBytes(event), 0);
    this.bytes -= bytes;
    this.scan.bytes -= bytes;
  }

  /** Encodes the batch, which must have changes of one long revision only. */
  encodeLongRevision(history: History, encoder: ResponseEncoder): void {
    const { events, revisions } = this;
    if (events.length === 0) return;
    const before = (revisions[0] as number) - 1;
    const previous =
      (this.flags & WatchFlags.previous) === 0
        ? undefined
        : events.map((event) => previousKeyValue(history, event, before));
    const body = encodeEvents(events, previous, encoder);
    this.longBodies.push(body);
    this.longBytes += body.length;
    this.longCount += events.length;
    this.clearBatch();
  }

  /**
   * Returns the events that {@link encodeLongRevision} has collected and removes them. Returns undefined when there are
   * none.
   */
  drainLongRevision(): { readonly body: Uint8Array; readonly count: number } | undefined {
    if (this.longCount === 0) return undefined;
    const encoded = { body: concatBytes(this.longBodies), count: this.longCount };
    this.longBodies = [];
    this.longCount = 0;
    this.longBytes = 0;
    return encoded;
  }

  clearBatch(): void {
    this.scan.bytes -= this.bytes;
    this.events = [];
    this.revisions = [];
    this.distinctRevisions = 0;
    this.bytes = 0;
  }
}

function previousKeyValue(history: History, event: StoreEvent, revision: number): Uint8Array | undefined {
  return event.isCreate ? undefined : history.keyValueAt(event.key, revision);
}

function eventBytes(event: StoreEvent): number {
  return event.keyValue.length + 16;
}

export function groupName(watcher: Watcher): string {
  return `${watcher.nextRevision}/${watcher.flags}/${watcher.key.length}:${watcher.key}${watcher.end}`;
}
