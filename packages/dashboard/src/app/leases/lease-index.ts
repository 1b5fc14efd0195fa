import type { ByteString } from '../../gateway/bytes.ts';
import { ifPermitted, isFailure } from '../../gateway/errors.ts';
import type { Gateway } from '../../gateway/gateway.ts';
import type { KeyValue } from '../../gateway/keys.ts';
import { readPages } from '../../gateway/pages.ts';
import { readableRanges } from '../../gateway/readable-ranges.ts';
import { formatId } from '../shell/format.ts';
import { contestNameOf, endingsOf } from './contest.ts';
import { readLeases } from './lease-state.ts';

/** Tells how far a search through the keys has come. */
export type Coverage =
  | { readonly kind: 'complete' | 'denied' }
  | { readonly kind: 'partial'; readonly searched: number; readonly total: number; readonly lastKey: ByteString };

/** The leases, and the keys of them that the page has found. */
export interface LeaseKeys {
  readonly keysById: ReadonlyMap<string, readonly ByteString[]>;
  readonly coverage: Coverage;
}

/** The cluster has no request that lists locks, so the page takes the cheapest way to find their keys. */
export type LeaseIndex = LeaseKeys & { readonly isRestricted: boolean } /** The page has read each lease. */ & (
    | { readonly source: 'leases' }
    /**
     * The leases are too many. The page has searched the key names for their ids, which finds only the keys of locks.
     */
    | { readonly source: 'names' }
    /** The page cannot list the leases, and has searched the keys for them. */
    | { readonly source: 'keys'; readonly isLocal: boolean }
  );

/** The page reads each lease if the cluster has at most this number. */
const leasesMax = 500;
/** A search through the key names ends with the response that reaches this number. */
const namesMax = 100_000;
/** A search that needs the leases of keys also gets their values, so it ends earlier. */
const keysMax = 10_000;
const bytesMax = 16 * 2 ** 20;

interface SearchOptions {
  readonly prefix: ByteString;
  readonly keysOnly: boolean;
  /** Returns the lease of a key, or undefined if the key is of no interest. */
  readonly leaseOf: (entry: KeyValue) => string | undefined;
  readonly signal: AbortSignal;
}

/** Searches the keys that the user may read. */
async function searchKeys(gateway: Gateway, options: SearchOptions): Promise<LeaseKeys> {
  const { prefix, keysOnly, leaseOf, signal } = options;
  const keysById = new Map<string, ByteString[]>();
  const pages = readPages(gateway, prefix, { revision: 0, permittedOnly: true, keysOnly, signal });
  let searched = 0;
  let bytes = 0;
  try {
    for await (const { entries, remaining } of pages) {
      for (const entry of entries) {
        bytes += entry.key.length + entry.value.length;
        const id = leaseOf(entry);
        if (id === undefined) continue;
        if (!keysById.has(id)) keysById.set(id, []);
        keysById.get(id)?.push(entry.key);
      }
      searched += entries.length;
      if (remaining > 0 && (searched >= (keysOnly ? namesMax : keysMax) || bytes >= bytesMax)) {
        const lastKey = entries.at(-1)?.key ?? '';
        return { keysById, coverage: { kind: 'partial', searched, total: searched + remaining, lastKey } };
      }
    }
  } catch (error) {
    if (!isFailure(error, 'permission')) throw error;
    return { keysById, coverage: { kind: 'denied' } };
  }
  return { keysById, coverage: { kind: 'complete' } };
}

/** Finds the leases of the keys with a prefix. It reads values, because a server may omit the leases otherwise. */
export function searchPrefix(gateway: Gateway, prefix: ByteString, signal: AbortSignal): Promise<LeaseKeys> {
  const leaseOf = ({ lease }: KeyValue) => (lease === '0' ? undefined : lease);
  return searchKeys(gateway, { prefix, keysOnly: false, leaseOf, signal });
}

export async function readIndex(gateway: Gateway, signal: AbortSignal): Promise<LeaseIndex> {
  const isLocal = gateway.service.peek() === 'local';
  const list = isLocal ? undefined : await ifPermitted(gateway.call('lease/leases', {}, { signal }));
  if (list === undefined)
    return { source: 'keys', isLocal, isRestricted: !isLocal, ...(await searchPrefix(gateway, '', signal)) };
  const ids = (list.leases ?? []).map(({ ID = '0' }) => ID);
  if (ids.length <= leasesMax) {
    const read = await readLeases(gateway, ids, signal);
    const leases = read.filter(({ keys }) => keys !== undefined);
    const keysById = new Map(leases.map(({ id, keys = [] }) => [id, keys]));
    const isRestricted = leases.length < read.length;
    return { source: 'leases', keysById, isRestricted, coverage: { kind: 'complete' } };
  }
  const idsByEnding = new Map(ids.flatMap((id) => endingsOf(id).map((ending) => [ending, id] as const)));
  const leaseOf = ({ key }: KeyValue) => idsByEnding.get(key.slice(key.lastIndexOf('/') + 1));
  const { keysById, coverage } = await searchKeys(gateway, { prefix: '', keysOnly: true, leaseOf, signal });
  return {
    source: 'names',
    keysById: new Map(ids.map((id) => [id, keysById.get(id) ?? []])),
    coverage,
    isRestricted: coverage.kind === 'denied' || (await readableRanges(gateway, signal)) !== undefined,
  };
}

/** Tells whether the index has all keys of all leases, so that a search needs no request. */
export const hasAllKeys = ({ source, coverage }: LeaseIndex): boolean =>
  source !== 'names' && coverage.kind === 'complete';

export interface Matches {
  /** The order of the ids does not depend on the remaining times, so that a lease stays on its page. */
  readonly ids: readonly string[];
  readonly keysById: ReadonlyMap<string, readonly ByteString[]>;
  readonly contestNames: readonly ByteString[];
}

/** Returns the leases and the locks that have a text in the id of a lease or in a key. */
export function findMatches(sources: readonly LeaseKeys[], text: ByteString): Matches {
  const keysById = new Map<string, readonly ByteString[]>();
  const names = new Set<ByteString>();
  for (const source of sources) {
    for (const [id, keys] of source.keysById) {
      const isId = text === id || formatId(id).includes(text.toLowerCase());
      const matching = isId ? keys : keys.filter((key) => key.includes(text));
      if (isId || matching.length > 0) keysById.set(id, [...new Set([...(keysById.get(id) ?? []), ...keys])]);
      for (const key of matching) {
        const name = contestNameOf(key, id);
        if (name !== undefined) names.add(name);
      }
    }
  }
  const ids = [...keysById.keys()].sort((a, b) => a.length - b.length || (a < b ? -1 : 1));
  return { ids, keysById, contestNames: [...names].sort() };
}
