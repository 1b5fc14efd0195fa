import { etcdserverpb, services } from '@quorate/api';
import type { LeaseRecord } from '../history/history.ts';
import type { SimulatedNode } from '../member/simulated-node.ts';
import { ClientStream } from './client-stream.ts';
import type { RpcClient } from './rpc-client.ts';

/** Grants a lease, and returns its record or the outcome of the failed call. */
export async function grantLease(rpc: RpcClient, node: SimulatedNode, client: number, ttl: number, timeoutMs: number) {
  const { scheduler } = rpc.network;
  const sentMs = scheduler.nowMs;
  const outcome = await rpc.call(node, services.Lease.methods.LeaseGrant, { id: 0n, ttl }, { timeoutMs });
  if (outcome.kind !== 'ok') return outcome;
  const { id, ttl: ttlSeconds } = outcome.response;
  const renewals = [{ sentMs, receivedMs: scheduler.nowMs, ttlSeconds }];
  const lease: LeaseRecord = { id, client, ttlSeconds, renewals, losses: [], revokedMs: undefined };
  return { kind: outcome.kind, lease };
}

/** Asks for the remaining time of a lease, and records that time as a promise. */
export async function askTimeToLive(rpc: RpcClient, node: SimulatedNode, lease: LeaseRecord, timeoutMs: number) {
  const { scheduler, trace } = rpc.network;
  const { LeaseTimeToLive } = services.Lease.methods;
  const sentMs = scheduler.nowMs;
  const outcome = await rpc.call(node, LeaseTimeToLive, LeaseTimeToLive.request.create({ id: lease.id }), {
    timeoutMs,
  });
  const ttlSeconds = outcome.kind === 'ok' ? outcome.response.ttl : 0;
  trace.add(rpc.name, `ttl of ${lease.id.toString(16)} at ${node.name}: ${ttlSeconds}`);
  if (ttlSeconds > 0) lease.renewals.push({ sentMs, receivedMs: scheduler.nowMs, ttlSeconds });
}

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
