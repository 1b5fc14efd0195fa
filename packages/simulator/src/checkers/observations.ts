import type { etcdserverpb, mvccpb } from '@quorate/api';
import { equalBytes, latin1FromBytes, lowerBound } from '@quorate/base';
import type { History } from '../history/history.ts';
import type { Keys } from '../model/state.ts';
import { completedOperations, hasChanged } from './operations.ts';

/**
 * Collects all key-value pairs that clients received in responses and events, and derives which changes of unknown
 * outcome they rule out.
 */
export class Observations {
  /** Maps a key with its value to the revisions at which it was put. */
  private readonly puts = new Map<string, Set<number>>();
  private readonly ofKeys = new Map<string, KeyTimes>();
  /** Maps a revision and a key to the key-value pair that this revision wrote. */
  private readonly written = new Map<
    number,
    Map<string, { readonly keyValue: mvccpb.KeyValue; readonly hasValue: boolean }>
  >();

  /** @param seenAt a revision at which the key had this state. Later states are not known. */
  note(keyValue: mvccpb.KeyValue, seenAt: number, hasValue: boolean): void {
    const { createRevision, modRevision } = keyValue;
    if (hasValue) {
      const name = nameOfPut(keyValue.key, keyValue.value);
      this.puts.set(name, (this.puts.get(name) ?? new Set<number>()).add(modRevision));
    }
    const key = latin1FromBytes(keyValue.key);
    const times = this.ofKeys.getOrInsertComputed(key, () => new KeyTimes());
    times.unchanged.add(modRevision, seenAt);
    times.alive.add(createRevision, seenAt);
    times.versions.set(modRevision, keyValue);
    const written = this.written.getOrInsertComputed(modRevision, () => new Map());
    if (hasValue || !written.has(key)) written.set(key, { keyValue, hasValue });
  }

  /** Returns whether a change that leads to these keys explains all that clients received of its revision. */
  fits(revision: number, keys: Keys): boolean {
    for (const [key, { keyValue, hasValue }] of this.written.get(revision) ?? []) {
      const found = keys.get(key);
      const { createRevision, version, value } = keyValue;
      if (found?.modRevision !== revision || found.createRevision !== createRevision) return false;
      if (found.version !== version || (hasValue && !equalBytes(found.value, value))) return false;
    }
    return true;
  }

  /**
   * The version of a key counts its puts. Where the known puts are as many as the version, there was no other put. This
   * must be called once, before the queries.
   *
   * @param known maps each key to the revisions at which it was certainly put, ascending
   * @param possible maps each key to revisions at which it may have been put
   */
  accountFor(known: ReadonlyMap<string, readonly number[]>, possible: ReadonlyMap<string, readonly number[]>): void {
    for (const [key, { versions, explained }] of this.ofKeys) {
      const [puts, others] = [known.get(key) ?? [], possible.get(key) ?? []];
      for (const { createRevision, modRevision, version } of versions.values()) {
        if (others.some((revision) => revision >= createRevision && revision <= modRevision)) continue;
        const count = lowerBound(puts, modRevision + 1) - lowerBound(puts, createRevision);
        if (count === version) explained.add(createRevision - 1, modRevision);
      }
    }
  }

  /** The key-value pairs that clients received, by {@link nameOfPut}. */
  get seenPuts(): Iterable<string> {
    return this.puts.keys();
  }

  /** Returns the revision of a put when clients saw it at exactly one. */
  revisionOf(put: string): number | undefined {
    const [revision, ...others] = this.puts.get(put) ?? [];
    return others.length === 0 ? revision : undefined;
  }

  /** Returns whether the observations allow a put of the key at a revision. */
  mayHavePut(key: string, revision: number): boolean {
    const times = this.ofKeys.get(key);
    return times === undefined || !(times.unchanged.has(revision) || times.explained.has(revision));
  }

  mayHaveDeleted(key: string, revision: number): boolean {
    return this.ofKeys.get(key)?.alive.has(revision) !== true;
  }
}

class KeyTimes {
  /** From a change up to the last revision at which it was still the newest. */
  readonly unchanged = new RevisionIntervals();
  /** From a creation up to the last revision at which the key had existed without a break. */
  readonly alive = new RevisionIntervals();
  /** From a creation up to the revision where all puts are known. */
  readonly explained = new RevisionIntervals();
  /** Maps the revision of a change to the observed key-value pair. */
  readonly versions = new Map<number, mvccpb.KeyValue>();
}

/** Intervals of revisions that do not overlap. Each has a known start and extends as far as clients observed it. */
class RevisionIntervals {
  /** Maps the revision before an interval to its last revision. */
  private readonly ends = new Map<number, number>();
  private sorted: readonly number[] | undefined;

  /** Adds the interval (after, end]. */
  add(after: number, end: number): void {
    this.ends.set(after, Math.max(this.ends.get(after) ?? 0, end));
    this.sorted = undefined;
  }

  has(revision: number): boolean {
    this.sorted ??= [...this.ends.keys()].sort((a, b) => a - b);
    const after = this.sorted.findLast((other) => other < revision);
    return after !== undefined && (this.ends.get(after) ?? 0) >= revision;
  }
}

/** Returns equal names only for puts of the same value to the same key. */
export function nameOfPut(key: Uint8Array, value: Uint8Array): string {
  return `${key.length} ${latin1FromBytes(key)}${latin1FromBytes(value)}`;
}

/** Returns the key in a name of {@link nameOfPut}. */
export function keyOfPut(name: string): string {
  const space = name.indexOf(' ');
  return name.slice(space + 1, space + 1 + Number(name.slice(0, space)));
}

export function observe(history: History): Observations {
  const observations = new Observations();
  for (const { operation, response, revision } of completedOperations(history.operations)) {
    const { request } = operation;
    if (request.method === 'range' && response.method === 'range') {
      noteRange(observations, request.message, response.message, revision);
    } else if (response.method === 'put' && response.message.prevKv !== undefined) {
      observations.note(response.message.prevKv, revision - 1, true);
    } else if (response.method === 'delete') {
      for (const keyValue of response.message.prevKvs) observations.note(keyValue, revision - 1, true);
    } else if (request.method === 'txn' && response.method === 'txn') {
      // Reads inside a writing transaction may see its own writes, so only the revision before it is certain.
      const seenAt = hasChanged(response) ? revision - 1 : revision;
      noteTxn(observations, request.message, response.message, seenAt);
    }
  }
  for (const { responses } of history.watches) {
    for (const { message } of responses) for (const event of message.events) noteEvent(observations, event);
  }
  return observations;
}

function noteEvent(observations: Observations, { kv, prevKv }: mvccpb.Event): void {
  if (kv === undefined) return;
  // The event of a delete has no key-value pair.
  if (kv.createRevision > 0) observations.note(kv, kv.modRevision, true);
  if (prevKv !== undefined) observations.note(prevKv, kv.modRevision - 1, true);
}

function noteRange(
  observations: Observations,
  request: etcdserverpb.RangeRequest,
  { kvs }: etcdserverpb.RangeResponse,
  revision: number,
): void {
  const seenAt = request.revision > 0 ? request.revision : revision;
  for (const keyValue of kvs) observations.note(keyValue, Math.max(seenAt, keyValue.modRevision), !request.keysOnly);
}

function noteTxn(
  observations: Observations,
  request: etcdserverpb.TxnRequest,
  { succeeded, responses }: etcdserverpb.TxnResponse,
  seenAt: number,
): void {
  const operations = succeeded ? request.success : request.failure;
  responses.forEach(({ responseRange, responsePut, responseDeleteRange, responseTxn }, i) => {
    const { requestRange, requestTxn } = operations[i] ?? {};
    if (requestRange !== undefined && responseRange !== undefined) {
      noteRange(observations, requestRange, responseRange, seenAt);
    }
    const previous = responsePut?.prevKv === undefined ? (responseDeleteRange?.prevKvs ?? []) : [responsePut.prevKv];
    for (const keyValue of previous) observations.note(keyValue, Math.max(seenAt, keyValue.modRevision), true);
    if (requestTxn !== undefined && responseTxn !== undefined) {
      noteTxn(observations, requestTxn, responseTxn, seenAt);
    }
  });
}

/** Returns the puts that a transaction executed according to its response. */
export function executedPuts(
  request: etcdserverpb.TxnRequest,
  response: etcdserverpb.TxnResponse,
): etcdserverpb.PutRequest[] {
  return (response.succeeded ? request.success : request.failure).flatMap(({ requestPut, requestTxn }, i) => {
    if (requestPut !== undefined) return [requestPut];
    const nested = response.responses[i]?.responseTxn;
    return requestTxn === undefined || nested === undefined ? [] : executedPuts(requestTxn, nested);
  });
}
