import { errors, etcdserverpb } from '@quorate/api';
import { readBarrier } from '@quorate/replica/core';
import type { MvccStore } from '@quorate/state-machine';
import type { LinearizableReads } from '../replica/member-replica.ts';

/** The request that tracing spans show for the health check's read. Like etcd's it has no key. */
export const healthRead = etcdserverpb.RangeRequest.create({ keysOnly: true, limit: 1 });
const anyKey = new Uint8Array(1);

/**
 * Checks that reads work by reading a key.
 * @throws Error with the text that clients would get
 */
export async function tryRead(store: () => MvccStore, reads: LinearizableReads, serializable: boolean): Promise<void> {
  const error = serializable ? undefined : await readBarrier(reads);
  if (error !== undefined) throw new Error(errors[error].message);
  store().get(anyKey);
}
