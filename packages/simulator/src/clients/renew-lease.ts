import { etcdserverpb, services } from '@quorate/api';
import type { SimulatedNode } from '../cluster/simulated-node.ts';
import { ClientStream } from './client-stream.ts';
import type { RpcClient } from './rpc-client.ts';

/** Sends one renewal over its own stream. Resolves with the TTL, or with undefined if there is no response. */
export function renewLease(
  rpc: RpcClient,
  node: SimulatedNode,
  id: bigint,
  timeoutMs: number,
  token?: string,
): Promise<number | undefined> {
  const { network, name } = rpc;
  return new Promise((resolve) => {
    const timer = network.scheduler.after(timeoutMs, () => {
      stream.cancel();
      resolve(undefined);
    });
    const handlers = {
      message: ({ ttl }: etcdserverpb.LeaseKeepAliveResponse) => {
        timer.cancel();
        stream.cancel();
        resolve(ttl);
      },
      end: () => {
        timer.cancel();
        rpc.forgetToken(node);
        resolve(undefined);
      },
    };
    const stream = new ClientStream(network, name, node, services.Lease.methods.LeaseKeepAlive, handlers, token);
    stream.send(etcdserverpb.LeaseKeepAliveRequest.create({ id }));
  });
}
