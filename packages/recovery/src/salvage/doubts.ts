import { etcdserverpb } from '@quorate/api';
import { emptyBytes, latin1FromBytes, latin1ToBytes } from '@quorate/base';
import { KeyValueFields, type MvccStore, withNestedTxns } from '@quorate/state-machine';
import { BucketId, type PlainBucketId } from '@quorate/storage';
import type { LogReplay } from '../healing/log-replay.ts';
import type { History } from './history.ts';
import { authBucketIds } from './plain-buckets.ts';
import { appendRevisions, hasRevision, type Revisions, revisionsOf } from './positions.ts';
import { writesOf } from './requests.ts';
import type { Request } from './salvaged-log.ts';

/**
 * - `outdated`: lost revisions may have changed or deleted the key
 * - `unchecked`: the value may be damaged
 * - `lost-write`: the log has a write of the key that could not be applied
 * - `missing`: the key does not exist, but a put of it may have been in a lost revision, or may have been undone
 */
export type KeyDoubt = 'outdated' | 'unchecked' | 'lost-write' | 'missing';

type KeyRange = { readonly key: Uint8Array; readonly rangeEnd?: Uint8Array };

/** Knows what may be wrong in a salvaged state, and which requests would depend on that. */
export class Doubts {
  /** Records may be missing in these revisions. The last range may have no known end. */
  readonly lost: Revisions[] = [];
  readonly unchecked: Revisions[] = [];
  /** The keys with the doubt `lost-write`, as Latin-1 texts. */
  readonly lostWrites = new Set<string>();
  readonly damagedBuckets: ReadonlySet<PlainBucketId>;
  /** After this revision, the replay may have given writes other revisions than they had. */
  driftsAfter: number | undefined;
  skippedRequests = 0;
  /** A lost record may supersede each record up to this revision. */
  private outdatedUpTo = 0;
  /** The replay may have undone later writes. */
  private isReplayOutdated = false;
  /** The keys that the replay has deleted, if the last records of the database are lost. */
  private readonly deleted = new Set<string>();
  /** The values of these keys are right, but their versions and revisions may not be. */
  private readonly inexact = new Set<string>();
  private readonly missing = new Set<string>();
  private readonly fields = new KeyValueFields();

  constructor(damagedBuckets: ReadonlySet<PlainBucketId>) {
    this.damagedBuckets = damagedBuckets;
  }

  get hasAny(): boolean {
    const { lost, unchecked, damagedBuckets } = this;
    const matters = (id: PlainBucketId) => damagedBuckets.has(id);
    return lost.length + unchecked.length > 0 || [...authBucketIds, BucketId.alarm, BucketId.lease].some(matters);
  }

  private get hasLostEnd(): boolean {
    return this.lost.at(-1)?.last === Infinity;
  }

  get hasInexactKeys(): boolean {
    return this.inexact.size > 0;
  }

  /** A finished compaction has left only current records, so a gap among those makes no other record outdated. */
  addGaps(history: History, afterRevision: number, lastRevision: number): void {
    for (const gap of history.gaps(afterRevision, lastRevision).map(revisionsOf)) {
      appendRevisions(this.lost, gap);
      if (gap.last > history.finished) this.outdatedUpTo = gap.last;
    }
  }

  /** Notes that an unknown number of revisions is lost after this one. */
  addLostEnd(revision: number): void {
    appendRevisions(this.lost, { first: revision + 1, last: Infinity });
    this.outdatedUpTo = revision;
    this.driftsAfter = revision;
  }

  /**
   * Notes that the log may have had more entries. If the last records of the database are lost too, the remaining ones
   * may be newer than the replayed entries. The replay may then have undone a later write.
   */
  addShortLog(): void {
    this.isReplayOutdated = this.hasLostEnd;
  }

  /** Returns the doubt about a key whose last record has this revision. */
  of(key: string, revision: number): KeyDoubt | undefined {
    const isReplayed = revision > (this.driftsAfter ?? Infinity);
    // Only this doubt says that the key may never have had the value.
    if (!isReplayed && hasRevision(this.unchecked, revision)) return 'unchecked';
    if (this.lostWrites.has(key)) return 'lost-write';
    if (isReplayed) return this.isReplayOutdated ? 'outdated' : undefined;
    return revision <= this.outdatedUpTo || hasRevision(this.lost, revision) ? 'outdated' : undefined;
  }

  /**
   * Tells whether a request has the effect on the values that it had originally. Otherwise it notes the keys, and the
   * caller must skip the request: a wrong branch of a transaction would write values that the cluster never had.
   */
  admit(request: Request, replay: LogReplay): boolean {
    const { store } = replay;
    const { puts, deletes } = writesOf(request);
    const { txn, leaseRevoke } = request;
    if (puts.length + deletes.length === 0 && leaseRevoke === undefined) return true;
    const isExact = (range: KeyRange) => this.isExact(range, store);
    const txns = txn === undefined ? [] : withNestedTxns(txn);
    const compares = txns.flatMap(({ compare }) => compare);
    // A read at a revision can make the whole transaction fail.
    const readsPast = txns.some((one) => [...one.success, ...one.failure].some((op) => op.requestRange?.revision));
    const needsLease = leaseRevoke !== undefined || puts.some(({ lease }) => lease !== 0n);
    const needed = [...authBucketIds, BucketId.alarm, ...(needsLease ? [BucketId.lease] : [])];
    const isCertain =
      !readsPast &&
      !needed.some((id) => this.damagedBuckets.has(id)) &&
      [...compares, ...puts.filter((put) => put.ignoreValue || put.ignoreLease)].every(isExact);
    if (!isCertain || leaseRevoke !== undefined || !deletes.every(isExact)) this.driftsAfter ??= store.currentRevision;
    if (!isCertain) {
      this.skippedRequests++;
      this.noteLost(request, replay);
      return false;
    }
    if (this.hasLostEnd) for (const key of this.deletedBy(request, replay)) this.deleted.add(key);
    for (const put of puts) if (this.driftsAfter !== undefined || !isExact(put)) this.inexact.add(textOf(put.key));
    return true;
  }

  /** Notes the keys that a request may have written. */
  noteLost(request: Request, replay: LogReplay): void {
    for (const { key } of writesOf(request).puts) this.lostWrites.add(textOf(key));
    for (const key of this.deletedBy(request, replay)) this.lostWrites.add(key);
  }

  /** Yields the existing keys that a request may delete. */
  private *deletedBy(request: Request, { store, leases }: LogReplay): Generator<string> {
    if (request.leaseRevoke) yield* leases.keysOf(request.leaseRevoke.id);
    for (const { key, rangeEnd } of writesOf(request).deletes) {
      const result = store.range(etcdserverpb.RangeRequest.create({ key, rangeEnd, keysOnly: true }));
      for (const record of typeof result === 'string' ? [] : result.kvs) {
        const { keyStart, keyEnd } = this.fields.read(record);
        yield latin1FromBytes(record, keyStart, keyEnd);
      }
    }
  }

  /** Notes the keys of an applied request that do not exist. A key with a lease has more likely expired. */
  noteEarlier(request: Request, store: MvccStore): void {
    const { puts, deletes } = writesOf(request);
    for (const { key, lease } of puts) if (lease === 0n && store.get(key) === undefined) this.missing.add(textOf(key));
    for (const { key } of deletes) this.missing.delete(textOf(key));
  }

  /** Yields the doubtful keys that do not exist. */
  *absentKeys(store: MvccStore): Generator<[string, KeyDoubt]> {
    for (const key of this.lostWrites) if (store.get(latin1ToBytes(key)) === undefined) yield [key, 'lost-write'];
    for (const key of new Set([...this.missing, ...(this.isReplayOutdated ? this.deleted : [])]))
      if (!this.lostWrites.has(key) && store.get(latin1ToBytes(key)) === undefined) yield [key, 'missing'];
  }

  /** An absent key may have been in a lost page. */
  private isExact({ key, rangeEnd = emptyBytes }: KeyRange, store: MvccStore): boolean {
    const record = rangeEnd.length > 0 ? undefined : store.get(key);
    if (record === undefined || this.inexact.has(textOf(key))) return false;
    return this.of(textOf(key), this.fields.read(record).mod) === undefined;
  }
}

const textOf = (key: Uint8Array): string => latin1FromBytes(key);
