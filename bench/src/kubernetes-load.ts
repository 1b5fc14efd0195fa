import { etcdserverpb, type Init, type Method, services } from '@quorate/api';
import { concatBytes, utf8ToBytes } from '@quorate/base';
import type { GrpcClient } from '@quorate/transport';
import type { LoadResult } from './h2load.ts';
import { connect } from './loads.ts';
import { callAtRate, percentile } from './paced-calls.ts';
import type { Server } from './servers.ts';

const { Compare, DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, WatchCreateRequest } = etcdserverpb;
const { Compact, DeleteRange, Range, Txn } = services.KV.methods;
const { Watch } = services.Watch.methods;

const updatesPerSecond = 300;
const objects = 1_000;
const resources = 10;
const pageSize = 50;
/** A list follows every so many updates, and so does a compaction. */
const listUpdates = 100;
const compactionUpdates = 1_000;
const value = new Uint8Array(2_000).fill(0x78);

const rangeOf = (prefix: string) => ({ key: utf8ToBytes(`${prefix}/`), rangeEnd: utf8ToBytes(`${prefix}0`) });
const prefixOf = (object: number): string => `/registry/resource${object % resources}`;

async function call<Q extends object, A extends object>(client: GrpcClient, method: Method<Q, A>, request: Init<Q>) {
  return method.response.decode(await client.unary(method.path, method.request.encode(method.request.create(request))));
}

/** Resolves when the watch exists. */
function watch(client: GrpcClient, prefix: string, onEvents: (count: number) => void): Promise<void> {
  const createRequest = WatchCreateRequest.create({ ...rangeOf(prefix), prevKv: true });
  return new Promise((resolve, reject) => {
    const stream = client.stream(Watch.path);
    stream.onMessage((message) => {
      resolve();
      onEvents(Watch.response.decode(message).events.length);
    });
    stream.onEnd(({ message }) => reject(new Error(message)));
    stream.write(Watch.request.encode(Watch.request.create({ createRequest })));
  });
}

async function list(client: GrpcClient, prefix: string): Promise<void> {
  let { key, rangeEnd } = rangeOf(prefix);
  for (let revision = 0; ; ) {
    const { header, kvs, more } = await call(client, Range, { key, rangeEnd, limit: pageSize, revision });
    if (!more) return;
    revision ||= header?.revision ?? 0;
    key = concatBytes([kvs.at(-1)?.key as Uint8Array, Uint8Array.of(0)]);
  }
}

/**
 * Imitates one API server at each member: updates that compare the revision, a watch with previous values for each
 * resource, paged lists and compactions. @returns the latency of the updates @throws Error if a call fails, or an event
 * is missing
 */
export async function runKubernetesLoad(members: readonly Server[], updates: number): Promise<LoadResult> {
  const clients = members.map(({ port }) => connect(port));
  const clientOf = (i: number) => clients[i % clients.length] as GrpcClient;
  const revisions = new Array<number>(objects).fill(0);
  const background: Promise<unknown>[] = [];
  let missingEvents = updates * clients.length;
  const update = async (i: number) => {
    const key = utf8ToBytes(`${prefixOf(i)}/default/object${i % objects}`);
    const modRevision = revisions[i % objects] as number;
    const { header, succeeded } = await call(clientOf(i), Txn, {
      compare: [Compare.create({ key, target: etcdserverpb.CompareTarget.MOD, modRevision })],
      success: [RequestOp.create({ requestPut: PutRequest.create({ key, value }) })],
      failure: [RequestOp.create({ requestRange: RangeRequest.create({ key }) })],
    });
    if (!succeeded) throw new Error(`update ${i} has a conflict`);
    revisions[i % objects] = header?.revision ?? 0;
    if (i % listUpdates === 0) background.push(list(clientOf(i), prefixOf(i / listUpdates)));
    if (i % compactionUpdates === 0 && modRevision > 0)
      background.push(call(clientOf(i), Compact, { revision: modRevision }));
  };
  try {
    await call(clientOf(0), DeleteRange, DeleteRangeRequest.create(rangeOf('/registry')));
    for (const client of clients) {
      // The member must have applied the delete, or the watch would report it.
      await list(client, prefixOf(0));
      for (let i = 0; i < resources; i++) await watch(client, prefixOf(i), (count) => (missingEvents -= count));
    }
    const latencies = await callAtRate(updatesPerSecond, (started) => started < updates, update);
    await Promise.all(background);
    for (const client of clients) for (let i = 0; i < resources; i++) await list(client, prefixOf(i));
    if (missingEvents !== 0 || latencies.includes(Infinity))
      throw new Error('updates have failed, or events are missing');
    return { perSecond: updatesPerSecond, p50: percentile(latencies, 0.5), p99: percentile(latencies, 0.99) };
  } finally {
    for (const client of clients) client.close();
  }
}
