import type { ByteString } from '../../gateway/bytes.ts';
import { ifPermitted } from '../../gateway/errors.ts';
import type { GatewayCalls } from '../../gateway/gateway.ts';

export interface LeaseState {
  readonly id: string;
  /** The times are unknown without a quorum. */
  readonly remainingSeconds?: number;
  readonly grantedSeconds?: number;
  /** The keys are undefined if the user may not read all of them. */
  readonly keys: readonly ByteString[] | undefined;
}

const parallelCalls = 4;

/** Calls a function for all items, some at a time, and leaves out undefined results. */
export async function mapInParallel<Item, Result>(
  items: readonly Item[],
  run: (item: Item) => Promise<Result | undefined>,
): Promise<readonly Result[]> {
  const results: (Result | undefined)[] = [];
  const entries = items.entries();
  const work = async () => {
    for (const [index, item] of entries) results[index] = await run(item);
  };
  await Promise.all(Array.from({ length: parallelCalls }, work));
  return results.filter((result) => result !== undefined);
}

/** Reads each lease with a request of its own, and leaves out the leases that have expired. */
export function readLeases(
  gateway: GatewayCalls,
  ids: readonly string[],
  signal: AbortSignal,
): Promise<readonly LeaseState[]> {
  return mapInParallel(ids, async (id): Promise<LeaseState | undefined> => {
    const response = await ifPermitted(gateway.call('lease/timetolive', { ID: id, keys: true }, { signal }));
    if (response === undefined) return { id, keys: undefined };
    const { TTL = '0', grantedTTL = '0', keys = [] } = response;
    if (Number(TTL) < 0) return undefined;
    return { id, remainingSeconds: Number(TTL), grantedSeconds: Number(grantedTTL), keys: keys.map(atob).sort() };
  });
}
