import { errors, etcdserverpb, type Method, services } from '@quorate/api';
import { latin1FromBytes, utf8ToBytes } from '@quorate/base';
import type { Bootstrap } from '@quorate/state-machine';
import { areEqual } from '../checkers/difference.ts';
import { ClientStream } from '../clients/client-stream.ts';
import { describeOutcome, type RpcClient } from '../clients/rpc-client.ts';
import type { SimulatedCluster } from '../cluster/simulated-cluster.ts';
import type { SimulatedNode } from '../member/simulated-node.ts';
import { type DatabaseContent, liveKeys } from './database-content.ts';

/** The context of the checks of a restored cluster. */
export interface RestoreCheck {
  readonly cluster: SimulatedCluster;
  readonly rpc: RpcClient;
  readonly content: DatabaseContent;
  readonly bumpRevision: number;
  readonly leavesGap: boolean;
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
const progressRequestMs = 100;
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
  if (check.leavesGap) for (const node of check.cluster.nodes) await checkGap(check, node);
  else if (isFirstStart && check.bumpRevision > 0) await checkOldWatch(check);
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

/** Returns `compacted at N`, or `goes on` if the watch gets an event or a progress notification. */
async function watchFrom({ cluster, rpc }: RestoreCheck, node: SimulatedNode, startRevision: number): Promise<string> {
  const { network, scheduler } = cluster;
  const token = await rpc.tokenAt(node);
  let result: string | undefined;
  const handlers = {
    message: ({ canceled, created, compactRevision }: etcdserverpb.WatchResponse) => {
      if (canceled) result ??= `compacted at ${compactRevision}`;
      else if (!created) result ??= 'goes on';
    },
    end: (code: number, text: string) => {
      result ??= `${code} ${text}`;
    },
  };
  const stream = new ClientStream(network, rpc.name, node, Watch.methods.Watch, handlers, token);
  stream.send(WatchRequest.create({ createRequest: WatchCreateRequest.create({ ...all, startRevision }) }));
  for (const endMs = scheduler.nowMs + watchTimeoutMs; result === undefined && scheduler.nowMs < endMs;) {
    stream.send(WatchRequest.create({ progressRequest: {} }));
    await scheduler.delay(progressRequestMs);
  }
  stream.cancel();
  return result ?? 'nothing';
}

/** A watch that continues from the old cluster must learn that its revisions are compacted. */
async function checkOldWatch(check: RestoreCheck): Promise<void> {
  const { cluster, content, reportViolation } = check;
  const result = await watchFrom(check, cluster.nodes[0] as SimulatedNode, content.revision);
  const wanted = `compacted at ${snapshotRevisionOf(check)}`;
  if (result !== wanted)
    reportViolation(`a watch from revision ${content.revision} received ${result} instead of ${wanted}`);
}

/** Reads and watches at both ends of the gap. Only the revisions within it count as compacted. */
async function checkGap(check: RestoreCheck, node: SimulatedNode): Promise<void> {
  const { rpc, content, reportViolation } = check;
  const [last, restored] = [content.revision, snapshotRevisionOf(check)];
  const served = `${liveKeys(content).size} keys`;
  for (const revision of new Set([last, last + 1, last + 2, restored - 1, restored])) {
    if (revision < last || revision > restored) continue;
    const request = RangeRequest.create({ ...all, revision, countOnly: true, serializable: true });
    const outcome = await rpc.call(node, KV.methods.Range, request, { timeoutMs: watchTimeoutMs });
    const read = outcome.kind === 'ok' ? `${outcome.response.count} keys` : describeOutcome(outcome);
    const watch = await watchFrom(check, node, revision);
    // The new cluster may have compacted by itself meanwhile.
    if ((node.member?.store.compactRevision ?? 0) > Math.max(content.compactRevision, last)) return;
    const isLost = revision > last && revision < restored;
    if (isLost ? !read.includes(errors.ErrGRPCCompacted.message) : read !== served)
      reportViolation(`a read at ${revision} of ${node.name} received ${read}, with the gap ${last} to ${restored}`);
    const wanted = isLost && revision > last + 1 ? `compacted at ${restored}` : 'goes on';
    if (watch !== wanted)
      reportViolation(`a watch from ${revision} of ${node.name} received ${watch} instead of ${wanted}`);
  }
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
