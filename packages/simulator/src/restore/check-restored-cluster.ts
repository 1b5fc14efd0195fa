import { etcdserverpb, type Method, services } from '@quorate/api';
import { latin1FromBytes, utf8ToBytes } from '@quorate/base';
import type { Bootstrap } from '@quorate/state-machine';
import { areEqual } from '../checkers/difference.ts';
import { ClientStream } from '../clients/client-stream.ts';
import type { RpcClient } from '../clients/rpc-client.ts';
import type { SimulatedCluster } from '../cluster/simulated-cluster.ts';
import type { SimulatedNode } from '../member/simulated-node.ts';
import { type DatabaseContent, liveKeys } from './database-content.ts';

/** The context of the checks of a restored cluster. */
export interface RestoreCheck {
  readonly cluster: SimulatedCluster;
  readonly rpc: RpcClient;
  readonly content: DatabaseContent;
  readonly bumpRevision: number;
  /** The start time of the new nodes. */
  readonly startedMs: number;
  /** The members and the ID of the new cluster. */
  readonly bootstrap: Bootstrap;
  readonly call: <Request, Response>(
    node: SimulatedNode,
    method: Method<Request, Response>,
    request: Request,
  ) => Promise<Response>;
  readonly reportViolation: (text: string) => void;
}

const { Auth, Cluster, KV, Lease, Maintenance, Watch } = services;
const { PutRequest, RangeRequest, WatchCreateRequest, WatchRequest } = etcdserverpb;
const all = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
const watchTimeoutMs = 10_000;
/** The maximum deviation of a node's clock rate, with a margin. */
const driftMax = 0.03;

/** Returns the last revision of the snapshot in the restored cluster. */
function snapshotRevisionOf({ content, bumpRevision }: RestoreCheck): number {
  // A revision bump counts from the last record. A compaction may have a later revision.
  const last = content.records.at(-1)?.main ?? 1;
  return bumpRevision === 0 ? content.revision : last + bumpRevision;
}

/** Checks that every member has exactly the content of the snapshot, and that the cluster accepts new writes. */
export async function checkRestoredCluster(check: RestoreCheck, isFirstStart: boolean): Promise<void> {
  await checkMembers(check);
  if (isFirstStart) await checkLeases(check);
  await checkKeys(check);
  if (check.content.isAuthEnabled) await checkUsers(check);
  if (isFirstStart && check.bumpRevision > 0) await checkOldWatch(check);
  // The snapshot contains the alarms of the old cluster, which reject writes.
  if (check.content.alarms === 0) await checkWrites(check, isFirstStart ? 'first' : 'second');
}

async function checkMembers({ cluster, bootstrap, call, reportViolation }: RestoreCheck): Promise<void> {
  const idsOf = (members: readonly { readonly id: bigint }[]) =>
    members
      .map(({ id }) => id.toString(16))
      .sort()
      .join(' ');
  for (const node of cluster.nodes) {
    const { header, members } = await call(node, Cluster.methods.MemberList, { linearizable: true });
    const [found, wanted] = [idsOf(members), idsOf(bootstrap.members)];
    if (found !== wanted) reportViolation(`${node.name} lists members ${found} instead of ${wanted}`);
    if (header?.clusterId !== bootstrap.clusterId) reportViolation(`${node.name} is of cluster ${header?.clusterId}`);
  }
}

/**
 * Leases start with their full TTL after the restore, so each must exist for at least that time. No other lease may
 * exist.
 */
async function checkLeases({ cluster, content, startedMs, call, reportViolation }: RestoreCheck): Promise<void> {
  for (const node of cluster.nodes) {
    const { leases } = await call(node, Lease.methods.LeaseLeases, {});
    const existing = new Set(leases.map(({ id }) => id));
    for (const id of existing) {
      if (!content.leases.has(id))
        reportViolation(`${node.name} has lease ${id.toString(16)} that is not in the snapshot`);
    }
    for (const [id, ttl] of content.leases) {
      const mayHaveExpired = cluster.scheduler.nowMs - startedMs > ttl * 1000 * (1 - driftMax);
      if (!existing.has(id) && !mayHaveExpired)
        reportViolation(`${node.name} lacks lease ${id.toString(16)} of ${ttl} s`);
    }
  }
}

/** Checks the keys at the revision of the snapshot, because expired leases delete keys at later revisions. */
async function checkKeys(check: RestoreCheck): Promise<void> {
  const { cluster, content, call, reportViolation } = check;
  const revision = snapshotRevisionOf(check);
  const live = liveKeys(content);
  const hashes = new Map<number, number>();
  for (const node of cluster.nodes) {
    const request = RangeRequest.create({ ...all, revision, serializable: true });
    const { header, kvs } = await call(node, KV.methods.Range, request);
    if ((header?.revision ?? 0) < revision)
      reportViolation(`${node.name} is at ${header?.revision}, before ${revision}`);
    if (kvs.length !== live.size) reportViolation(`${node.name} has ${kvs.length} keys of ${live.size}`);
    for (const keyValue of kvs) {
      const name = latin1FromBytes(keyValue.key);
      const saved = live.get(name);
      if (saved === undefined || !areEqual(saved, keyValue)) reportViolation(`${node.name} has another ${name}`);
    }
    const { hash, compactRevision } = await call(node, Maintenance.methods.HashKV, { revision });
    const other = hashes.get(compactRevision);
    hashes.set(compactRevision, other ?? hash);
    if (other !== undefined && other !== hash)
      reportViolation(`${node.name} has hash ${hash} of ${revision}, another ${other}`);
  }
}

async function checkUsers({ cluster, content, call, reportViolation }: RestoreCheck): Promise<void> {
  for (const node of cluster.nodes) {
    const { users } = await call(node, Auth.methods.UserList, {});
    const [found, saved] = [[...users].sort().join(' '), [...content.users].sort().join(' ')];
    if (found !== saved) reportViolation(`${node.name} knows users ${found} instead of ${saved}`);
  }
}

/** A watch that continues from the old cluster must learn that its revisions are compacted. */
async function checkOldWatch(check: RestoreCheck): Promise<void> {
  const { cluster, rpc, content, reportViolation } = check;
  const { network, scheduler, nodes } = cluster;
  const node = nodes[0] as SimulatedNode;
  const token = await rpc.tokenAt(node);
  const result = await new Promise<string>((resolve) => {
    const timer = scheduler.after(watchTimeoutMs, () => resolve('nothing'));
    const done = (text: string) => {
      timer.cancel();
      resolve(text);
    };
    const handlers = {
      message: (message: etcdserverpb.WatchResponse) => {
        if (message.canceled) done(`compacted at ${message.compactRevision}`);
        else if (message.events.length > 0) done(`${message.events.length} events`);
      },
      end: (code: number, text: string) => done(`${code} ${text}`),
    };
    const stream = new ClientStream(network, rpc.name, node, Watch.methods.Watch, handlers, token);
    const create = WatchCreateRequest.create({ ...all, startRevision: content.revision });
    stream.send(WatchRequest.create({ createRequest: create }));
  });
  const wanted = `compacted at ${snapshotRevisionOf(check)}`;
  if (result !== wanted)
    reportViolation(`a watch from revision ${content.revision} received ${result} instead of ${wanted}`);
}

/** Writes new keys and one old key. Revisions, versions and create revisions must continue from the snapshot. */
async function checkWrites(check: RestoreCheck, startName: string): Promise<void> {
  const { cluster, content, call, reportViolation } = check;
  let last = snapshotRevisionOf(check);
  const write = async (
    node: SimulatedNode,
    key: Uint8Array,
    before: { created: number; version: number } | undefined,
  ) => {
    const put = PutRequest.create({ key, value: utf8ToBytes(startName) });
    const written = (await call(node, KV.methods.Put, put)).header?.revision ?? 0;
    const name = latin1FromBytes(key);
    if (written <= last) reportViolation(`${name} was written at ${written}, after ${last}`);
    last = written;
    for (const other of cluster.nodes) {
      const [found] = (await call(other, KV.methods.Range, RangeRequest.create({ key }))).kvs;
      const created = before?.created ?? written;
      const version = (before?.version ?? 0) + 1;
      // A retry after a lost response writes the key twice.
      const isRight = found?.modRevision === written && found.version >= version;
      if (!isRight || (found.version === version && found.createRevision !== created))
        reportViolation(
          `${other.name} has ${name} of ${found?.createRevision}, ${found?.modRevision}, version ${found?.version}`,
        );
    }
  };
  for (const node of cluster.nodes) await write(node, utf8ToBytes(`restored ${startName} ${node.name}`), undefined);
  if (startName !== 'first') return;
  const old = [...liveKeys(content).values()].find(({ lease }) => lease === 0n);
  if (old === undefined) return;
  await write(cluster.nodes[0] as SimulatedNode, old.key, { created: old.createRevision, version: old.version });
}
