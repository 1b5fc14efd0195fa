import type { WatchId } from '@quorate/api';
import type { EventBatch } from './event-batch.ts';
import type { ListItem, Subscription } from './subscription-index.ts';

/** Describes the part of a stream that the hub and its catch-up use to serve a watcher. */
export interface WatcherStream {
  /** See `StreamOptions.endsAtDamage`. */
  readonly endsAtDamage?: (() => boolean) | undefined;
  readonly blocked: Set<Watcher>;
  readonly isFull: boolean;
  syncedCount: number;
  hasCapacity(): boolean;
  sendEvents(watcher: Watcher, batch: EventBatch): void;
  sendHistory(watcher: Watcher, batch: EventBatch, revision: number): boolean;
  mayTakeHistory(watcher: Watcher, revision: number): boolean;
  /** The output has not drained since this time, or it is Infinity. */
  readonly fullSinceMs: number;
  readonly sendsLarge: boolean;
  /** The revision from which the large revision that is being sent keeps the history, or Infinity. */
  readonly pinnedRevision: number;
  /** The output accepts a response that is valid only during the call. */
  readonly sendsCopies: boolean;
  sendLarge(watcher: Watcher, revision: number): void;
  cancel(watchId: WatchId, cancelReason: string, compactRevision: number): boolean;
  sendCompacted(watcher: Watcher, compactRevision: number): void;
}

/** Describes the group in which a scan of the history serves a watcher. */
export interface WatcherGroup {
  readonly watchers: Watcher[];
  /** Removes the group from its scan, after its last watcher has left. */
  close(): void;
}

export type WatcherState =
  /** The watcher receives each revision when it is written. */
  | { readonly kind: 'synced'; readonly subscription: Subscription<Watcher> }
  /** The watcher waits for a scan of the history. A new watcher waits for its first scan. */
  | { readonly kind: 'waiting'; readonly isNew: boolean }
  /** The group has the watcher's next revision. */
  | { readonly kind: 'scanning'; readonly group: WatcherGroup }
  /** The stream was full. If `lacksEvent` is false, it is unknown whether the next revision has an event. */
  | { readonly kind: 'blocked'; readonly lacksEvent: boolean }
  /** The watcher is new, its start is compacted, and it waits for its cancellation. */
  | { readonly kind: 'refused' }
  /** The member has canceled the watcher. The watcher keeps its id until the client cancels it too. */
  | { readonly kind: 'canceled' }
  /** The watcher belongs to no stream. */
  | { readonly kind: 'closed' };

/** Represents one watch of a stream. */
export class Watcher implements ListItem {
  readonly stream: WatcherStream;
  readonly id: WatchId;
  readonly key: string;
  /** It is empty for a single key, and `openEnd` for an interval without an end. */
  readonly end: string;
  readonly flags: number;
  readonly fragment: boolean;
  readonly progressNotify: boolean;
  /** Holds the revision that the client requested. 0 means from now on. */
  readonly startRevision: number;

  /** Only `WatcherStates` changes the state. */
  state: WatcherState = { kind: 'closed' };
  /** The watcher has received everything before this revision. */
  nextRevision: number;
  /** Counts the responses that its stream holds for this watcher. */
  heldResponses = 0;
  /** The stream holds the events up to this revision while its output is full, because a compaction deletes them. */
  rescuedRevision = 0;
  listIndex = -1;
  /** It is true when the watcher has received no events since the last progress tick. */
  isIdle = true;

  constructor(
    stream: WatcherStream,
    id: WatchId,
    interval: { readonly key: string; readonly end: string },
    options: {
      readonly flags: number;
      readonly fragment: boolean;
      readonly progressNotify: boolean;
      readonly startRevision: number;
      readonly nextRevision: number;
    },
  ) {
    this.stream = stream;
    this.id = id;
    this.key = interval.key;
    this.end = interval.end;
    this.flags = options.flags;
    this.fragment = options.fragment;
    this.progressNotify = options.progressNotify;
    this.startRevision = options.startRevision;
    this.nextRevision = options.nextRevision;
  }
}

/** Estimates the memory of a watcher, with its place in the index of the hub. */
export const bytesOfWatcher = ({ key, end }: { key: string; end: string }): number =>
  500 + 2 * (key.length + end.length);
