import { etcdserverpb, GrpcStatus, type Method, mvccpb } from '@quorate/api';
import type { JobClient } from '@quorate/backup/core';
import { type Clock, crc32c, delay, latin1ToBytes } from '@quorate/base';
import { CompactedError, EtcdError } from '@quorate/client';
import type { SimulationDeps } from '../cluster/simulated-cluster.ts';
import { keysText, type ModelCluster } from './model-cluster.ts';
import { snapshotOf } from './model-database.ts';

const latencyMs = 2;
const batchRevisions = 20;

/** An address. Its connections break whenever another cluster, or none, is behind it. */
export class Endpoint {
  cluster: ModelCluster | undefined;
  connection = 0;

  set(cluster: ModelCluster | undefined): void {
    const old = this.cluster;
    this.cluster = cluster;
    this.connection++;
    for (const listener of old?.listeners ?? []) listener();
  }
}

interface ClientDeps extends Pick<SimulationDeps, 'sha256'> {
  readonly endpoint: Endpoint;
  readonly clock: Clock;
}

type Signal = { readonly aborted: boolean; readonly reason?: unknown } & Pick<AbortSignal, 'addEventListener'>;

const headerOf = ({ ids, revision, raftTerm }: ModelCluster) =>
  etcdserverpb.ResponseHeader.create({ clusterId: ids.clusterId, memberId: 1n, revision, raftTerm });

/** Serves the calls of a backup job from a model of a cluster. */
export function modelClient(deps: ClientDeps): JobClient {
  const reach = async (signal: Signal | undefined): Promise<ModelCluster> => {
    await delay(deps.clock, latencyMs);
    if (signal?.aborted) throw signal.reason;
    if (deps.endpoint.cluster === undefined) throw new Error('the cluster is away');
    return deps.endpoint.cluster;
  };
  const call = async ({ name }: Method<object, object>, request: object, { signal }: { signal?: Signal }) =>
    respond(await reach(signal), name, (request as { revision?: number }).revision ?? 0);
  async function* stream(method: Method<object, object>, request: object, { signal }: { signal: Signal }) {
    const cluster = await reach(signal);
    if (method.name === 'Snapshot') {
      yield { blob: await snapshotOf(cluster, deps.clock, deps.sha256), remainingBytes: 0 };
      return;
    }
    const start = (request as etcdserverpb.WatchRequest).createRequest?.startRevision ?? 0;
    for await (const response of watch(deps, cluster, start, signal)) {
      const message = etcdserverpb.WatchResponse.create({ header: headerOf(cluster), ...response });
      yield method.response.decode(etcdserverpb.WatchResponse.encode(message));
    }
  }
  return { call, stream } as unknown as JobClient;
}

function respond(cluster: ModelCluster, name: string, revision: number): object {
  const { compactRevision, raftIndex } = cluster;
  const header = headerOf(cluster);
  if (revision > 0 && revision < compactRevision) throw new CompactedError('required revision has been compacted');
  switch (name) {
    case 'Range':
      return { header };
    case 'MemberList':
      return { members: [] };
    case 'Txn':
      throw new EtcdError('key is not provided', { code: GrpcStatus.InvalidArgument });
    case 'Status':
      return {
        header,
        raftIndex,
        raftAppliedIndex: raftIndex,
        errors: [],
        version: '3.7.0',
        instance: cluster.ids.instance,
      };
    case 'AuthStatus':
      cluster.raftIndex++;
      return { enabled: true, authRevision: cluster.usersVersion };
    case 'HashKV': {
      const hashRevision = revision || cluster.revision;
      const hash = crc32c(compactRevision, latin1ToBytes(keysText(cluster.keysAt(hashRevision).values())));
      return { header, hashRevision, compactRevision, hash };
    }
    default:
      throw new Error(`the model has no call ${name}`);
  }
}

async function* watch({ endpoint, clock }: ClientDeps, cluster: ModelCluster, start: number, signal: Signal) {
  const { connection } = endpoint;
  let wake = () => {};
  const listener = () => wake();
  cluster.listeners.add(listener);
  signal.addEventListener('abort', listener);
  try {
    yield { created: true };
    for (let next = start; ;) {
      if (signal.aborted) throw signal.reason;
      if (endpoint.connection !== connection) throw new Error('the connection is lost');
      if (next < cluster.compactRevision) yield { canceled: true, compactRevision: cluster.compactRevision };
      const revisions = cluster.revisions.filter(({ revision }) => revision >= next).slice(0, batchRevisions);
      next = Math.max(next, (revisions.at(-1)?.revision ?? 0) + 1);
      const events = revisions.flatMap(({ changes }) =>
        changes.map((kv) => mvccpb.Event.create({ kv, type: kv.version === 0 ? mvccpb.EventType.DELETE : 0 })),
      );
      if (events.length > 0) yield { events };
      else if (revisions.length === 0) {
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
        await delay(clock, latencyMs);
      }
    }
  } finally {
    cluster.listeners.delete(listener);
  }
}
