import { type ByteString, prefixRange } from '../../gateway/bytes.ts';
import { ifPermitted } from '../../gateway/errors.ts';
import type { Gateway } from '../../gateway/gateway.ts';
import { type KeyValue, keyValueOf } from '../../gateway/keys.ts';
import { readPages } from '../../gateway/pages.ts';

export interface LeaseState {
  readonly id: string;
  /** The times are unknown without a quorum. */
  readonly remainingSeconds?: number;
  readonly grantedSeconds?: number;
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
  /** The member has no quorum, so the leases are those that its keys name. */
  readonly isLocal: boolean;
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

/** Finds the leases of the keys that the user may read. */
async function searchLeases(gateway: Gateway, signal: AbortSignal) {
  const keysById = new Map<string, ByteString[]>();
  let keysSearched = 0;
  let isComplete = true;
  for await (const { entries, remaining } of readPages(gateway, '', { revision: 0, permittedOnly: true, signal })) {
    for (const { key, lease } of entries) {
      if (lease === '0') continue;
      if (!keysById.has(lease)) keysById.set(lease, []);
      keysById.get(lease)?.push(key);
    }
    keysSearched += entries.length;
    isComplete = remaining <= 0;
    if (keysSearched >= keysSearchedMax) break;
  }
  const found = [...keysById].map(([id, keys]): LeaseState => ({ id, keys }));
  return { found, keysSearched: isComplete ? undefined : keysSearched };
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
  const isLocal = gateway.service.peek() === 'local';
  const list = isLocal ? undefined : await ifPermitted(gateway.call('lease/leases', {}, { signal }));
  const { found, keysSearched } =
    list === undefined
      ? await searchLeases(gateway, signal)
      : {
          found: (list.leases ?? []).map(({ ID = '0' }): LeaseState => ({ id: ID, keys: [] })),
          keysSearched: undefined,
        };
  const first = found.slice(0, leasesReadMax);
  const read = isLocal ? first : await mapInParallel(first, ({ id }) => ifPermitted(readLease(gateway, id, signal)));
  // A lease may have expired since the list was read.
  const leases = read
    .filter((lease) => lease !== undefined)
    .filter(({ remainingSeconds = 0 }) => remainingSeconds >= 0);
  const names = new Set(leases.flatMap(({ id, keys }) => keys.map((key) => contestNameOf(key, id) ?? '')));
  names.delete('');
  const contests = await mapInParallel([...names].sort(), (name) => readContest(gateway, name, signal));
  return {
    total: found.length,
    isLocal,
    isRestricted: !isLocal && (list === undefined || read.some((lease) => lease === undefined)),
    keysSearched,
    leases,
    contests: contests.filter((contest) => contest !== undefined),
  };
}
