import type { v3lockpb } from '@quorate/api';
import { CodedError, emptyBytes } from '@quorate/base';
import type { Cancellation } from '@quorate/transport';
import { dequeue, enqueue, leaseOf, rangeOf, waitForTurn } from './key-queue.ts';
import type { LocalCalls } from './local-calls.ts';

type Response<M> = Omit<M, 'unknown'>;

/**
 * Waits for the lock with this name. A lease that already has the lock gets it again at once. A caller that cancels
 * while it waits leaves no key.
 */
export async function lock(
  calls: LocalCalls,
  { name, lease: requestedLease }: v3lockpb.LockRequest,
  cancellation: Cancellation,
): Promise<Response<v3lockpb.LockResponse>> {
  const lease = await leaseOf(calls, requestedLease);
  const { key, revision, owner, header } = await enqueue(calls, name, lease, emptyBytes, cancellation);
  if (owner === undefined || owner.createRevision === revision) return { header, key };
  try {
    await waitForTurn(calls, rangeOf(name), revision, cancellation);
    const own = await calls.read({ key }, cancellation);
    // The lease has expired while the client waited.
    if (own.kvs.length === 0) throw new CodedError('concurrency/expired', 'mutex: session is expired');
    return { header: own.header, key };
  } catch (error) {
    await dequeue(calls, key).catch(() => {});
    throw error;
  }
}

/** Deletes the key, whether or not the caller owns the lock. */
export async function unlock(
  calls: LocalCalls,
  { key }: v3lockpb.UnlockRequest,
): Promise<Response<v3lockpb.UnlockResponse>> {
  const { header } = await dequeue(calls, key);
  return { header };
}
