import { AnyIdWatchRequest, decodeRequest, services } from '@quorate/api';
import { copyBytes } from '@quorate/base';
import type { GrpcServer, RequestMetadata, StreamCall } from '@quorate/transport';
import type { WatchPool } from './watch-pool.ts';
import { WatchSession } from './watch-session.ts';

/** Only this metadata affects a watch. Other metadata is ignored, so that more watchers can share a watch. */
const relevantNames = new Set(['token', 'authorization', 'hasleader']);

/** Serves etcdserverpb.Watch. Equal watches of all clients share one watch at the servers. */
export function registerWatch(server: GrpcServer, pool: WatchPool): void {
  server.registerStream(services.Watch.methods.Watch.path, (call) => {
    const session = new WatchSession(pool, call, relevantMetadata(call));
    call.onMessage((bytes) => {
      const request = decodeRequest(call, AnyIdWatchRequest, copyBytes(bytes));
      if (request === undefined) session.close();
      else session.handle(request);
    });
    // As on a member, events continue until the call is cancelled.
    call.onEnd(() => {});
    call.onCancel(() => session.close());
    call.sendHeaders();
  });
}

function relevantMetadata(call: StreamCall): RequestMetadata {
  return call.metadata.entries().filter(([name]) => relevantNames.has(name));
}
