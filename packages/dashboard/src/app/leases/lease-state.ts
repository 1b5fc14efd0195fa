import { type ByteString, prefixRange } from '../../gateway/bytes.ts';
import { ifPermitted } from '../../gateway/errors.ts';
import type { Gateway } from '../../gateway/gateway.ts';
import { type KeyValue, keyValueOf } from '../../gateway/keys.ts';
import { readPages } from '../../gateway/pages.ts';

export interface LeaseState {
  readonly id: string;
  readonly remainingSeconds: number;
  readonly grantedSeconds: number;
  readonly keys: readonly ByteString[];
}

/** A lock, or an election whose candidates write a value. */
export interface Contest {
  readonly name: ByteString;
  readonly holder: KeyValue;
  readonly waiting: readonly KeyValue[];
  /** More clients may wait than were read. */
  readonly isTruncated: boolean;
}

export interface LeasesState {
  readonly total: number;
  /** Leases are missing because the user may not read their keys. */
  readonly isRestricted: boolean;
  /** The search for leases has ended after this number of keys, although more follow. */
  readonly keysSearched: number | undefined;
  readonly leases: readonly LeaseState[];
  readonly contests: readonly Contest[];
}

/** The page reads the details of this number of leases, each with a request of its own. */
export const leasesReadMax = 500;
const keysSearchedMax = 10_000;
const contestKeysMax = 1_000;
const parallelCalls = 4;

/** Calls a function for all items, some at a time. */
async function mapInParallel<Item, Result>(
  items: readonly Item[],
  run: (item: Item) => Promise<Result>,
): Promise<readonly Result[]> {
  const results: Result[] = [];
  const entries = items.entries();
  const work = async () => {
    for (const [index, item] of entries) results[index] = await run(item);
  };
  await Promise.all(Array.from({ length: parallelCalls }, work));
  return results;
}

/**
 * The keys of etcd's locks and elections end with the lease of their owner. Returns the name of the lock, or undefined
 * for other keys.
 */
export function contestNameOf(key: ByteString, lease: string): ByteString | undefined {
  const ending = `/${BigInt(lease).toString(16)}`;
  return key.endsWith(ending) ? key.slice(0, -ending.length) : undefined;
}

/** The owner whose key was created first holds the lock. */
async function readContest(gateway: Gateway, name: ByteString, signal: AbortSignal): Promise<Contest | undefined> {
  const request = {
    ...prefixRange(`${name}/`),
    limit: contestKeysMax,
    sort_order: 'ASCEND',
    sort_target: 'CREATE',
  } as const;
  const { kvs = [], more = false } = (await ifPermitted(gateway.call('kv/range', request, { signal }))) ?? {};
  const [holder, ...waiting] = kvs
    .map(keyValueOf)
    .filter(({ key, lease }) => lease !== '0' && contestNameOf(key, lease) === name)
    .sort((a, b) => a.createRevision - b.createRevision);
  return holder && { name, holder, waiting, isTruncated: more };
}

/** Lists the leases. If the cluster denies that, the keys that the user may read name theirs. */
async function listLeases(gateway: Gateway, signal: AbortSignal) {
  const list = await ifPermitted(gateway.call('lease/leases', {}, { signal }));
  if (list !== undefined) return { ids: (list.leases ?? []).map(({ ID = '0' }) => ID), isDenied: false };
  const ids = new Set<string>();
  let keysSearched = 0;
  for await (const { entries, remaining } of readPages(gateway, '', { revision: 0, permittedOnly: true, signal })) {
    for (const { lease } of entries) if (lease !== '0') ids.add(lease);
    keysSearched += entries.length;
    if (keysSearched >= keysSearchedMax && remaining > 0) return { ids: [...ids], isDenied: true, keysSearched };
  }
  return { ids: [...ids], isDenied: true };
}

async function readLease(gateway: Gateway, id: string, signal: AbortSignal): Promise<LeaseState> {
  const {
    TTL = '0',
    grantedTTL = '0',
    keys = [],
  } = await gateway.call('lease/timetolive', { ID: id, keys: true }, { signal });
  return { id, remainingSeconds: Number(TTL), grantedSeconds: Number(grantedTTL), keys: keys.map(atob) };
}

export async function readLeases(gateway: Gateway, signal: AbortSignal): Promise<LeasesState> {
  const { ids, isDenied, keysSearched } = await listLeases(gateway, signal);
  const read = await mapInParallel(ids.slice(0, leasesReadMax), (id) => ifPermitted(readLease(gateway, id, signal)));
  // A lease may have expired since the list was read.
  const leases = read.filter((lease) => lease !== undefined).filter(({ remainingSeconds }) => remainingSeconds >= 0);
  const names = new Set(leases.flatMap(({ id, keys }) => keys.map((key) => contestNameOf(key, id) ?? '')));
  names.delete('');
  const contests = await mapInParallel([...names].sort(), (name) => readContest(gateway, name, signal));
  return {
    total: ids.length,
    isRestricted: isDenied || read.includes(undefined),
    keysSearched,
    leases,
    contests: contests.filter((contest) => contest !== undefined),
  };
}
