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

/**
 * A watcher has one of these states:
 * - `synced`: it receives each revision when it is written. `subscription` is its entry in the hub's index.
 * - `waiting`: it is unsynced and waits for a scan of the history.
 * - `scanning`: it is unsynced and belongs to a group of a scan.
 * - `blocked`: it is unsynced, because the buffer of its stream was full. It resumes when the buffer drains.
 * - `refused`: it is new and its start is compacted. It waits for its cancellation.
 * - `compacted`: it is canceled, because its next revision is compacted. It keeps its id until the client cancels it.
 * - `closed`: it is removed.
 */
export type WatcherState = 'synced' | 'waiting' | 'scanning' | 'blocked' | 'refused' | 'compacted' | 'closed';

/** Describes the group of a watcher in state `scanning`. */
interface WatcherGroup {
  /** Identifies the scan of the group. */
  readonly scan: object;
  /** Removes the watcher from the group and its scan. The caller must set its new state. */
  remove(watcher: Watcher): void;
}

/** Represents one watch of a stream. Only the hub and its catch-up change the state. */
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

  state: WatcherState = 'closed';
  /**
   * The watcher has received everything before this revision. In state `scanning`, the group has the current value
   * instead.
   */
  nextRevision: number;
  /**
   * In state `blocked`, it tells that {@link nextRevision} has an event for this watcher. Otherwise that is unknown.
   */
  lacksEvent = false;
  /** It is true while a watcher that has started in the past waits for its first scan. */
  isNew = false;
  /** In state `waiting`, it tells that the watcher has waited for the end of another scan. */
  hasWaited = false;
  /** Counts the responses that its stream holds for this watcher. */
  heldResponses = 0;
  /** The stream holds the events up to this revision while its output is full, because a compaction deletes them. */
  rescuedRevision = 0;
  listIndex = -1;
  subscription: Subscription<Watcher> | undefined = undefined;
  group: WatcherGroup | undefined = undefined;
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
