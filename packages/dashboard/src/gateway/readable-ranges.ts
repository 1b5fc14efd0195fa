import type { ByteString } from './bytes.ts';
import { ifPermitted, isFailure } from './errors.ts';
import type { CallOptions, GatewayCalls } from './gateway.ts';
import type { Calls, Permission, RangeResponse, WireKeyValue } from './messages.ts';

/** The keys from `key` up to `end`, which is excluded. The end `\0` means all keys from `key` on. */
export interface KeyRange {
  readonly key: ByteString;
  readonly end: ByteString;
}

/** This role may do everything, whatever its permissions are. */
export const rootRole = 'root';

/** This character sorts after every byte. */
const afterAllKeys = '\u0100';
const limitOf = ({ end }: KeyRange): string => (end === '\0' ? afterAllKeys : end);

/** Returns the parts of the ranges that lie within `bounds`, sorted and without overlaps. */
export function rangesWithin(ranges: readonly KeyRange[], bounds: KeyRange): readonly KeyRange[] {
  const parts = ranges
    .map((range) => ({
      key: (range.key > bounds.key ? range.key : bounds.key) || '\0',
      end: limitOf(range) < limitOf(bounds) ? range.end : bounds.end,
    }))
    .filter((range) => range.key < limitOf(range))
    .sort((a, b) => (a.key < b.key ? -1 : 1));
  const merged: typeof parts = [];
  for (const part of parts) {
    const last = merged.at(-1);
    if (last === undefined || part.key > limitOf(last)) merged.push(part);
    else if (limitOf(part) > limitOf(last)) last.end = part.end;
  }
  return merged;
}

/** The ranges that the roles of a user allow. Undefined means that no restriction is known. */
export interface PermittedRanges {
  readonly readable?: readonly KeyRange[] | undefined;
  readonly writable?: readonly KeyRange[] | undefined;
}

/** Users may read their own roles. */
export async function permittedRanges(gateway: GatewayCalls, options: CallOptions): Promise<PermittedRanges> {
  const name = gateway.user;
  const user = name === '' ? undefined : await ifPermitted(gateway.call('auth/user/get', { name }, options));
  if (user === undefined || user.roles?.includes(rootRole)) return {};
  const roles = await Promise.all((user.roles ?? []).map((role) => gateway.call('auth/role/get', { role }, options)));
  const rangesExcept = (excluded: Permission['permType']) => {
    const granted = roles
      .flatMap(({ perm = [] }) => perm)
      .filter(({ permType }) => permType !== excluded)
      .map(({ key = '', range_end = '' }) => ({ key: atob(key), end: atob(range_end) || `${atob(key)}\0` }));
    const ranges = rangesWithin(granted, { key: '', end: '\0' });
    return ranges.some(({ key, end }) => key === '\0' && end === '\0') ? undefined : ranges;
  };
  // The gateway omits the type READ.
  return { readable: rangesExcept('WRITE'), writable: rangesExcept(undefined) };
}

export async function readableRanges(
  gateway: GatewayCalls,
  signal?: AbortSignal,
): Promise<PermittedRanges['readable']> {
  return (await permittedRanges(gateway, { signal })).readable;
}

type PageRequest = Calls['kv/range'][0] & { range_end: string; limit: number };

export type RangeReader = (request: PageRequest) => Promise<RangeResponse>;

/**
 * Returns a function that reads a range as if the cluster had only the keys that the user may read. It fails if the
 * user may read none of the first range.
 */
export function permittedReader(gateway: GatewayCalls, signal?: AbortSignal): RangeReader {
  let ranges: readonly KeyRange[] | undefined;
  return async (request) => {
    const bounds = { key: atob(request.key), end: atob(request.range_end) };
    if (ranges === undefined) {
      try {
        return await gateway.call('kv/range', request, { signal });
      } catch (error) {
        if (isFailure(error, 'permission')) ranges = await readableRanges(gateway, signal);
        if (ranges === undefined || rangesWithin(ranges, bounds).length === 0) throw error;
      }
    }
    const kvs: WireKeyValue[] = [];
    let { revision = 0 } = request;
    let count = 0;
    for (const { key, end } of rangesWithin(ranges, bounds)) {
      const limit = request.limit - kvs.length;
      const part = { ...request, key: btoa(key), range_end: btoa(end), revision, limit, count_only: limit === 0 };
      const response = await gateway.call('kv/range', part, { signal });
      revision ||= Number(response.header?.revision ?? 0);
      count += Number(response.count ?? 0);
      kvs.push(...(response.kvs ?? []));
    }
    return { header: { revision: String(revision) }, kvs, count: String(count), more: count > kvs.length };
  };
}
