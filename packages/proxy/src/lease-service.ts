import { etcdserverpb, services } from '@quorate/api';
import type { GrpcServer } from '@quorate/transport';
import { forwardStream, forwardUnary } from './forwarding.ts';
import type { KeyValueContext } from './kv-service.ts';

const { LeaseTimeToLiveResponse } = etcdserverpb;
const methods = services.Lease.methods;

/** Forwards etcdserverpb.Lease to the servers. A revoked lease deletes its keys, so the cache is cleared. */
export function registerLease(server: GrpcServer, context: KeyValueContext): void {
  for (const { path } of [methods.LeaseGrant, methods.LeaseLeases]) forwardUnary(server, context, path);
  forwardStream(server, context, methods.LeaseKeepAlive);
  forwardUnary(server, context, methods.LeaseRevoke.path, (response) => {
    context.cache.clear();
    return response;
  });
  forwardUnary(server, context, methods.LeaseTimeToLive.path, (response) => {
    const { namespace } = context;
    if (namespace.isEmpty) return response;
    return LeaseTimeToLiveResponse.encode(namespace.unprefixTimeToLive(LeaseTimeToLiveResponse.decode(response)));
  });
}
