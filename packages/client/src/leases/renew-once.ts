import { services } from '@quorate/api';
import { type Clock, withTimeout } from '@quorate/base';
import type { Caller } from '../connection/caller.ts';

const { path, request, response } = services.Lease.methods.LeaseKeepAlive;

const responseMsMax = 200;

export type RenewalOutcome = 'renewed' | 'failed' | 'late';

/** Renews a lease with one request. The stream stays open for the response, as etcd's proxy needs it. */
export async function renewOnce(clock: Clock, caller: Caller, id: bigint): Promise<RenewalOutcome> {
  const { promise, resolve } = Promise.withResolvers<RenewalOutcome>();
  const stream = caller.stream(path, {
    needsLeader: true,
    onOpen: () => stream.write(request.encode(request.create({ id }))),
    onMessage: (bytes) => resolve(response.decode(bytes).ttl > 0 ? 'renewed' : 'failed'),
    onEnd: () => resolve('failed'),
  });
  stream.start();
  try {
    return await withTimeout(clock, responseMsMax, promise, () => 'late' as const);
  } finally {
    stream.cancel();
  }
}
