import { etcdserverpb, services } from '@quorate/api';
import { concatBytes, utf8ToBytes } from '@quorate/base';
import type { LocalCalls } from './local-calls.ts';

/*
 * Locks and elections use the same structure: a queue of keys with a common prefix, each attached to a lease.
 *
 *     <name>/<lease id, hex>   create revision 7   the owner of the lock, the leader
 *     <name>/<lease id, hex>   create revision 9   waits until 7 is deleted
 *     <name>/<lease id, hex>   create revision 12  waits until 9 is deleted, then reads the queue again
 *
 * The create revisions, which the cluster assigns, define the order. The create revision of a key is also its owner's
 * fencing token. It grows from owner to owner, so a resource that stores the largest token it has seen can reject a
 * former owner.
 */

const { SortOrder, SortTarget, CompareResult, CompareTarget } = etcdserverpb;

/** The TTL of a lease that the server grants when the client sends none. */
const ownLeaseTtlSeconds = 60;

const slash = utf8ToBytes('/');
const slashEnd = utf8ToBytes('0');

/** The range of all keys of a queue: from `<name>/` up to `<name>0`. */
export interface QueueRange {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

export function rangeOf(name: Uint8Array): QueueRange {
  return { key: concatBytes([name, slash]), rangeEnd: concatBytes([name, slashEnd]) };
}

export function keyOf(name: Uint8Array, lease: bigint): Uint8Array {
  return concatBytes([name, slash, utf8ToBytes(lease.toString(16))]);
}

/** Returns the caller's lease, or a new one that the caller must keep alive. */
export async function leaseOf(calls: Pick<LocalCalls, 'call'>, lease: bigint): Promise<bigint> {
  if (lease !== 0n) return lease;
  const { id } = await calls.call(services.Lease.methods.LeaseGrant, { ttl: ownLeaseTtlSeconds });
  return id;
}

/** Returns the request that reads the oldest key of a queue, which belongs to the owner. */
export function oldestKeyRequest(range: QueueRange): etcdserverpb.RangeRequest {
  return etcdserverpb.RangeRequest.create({
    ...range,
    limit: 1,
    sortTarget: SortTarget.CREATE,
    sortOrder: SortOrder.ASCEND,
  });
}

/** Returns a comparison that is true while the key has this create revision; with 0, while the key does not exist. */
export function hasCreateRevision(key: Uint8Array, createRevision: number): etcdserverpb.Compare {
  return etcdserverpb.Compare.create({
    key,
    target: CompareTarget.CREATE,
    result: CompareResult.EQUAL,
    createRevision,
  });
}

/** Returns a comparison that is true until the key is written again; with 0, while the key does not exist. */
export function hasModRevision(key: Uint8Array, modRevision: number): etcdserverpb.Compare {
  return etcdserverpb.Compare.create({ key, target: CompareTarget.MOD, result: CompareResult.EQUAL, modRevision });
}

export function hasNoOlderKey(range: QueueRange, createRevision: number): etcdserverpb.Compare {
  return etcdserverpb.Compare.create({
    ...range,
    target: CompareTarget.CREATE,
    result: CompareResult.GREATER,
    createRevision: createRevision - 1,
  });
}
