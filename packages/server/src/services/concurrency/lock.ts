import { services, type v3lockpb } from '@quorate/api';
import { type AcquireDeps, acquire } from './acquire.ts';
import { leaseOf } from './key-queue.ts';

type Response<M> = Omit<M, 'unknown'>;

/** Waits for the lock with this name. A lease that already has the lock gets it again at once. */
export async function lock(
  deps: AcquireDeps,
  { name, lease }: v3lockpb.LockRequest,
): Promise<Response<v3lockpb.LockResponse>> {
  const { header, key } = await acquire(deps, { name, lease: await leaseOf(deps.calls, lease) });
  return { header, key };
}

/** Deletes the key, whether or not the caller owns the lock. */
export async function unlock(
  { calls }: AcquireDeps,
  { key }: v3lockpb.UnlockRequest,
): Promise<Response<v3lockpb.UnlockResponse>> {
  const { header } = await calls.call(services.KV.methods.DeleteRange, { key });
  return { header };
}
