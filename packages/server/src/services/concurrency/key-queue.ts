import { etcdserverpb, type mvccpb, services } from '@quorate/api';
import { concatBytes, utf8ToBytes } from '@quorate/base';
import type { Cancellation } from '@quorate/transport';
import { cancelledError, type LocalCalls } from './local-calls.ts';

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

const { SortOrder, SortTarget, CompareResult, CompareTarget, FilterType } = etcdserverpb;
const { Txn, DeleteRange } = services.KV.methods;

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
export async function leaseOf(calls: LocalCalls, lease: bigint): Promise<bigint> {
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

/** A key in its queue. */
export interface QueueEntry {
  readonly key: Uint8Array;
  /** The create revision of the key. */
  readonly revision: number;
  /** The existing key-value if the key was already in the queue. */
  readonly existing: mvccpb.KeyValue | undefined;
  /** The oldest key of the queue, which belongs to the owner. It may be this key itself. */
  readonly owner: mvccpb.KeyValue | undefined;
  readonly header: etcdserverpb.ResponseHeader | undefined;
}

/**
 * Appends a key to its queue, unless the queue already contains it. If the caller has cancelled meanwhile, the new key
 * is deleted again.
 */
export async function enqueue(
  calls: LocalCalls,
  name: Uint8Array,
  lease: bigint,
  value: Uint8Array,
  cancellation: Cancellation,
): Promise<QueueEntry> {
  const key = keyOf(name, lease);
  const owner = etcdserverpb.RequestOp.create({ requestRange: oldestKeyRequest(rangeOf(name)) });
  const put = etcdserverpb.RequestOp.create({ requestPut: etcdserverpb.PutRequest.create({ key, value, lease }) });
  const get = etcdserverpb.RequestOp.create({ requestRange: etcdserverpb.RangeRequest.create({ key }) });
  const response = await calls.call(Txn, {
    compare: [hasCreateRevision(key, 0)],
    success: [put, owner],
    failure: [get, owner],
  });
  if (cancellation.cancelled) {
    if (response.succeeded) await dequeue(calls, key);
    throw cancelledError();
  }
  const [own, first] = response.responses;
  const existing = response.succeeded ? undefined : own?.responseRange?.kvs[0];
  return {
    key,
    existing,
    revision: existing?.createRevision ?? response.header?.revision ?? 0,
    owner: first?.responseRange?.kvs[0],
    header: response.header,
  };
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

export function dequeue(calls: LocalCalls, key: Uint8Array): Promise<etcdserverpb.DeleteRangeResponse> {
  return calls.call(DeleteRange, { key });
}

/** Resolves when the queue has no key older than `revision`. @throws GrpcStatusError (as a rejection) */
export async function waitForTurn(
  calls: LocalCalls,
  range: QueueRange,
  revision: number,
  cancellation: Cancellation,
): Promise<void> {
  const older = { ...range, maxCreateRevision: revision - 1, limit: 1 };
  for (;;) {
    // The newest of the older keys is usually deleted last, so one read is usually enough.
    const { header, kvs } = await calls.read(
      { ...older, sortTarget: SortTarget.CREATE, sortOrder: SortOrder.DESCEND },
      cancellation,
    );
    const [newest] = kvs;
    if (newest === undefined) return;
    const watched = { key: newest.key, startRevision: header?.revision ?? 0, filters: [FilterType.NOPUT] };
    await calls.watch(watched, cancellation, ({ events, canceled, compactRevision, cancelReason }) => {
      // After a compaction the loop must read whether the key still exists.
      if (canceled && compactRevision === 0) throw new Error(cancelReason);
      return !canceled && events.length === 0;
    });
  }
}
