import type { Descent } from '@quorate/api';
import type { Steps } from '@quorate/base';
import type { Pins } from './pins.ts';
import type { StoreState } from './store-state.ts';

/**
 * The store, the watch hub and the lessor use each other through these interfaces. They pass keys as latin1 strings,
 * with one character per byte (see `@quorate/base` bytes). Such strings compare in byte order, hash fast and need
 * little memory.
 */

export const EventType = { put: 0, delete: 1 } as const;
export type EventType = (typeof EventType)[keyof typeof EventType];

/** Describes a change of one key by a write transaction. */
export interface StoreEvent {
  readonly type: EventType;
  readonly key: string;
  /**
   * Holds the encoded mvccpb.KeyValue that clients receive. For a delete it has only key and mod_revision. The store
   * owns the bytes and never changes them.
   */
  readonly keyValue: Uint8Array;
  /** It is true when the put created the key, which then has no previous key-value. */
  readonly isCreate: boolean;
}

/**
 * Receives the changes of the store. The store calls it once per write transaction, synchronously, when all changes of
 * the transaction are readable.
 */
export interface ChangeObserver {
  /** It is false while there are no watchers. The store then builds no events and does not call {@link changed}. */
  readonly hasWatchers?: boolean;
  changed(revision: number, events: readonly StoreEvent[]): void;
  /**
   * Replaces {@link changed} for a transaction that took more than one turn of the event loop. The store calls it even
   * if there are no watchers. The observer reads the changes from the history. The next transaction begins when the
   * steps are done.
   */
  changedWithoutEvents(revision: number): Steps<void>;
  /** Reports a compaction. During the call, a pin can still protect the history from `previousRevision` on. */
  compacted(previousRevision: number): void;
}

/** `sub` is the position of the change within its revision. */
export type ChangeVisitor = (revision: number, event: StoreEvent, sub: number) => boolean;

/** Provides the history of the store, for watchers that catch up and for previous key-values. */
export interface History {
  /** With the store behind the history, the events of a large revision need not be in memory. */
  readonly records?: StoreState;
  readonly pins: Pins;
  /** Returns the revision of the last write transaction, or 1 in an empty store. */
  readonly currentRevision: number;
  /** Reads below this revision fail. It is -1 before the first compaction. */
  readonly compactRevision: number;
  /** No watch may start in the gap of one of these restores. */
  readonly descent: Descent;
  /**
   * Visits changes with `from <= revision <= to` in (revision, sub) order until `visit` returns false. In revision
   * `from` it starts at position `fromSub`. The visitor limits how many changes are read.
   */
  readChanges(from: number, to: number, visit: ChangeVisitor, fromSub?: number): void;
  /**
   * Returns the first revision from `from` on that changes a key in [key, end), or the revision after the current one.
   * It returns `from` if the answer needs more than `visitsMax` visits in the index. For a single key, `end` is empty.
   */
  findFirstChange?(key: string, end: string, from: number, visitsMax?: number): number;
  /**
   * Returns the encoded KeyValue of `key` at `revision`, or undefined when the key did not exist or the revision is
   * compacted and not kept for watchers.
   * @param isTransient the caller only borrows the bytes
   */
  keyValueAt(key: string, revision: number, isTransient?: boolean): Uint8Array | undefined;
}

/** Records which keys are attached to which lease. The store calls it while it applies entries. */
export interface LeaseAttachments {
  has(lease: bigint): boolean;
  attach(lease: bigint, key: string): void;
  detach(lease: bigint, key: string): void;
}
