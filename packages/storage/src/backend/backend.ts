import type { MaybeSplit } from '@quorate/base';
import type { CommitMark, KeepOptions, ScrubStep, StoredValue } from '@quorate/bbolt';
import type { PlainBucketId } from './bucket-id.ts';

/**
 * Receives pairs in ascending key order; `false` ends the walk. The bytes never change and stay valid, but a value may
 * be a view that keeps a page of some KiB in memory: copy a value that you keep for long. The visitor must not write to
 * the backend.
 */
export type PairVisitor = (key: Uint8Array, value: Uint8Array) => boolean | undefined;

/** Receives records of bucket `key` in ascending (main, sub) order. The rules of {@link PairVisitor} apply. */
export type RevisionVisitor = (main: number, sub: number, tombstone: boolean, value: Uint8Array) => boolean | undefined;

/** Works like a {@link RevisionVisitor}. The value is `source[start, end)`, and is borrowed. */
export type RevisionSpanVisitor = (
  main: number,
  sub: number,
  tombstone: boolean,
  source: Uint8Array,
  start: number,
  end: number,
) => boolean;

/** Reads the content of a store. All reads are synchronous. */
export interface BackendReader {
  get(bucket: PlainBucketId, key: Uint8Array): Uint8Array | undefined;

  /** Visits at most `limit` pairs with `start <= key < end` (no upper bound when `end` is undefined). */
  range(bucket: PlainBucketId, start: Uint8Array, end: Uint8Array | undefined, limit: number, visit: PairVisitor): void;

  /** Returns the record with exactly this revision and kind. */
  getRevision(main: number, sub: number, tombstone?: boolean): Uint8Array | undefined;

  /**
   * Visits records from (fromMain, fromSub) up to, but not including, revision `toMain`. The visitor decides how long
   * the walk takes.
   */
  rangeRevisions(fromMain: number, fromSub: number, toMain: number, visit: RevisionVisitor): void;

  /**
   * Does the same as {@link rangeRevisions} without filling the page cache, for long walks. A value is valid only
   * during the visit.
   */
  scanRevisions(fromMain: number, fromSub: number, toMain: number, visit: RevisionVisitor): void;
}

/**
 * Shows the content of one commit; later writes are not visible. The database reuses none of its pages until the view
 * is closed.
 */
export interface BackendView extends BackendReader {
  /** It is 0 when the content has no index. */
  readonly consistentIndex: number;
  readonly consistentTerm: number;
  /** Returns the revision of content that etcd has written, if that revision has reached `revisionLimit`. */
  unsafeRevision?(): bigint | undefined;
  close(): void;
}

/** A database image at one commit: a complete bbolt file. */
export interface BackendSnapshot {
  readonly sizeBytes: number;
  /**
   * The index of the last entry that the image contains. It is at least the consistent index at the time of the call.
   */
  readonly consistentIndex: number;
  readonly consistentTerm: number;
  /**
   * Yields the image from its beginning; call it once. The file is read asynchronously, in chunks. A chunk may be
   * overwritten once the next chunk is requested.
   */
  chunks(): AsyncIterable<Uint8Array>;
  /** Allows the database to reuse the pages. Call it also after the last chunk. A second call does nothing. */
  close(): void;
}

/** The size of the database before and after a pass of {@link Backend.shrink}. */
export interface ShrinkResult {
  readonly bytesBefore: number;
  readonly bytesAfter: number;
}

export type BackendErrorCode =
  'backend/closed' | 'backend/failed' | 'backend/corrupt' | 'backend/not-a-store' | 'backend/bad-copy';

export type RevisionPair = readonly [main: number, sub: number];

/**
 * The file of the store. Writes are collected in memory and committed together, so that requests do not wait for the
 * disk; reads see them at once. After a failed commit the backend is unusable: it calls `onFatal`, all pending promises
 * reject, and writes throw `backend/failed`.
 */
export interface Backend extends BackendReader {
  /** Finds the record of a put without reading all of it. The result is borrowed. */
  locateRevision?(main: number, sub: number): StoredValue | undefined;

  /** Reads the pages that the deletion of a put needs. @throws CodedError bbolt/corrupt */
  checkRevision?(main: number, sub: number): void;

  /** True if reads wait for the device. Long work should then call {@link prefetch}. */
  readonly isCold?: boolean;

  /**
   * Loads the pages of these records into the system's cache, without blocking the event loop.
   * @param isScan also loads the next pages
   * @returns for a scan, the first record that is not loaded
   */
  prefetch?(revisions: readonly RevisionPair[], isScan?: boolean): Promise<RevisionPair | undefined>;

  /**
   * Does the same as {@link scanRevisions} up to the last record, and is faster because it creates no view of a value.
   * The visitor must not call this method.
   * @returns an estimate of the share of all records that precede the end of the walk, from 0 to 1. While a change of a
   * record is not committed, the method visits nothing and returns undefined.
   */
  scanCommitted?(fromMain: number, fromSub: number, visit: RevisionSpanVisitor): number | undefined;

  /** Adds the pair to the current batch and takes ownership of both arrays. Keys have 1 to 32768 bytes. */
  put(bucket: PlainBucketId, key: Uint8Array, value: Uint8Array): void;
  /** Does nothing when the key is missing. The caller keeps the ownership of `key`. */
  delete(bucket: PlainBucketId, key: Uint8Array): void;

  /** Writes a record of bucket `key` and takes ownership of `value`. This is cheapest when revisions ascend. */
  putRevision(main: number, sub: number, tombstone: boolean, value: MaybeSplit): void;
  /** Does nothing when the record is missing. */
  deleteRevision(main: number, sub: number, tombstone: boolean): void;

  /**
   * Declares that everything written so far is the effect of the entries up to `index`. The index and the term (0: no
   * term) are written in the transaction that commits those writes, with the values that they have when the batch is
   * closed. {@link commit} closes a batch, and so does the backend between turns of the event loop. Therefore an
   * entry's writes and this call must run synchronously, or between {@link holdBatch} and {@link releaseBatch}.
   * {@link consistentIndex} returns the value at once; reads of bucket `meta` return the committed one. An index of 0
   * is never written.
   * @param request the data of the entry, which must not change. Its checksum shows later which log the file belongs to
   */
  setConsistentIndex(index: number, term: number, request?: Uint8Array): void;
  /**
   * Keeps the current batch open because the entry being applied needs several turns of the event loop. Until
   * {@link releaseBatch} nothing is committed, and calls that commit first wait. If the backend is closed before that,
   * it drops the batch: the log still has the entry.
   */
  holdBatch(): void;
  /** Allows the batch to be committed: the entry is complete and its index is set. */
  releaseBatch(): void;
  /** The index last set; before the first call, the index in the file (0 when it has none). */
  readonly consistentIndex: number;
  readonly consistentTerm: number;

  /** Makes everything written before the call durable. */
  commit(): Promise<void>;

  /** The time when the commit in flight began; undefined when there is none. */
  readonly commitSinceMs?: number | undefined;
  /** The duration of the last commit. */
  readonly lastCommitMs?: number;
  /** Tells whether {@link whenBelow} makes a writer wait. */
  readonly isFull?: boolean;

  /** Counts the bytes that are written and not yet committed, with an allowance for each operation. */
  pendingBytes(): number;
  /**
   * Resolves as soon as the pending bytes are not above the limit `pendingBytesMax`; the caller writes no more until
   * then. Returns undefined when they are below it already, so that the usual case costs nothing.
   */
  whenBelow(): Promise<void> | undefined;

  /** Returns the logical size of the file in bytes (etcd's `dbSize`), with an estimate for the pending writes. */
  size(): number;
  /** Returns {@link size} without the free pages (etcd's `dbSizeInUse`). */
  sizeInUse(): number;
  /** Returns the part of {@link sizeInUse} that becomes free with the next commit, or when older readers close. */
  freedBytes?(): number;
  /** Counts the open read transactions: the one on the newest commit, and those of views and snapshots. */
  openReads(): number;

  /**
   * Commits, then computes the CRC-32C over all committed buckets except `consistent_index`, `term` and
   * `storageVersion` of bucket `meta`. The work is done in slices.
   */
  hash(): Promise<number>;
  /** Commits, then opens a view of that commit. */
  openView(): Promise<BackendView>;
  /** Commits, then makes a snapshot of that commit. */
  snapshot(): Promise<BackendSnapshot>;
  /**
   * Rewrites the file without its free pages. Reads, writes and commits continue meanwhile; commits wait only at the
   * end.
   */
  defragment(): Promise<void>;
  /**
   * Commits, then merges sparse leaves, moves pages to the front of the file and truncates it, in steps between the
   * commits. A call during a pass joins it. The pass ends early when the backend is defragmented, retired or closed,
   * when it fails, and when a view or snapshot keeps the pages: `isWorthShrinking` may then still be true, so wait
   * before the next call.
   * @throws CodedError bbolt/corrupt, and errors of reading the disk
   */
  shrink(): Promise<ShrinkResult>;

  /**
   * Prepares for another database that gets the name of this file. A defragmentation would take the name back: this
   * waits for the running one, and later ones fail.
   */
  retire(): Promise<void>;
  /** Makes the file unusable for programs that wait for its lock, once the other database has its name. */
  markReplaced?(): Promise<void>;
  /**
   * Makes each later commit wait for the log, so that the file never gets ahead of the log. The promise must resolve
   * when all entries that are applied at the time of the call are durable.
   */
  followLog(whenLogDurable: () => Promise<void>): void;
  /** The checks of a file that was opened with `checksums`. */
  readonly protection?: Protection | undefined;
  /** Tells whether another program has deleted or replaced the file. */
  isFileLost?(): Promise<boolean>;

  /**
   * Stops all commits, for a member that must stop in the middle of an entry: a half-applied entry must not become
   * durable. Writes throw after this call, and {@link close} only closes the file.
   */
  abandon(): void;

  /** Commits the pending writes and closes the file. Reads and writes then throw `backend/closed`. */
  close(): Promise<void>;
}

/** Protects the file of a backend against a disk that loses or changes data. */
export interface Protection {
  /** Begins to save the checksums and to keep older commits. Call it when the file is known to be the right one. */
  start(keep: KeepOptions): void;
  /**
   * The index of the entry from which the log can repeat all changes after the oldest kept commit; 0 if it is unknown.
   */
  readonly keptIndex: number;
  /** The log had made this entry durable before the opening. A crash may have interrupted its commit to the file. */
  readonly durableIndex: number;
  /** A complete commit had this entry before the opening. The index is above that of a file that has lost commits. */
  readonly checkpointIndex: number;
  /** The last request that the file contains. */
  readonly mark: CommitMark;
  /** @see Database.scrub */
  scrub(fromId?: number, skipsDamage?: boolean, restoresBits?: boolean): Promise<ScrubStep>;
  /** @see Database.damagedPages */
  readonly damagedPages: readonly number[];
  /** @see Database.mendedCount */
  readonly mendedCount: number;
  /** @see Database.holdKeptCommits */
  holdKeptCommits(isHeld: boolean): void;
  /** Reads the whole file, and returns the committed revisions that are damaged, in ascending order. */
  findHoles(): Promise<RevisionHole[]>;
}

/** The records of bucket `key` that lie in a damaged page. */
export interface RevisionHole {
  readonly pageId: number;
  readonly firstMain: number;
  /** No record of the hole has a later main revision. It is infinite at the end of the bucket. */
  readonly lastMain: number;
  has(main: number, sub: number): boolean;
  /** Commits the waiting writes, and then deletes all records of the hole durably. @returns false if it cannot */
  drop(): Promise<boolean>;
}

/** Sets when the backend commits a batch by itself, and how many bytes may be pending. */
export interface BatchOptions {
  /** Milliseconds between the first write of a batch and its commit. The default is 100, as in etcd. */
  readonly batchIntervalMs?: number;
  /** Number of operations that makes the backend commit a batch at once. The default is 10000, as in etcd. */
  readonly batchLimit?: number;
  /**
   * A change of users, roles, alarms or members waits no longer than this for its commit.
   * A batch of 512 KiB waits for half of this time.
   */
  readonly urgentIntervalMs?: number | undefined;
  /** Size of a batch that makes the backend commit it at once. It is at most a fourth of `pendingBytesMax`. */
  readonly batchBytesMax?: number;
  /** Limits the pending bytes, see {@link Backend.whenBelow}. The default is 64 MiB. */
  readonly pendingBytesMax?: number;
}
