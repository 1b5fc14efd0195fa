import { etcdserverpb } from '@quorate/api';
import { emptyBytes, latin1FromBytes, latin1ToBytes } from '@quorate/base';
import { KeyValueFields, type MvccStore, withNestedTxns } from '@quorate/state-machine';
import { BucketId, type PlainBucketId } from '@quorate/storage';
import type { LogReplay } from '../healing/log-replay.ts';
import type { Filling } from './fill-gaps.ts';
import type { History } from './history.ts';
import { authBucketIds } from './plain-buckets.ts';
import { appendRevisions, hasRevision, type Revisions, revisionsOf } from './positions.ts';
import { readsPast, writesOf } from './requests.ts';
import type { Request } from './salvaged-log.ts';

/**
 * - `outdated`: lost revisions may have changed or deleted the key
 * - `unchecked`: the value may be damaged
 * - `unconfirmed`: the value comes from a creation in the log, which may have failed
 * - `lost-write`: the log has a write of the key that could not be applied
 * - `missing`: the key does not exist, but a put of it may have been in a lost revision, or may have been undone
 */
export type KeyDoubt = 'outdated' | 'unchecked' | 'unconfirmed' | 'lost-write' | 'missing';

const { CompareTarget } = etcdserverpb;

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
  /** What the log has proven about the gaps of the checkpoint. */
  private filling: Filling | undefined;
  private readonly missing = new Set<string>();
  private readonly fields = new KeyValueFields();

  constructor(damagedBuckets: ReadonlySet<PlainBucketId>) {
    this.damagedBuckets = damagedBuckets;
  }

  /** A request may have another effect on this state than it had originally. */
  get hasAny(): boolean {
    const { lost, unchecked, damagedBuckets, filling } = this;
    const matters = (id: PlainBucketId) => damagedBuckets.has(id);
    const isInexact = this.hasInexactKeys || this.driftsAfter !== undefined;
    if (filling !== undefined && (!this.hasAllKeys || isInexact)) return true;
    return lost.length + unchecked.length > 0 || [...authBucketIds, BucketId.alarm, BucketId.lease].some(matters);
  }

  /** The state has exactly the keys that the cluster had. */
  private get hasAllKeys(): boolean {
    const { lost, unchecked, lostWrites, filling } = this;
    return lost.length + unchecked.length + lostWrites.size + (filling?.unconfirmed.size ?? 0) === 0;
  }

  private get hasLostEnd(): boolean {
    return this.lost.at(-1)?.last === Infinity;
  }

  get hasInexactKeys(): boolean {
    return this.inexact.size > 0;
  }

  /** Call it before the gaps are added. */
  addFilling(filling: Filling): void {
    this.filling = filling;
    for (const key of filling.undecided) this.lostWrites.add(key);
    for (const key of filling.shifted) this.inexact.add(key);
    for (const { key, put } of filling.records) if (put && !(put.create && put.version)) this.inexact.add(key);
    if (filling.end.first < filling.end.last) this.driftsAfter = filling.end.first;
  }

  /** A finished compaction has left only current records, so a gap among those makes no other record outdated. */
  addGaps(history: Pick<History, 'gaps' | 'finished'>, afterRevision: number, lastRevision: number): void {
    // A filling ends at the checkpoint, whose records are written first.
    const firstCovered = (afterRevision === 0 && this.filling?.firstCovered) || Infinity;
    for (const gap of history.gaps(afterRevision, Math.min(lastRevision, firstCovered - 1)).map(revisionsOf)) {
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
    // Only these two doubts say that the key may never have had the value.
    if (hasRevision(this.unchecked, revision)) return 'unchecked';
    if (this.filling?.unconfirmed.has(key) && revision <= this.filling.end.first) return 'unconfirmed';
    if (this.lostWrites.has(key)) return 'lost-write';
    // A replayed record has a revision of its own, so the lost revisions say nothing about it.
    if (revision > (this.driftsAfter ?? Infinity)) return this.isReplayOutdated ? 'outdated' : undefined;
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
    // Other requests change no key, and must not be lost with the writes.
    if (puts.length + deletes.length === 0 && leaseRevoke === undefined) return true;
    const isKnown = (range: KeyRange) => this.isKnown(range, store);
    const txns = txn === undefined ? [] : withNestedTxns(txn);
    const compares = txns.flatMap(({ compare }) => compare);
    const needsLease = leaseRevoke !== undefined || puts.some(({ lease }) => lease !== 0n);
    const needed = [...authBucketIds, BucketId.alarm, ...(needsLease ? [BucketId.lease] : [])];
    const isCertain =
      // A read at a revision fails or not by the revision of the store, which may have drifted.
      !readsPast(request) &&
      // Lost users, alarms or leases may have refused the request.
      !needed.some((id) => this.damagedBuckets.has(id)) &&
      compares.every((compare) => this.isDecided(compare, store)) &&
      // Such a put fails without its key, and copies a part of the old record.
      puts.filter((put) => put.ignoreValue || put.ignoreLease).every(isKnown);
    // A deletion makes a revision only if it finds a key, which may be a lost one.
    const mayDrift = !this.hasAllKeys && (leaseRevoke !== undefined || !deletes.every(isKnown));
    if (!isCertain || (mayDrift && !this.deletesKnownKey(request, replay))) this.driftsAfter ??= store.currentRevision;
    if (!isCertain) {
      this.skippedRequests++;
      this.noteLost(request, replay);
      return false;
    }
    // A later put of these keys may be among the lost records, see addShortLog.
    if (this.hasLostEnd) for (const key of this.deletedBy(request, replay)) this.deleted.add(key);
    // A put continues the version of the old record.
    for (const put of puts) if (this.driftsAfter !== undefined || !isKnown(put)) this.inexact.add(textOf(put.key));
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
    for (const { key, lease } of puts)
      if (lease === 0n && store.get(key) === undefined && !this.isProven(textOf(key))) this.missing.add(textOf(key));
    // The key is absent for a reason.
    for (const { key } of deletes) this.missing.delete(textOf(key));
  }

  /** Yields the doubtful keys that do not exist. */
  *absentKeys(store: MvccStore): Generator<[string, KeyDoubt]> {
    for (const key of this.lostWrites) if (store.get(latin1ToBytes(key)) === undefined) yield [key, 'lost-write'];
    for (const key of new Set([
      ...this.missing,
      ...(this.filling?.unconfirmed ?? []),
      ...(this.isReplayOutdated ? this.deleted : []),
    ]))
      if (!this.lostWrites.has(key) && store.get(latin1ToBytes(key)) === undefined) yield [key, 'missing'];
  }

  private isProven(key: string): boolean {
    return this.filling?.proven.has(key) === true;
  }

  /** Tells whether the state has the right keys, values and leases in a range. */
  private isKnown({ key, rangeEnd = emptyBytes }: KeyRange, store: MvccStore): boolean {
    if (this.hasAllKeys) return true;
    // Any lost key may have been in a range.
    if (rangeEnd.length > 0) return false;
    const [name, record] = [textOf(key), store.get(key)];
    // An absent key may have been in a lost page.
    const mayBeLost = this.lost.length + this.unchecked.length > 0 && !this.isProven(name);
    if (record === undefined) return !mayBeLost && !this.lostWrites.has(name) && !this.filling?.unconfirmed.has(name);
    return this.of(name, this.fields.read(record).mod) === undefined;
  }

  /** Tells whether a comparison has its original result. A right value may have wrong revisions and a wrong version. */
  private isDecided(compare: etcdserverpb.Compare, store: MvccStore): boolean {
    const { key, rangeEnd, target } = compare;
    if (!this.isKnown(compare, store)) return false;
    if (target === CompareTarget.VALUE || target === CompareTarget.LEASE) return true;
    if (rangeEnd.length > 0) return !this.hasInexactKeys;
    const record = store.get(key);
    if (record === undefined) return true;
    if (target !== CompareTarget.MOD) return !this.inexact.has(textOf(key));
    return this.fields.read(record).mod <= (this.driftsAfter ?? Infinity) && !this.filling?.shifted.has(textOf(key));
  }

  /** Tells whether a request without branches deletes a key that has certainly existed. */
  private deletesKnownKey(request: Request, replay: LogReplay): boolean {
    if (request.txn !== undefined) return false;
    for (const key of this.deletedBy(request, replay))
      if (this.isKnown({ key: latin1ToBytes(key) }, replay.store)) return true;
    return false;
  }
}

const textOf = (key: Uint8Array): string => latin1FromBytes(key);
