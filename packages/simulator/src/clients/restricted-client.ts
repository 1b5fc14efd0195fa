import { etcdserverpb, services } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import { chance, exponential, pick } from '@quorate/simulated-io';
import { GrpcStatus } from '@quorate/transport';
import type { RestrictedOperation } from '../history/history.ts';
import type { ClientDeps } from './client-deps.ts';
import { restrictedKey } from './users.ts';

const timeoutMs = 2_000;
const pauseMs = 40;

/** Reads and writes a key as a user whose permission for it is granted and revoked during the run. */
export class RestrictedClient {
  private readonly deps: ClientDeps<RestrictedOperation>;

  constructor(deps: ClientDeps<RestrictedOperation>) {
    this.deps = deps;
  }

  async run(isOver: () => boolean): Promise<void> {
    const { random, network, rpc, nodes, record } = this.deps;
    const { scheduler, trace } = network;
    const { Put, Range } = services.KV.methods;
    for (let i = 0; !isOver(); i++) {
      await scheduler.delay(exponential(random, pauseMs));
      const node = pick(random, nodes);
      // The client gets its token first, because only the time of the request itself counts.
      if ((await rpc.tokenAt(node)) === undefined) continue;
      const invokedMs = scheduler.nowMs;
      const isWrite = chance(random, 0.5);
      const outcome = isWrite
        ? await rpc.call(
            node,
            Put,
            etcdserverpb.PutRequest.create({ key: restrictedKey, value: utf8ToBytes(`g${i}`) }),
            {
              timeoutMs,
            },
          )
        : await rpc.call(node, Range, etcdserverpb.RangeRequest.create({ key: restrictedKey }), { timeoutMs });
      const isDenied = outcome.kind === 'rejected' && outcome.code === GrpcStatus.permissionDenied;
      trace.add(rpc.name, `${isWrite ? 'put' : 'get'} at ${node.name}: ${isDenied ? 'denied' : outcome.kind}`);
      if (outcome.kind !== 'ok' && !isDenied) continue;
      const what = isWrite ? 'put' : 'get';
      record({ what, member: node.name, isDenied, invokedMs, returnedMs: scheduler.nowMs });
    }
  }
}
