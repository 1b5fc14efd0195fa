import { etcdserverpb, mvccpb, services, v3electionpb } from '@quorate/api';
import { CodedError } from '@quorate/base';
import type { Cancellation, LocalStream } from '@quorate/transport';
import { type AcquireDeps, acquire } from './acquire.ts';
import { hasCreateRevision, leaseOf, oldestKeyRequest, rangeOf } from './key-queue.ts';
import type { LocalCalls } from './local-calls.ts';

type Header = etcdserverpb.ResponseHeader | undefined;
type Flow = Pick<LocalStream, 'pause' | 'resume'>;

const { Txn } = services.KV.methods;
const { PUT, DELETE } = mvccpb.EventType;

/**
 * Starts a candidacy and waits until it wins. A client that is already a candidate with another value updates the value
 * and keeps its position.
 */
export async function campaign(
  deps: AcquireDeps,
  { name, lease: requestedLease, value }: v3electionpb.CampaignRequest,
): Promise<{ header: Header; leader: v3electionpb.LeaderKey }> {
  const lease = await leaseOf(deps.calls, requestedLease);
  const { key, createRevision: rev, firstHeader } = await acquire(deps, { name, lease, value });
  return { header: firstHeader, leader: v3electionpb.LeaderKey.create({ name, key, rev, lease }) };
}

/** Changes the value of the leader's key, while it is the leader. */
export async function proclaim(
  { calls }: AcquireDeps,
  { leader, value }: v3electionpb.ProclaimRequest,
): Promise<{ header: Header }> {
  const { key, rev, lease } = required(leader);
  const requestPut = etcdserverpb.PutRequest.create({ key, value, lease: await leaseOf(calls, lease) });
  const success = [etcdserverpb.RequestOp.create({ requestPut })];
  const { succeeded, header } = await calls.call(Txn, { compare: [hasCreateRevision(key, rev)], success });
  if (!succeeded) throw new CodedError('concurrency/not-leader', 'election: not leader');
  return { header };
}

/** Deletes the leader's key, unless the key belongs to a later candidacy. */
export async function resign(
  { calls }: AcquireDeps,
  { leader }: v3electionpb.ResignRequest,
): Promise<{ header: Header }> {
  const { key, rev } = required(leader);
  const requestDeleteRange = etcdserverpb.DeleteRangeRequest.create({ key });
  const success = [etcdserverpb.RequestOp.create({ requestDeleteRange })];
  const { header } = await calls.call(Txn, { compare: [hasCreateRevision(key, rev)], success });
  return { header };
}

export async function readLeader(
  { calls }: AcquireDeps,
  { name }: v3electionpb.LeaderRequest,
): Promise<{ header: Header; kv: mvccpb.KeyValue }> {
  const { header, kvs } = await calls.read(oldestKeyRequest(rangeOf(name)));
  const [kv] = kvs;
  if (kv === undefined) throw new CodedError('concurrency/no-leader', 'election: no leader');
  return { header, kv };
}

function required(leader: v3electionpb.LeaderKey | undefined): v3electionpb.LeaderKey {
  if (leader === undefined) throw new CodedError('concurrency/no-key', '"leader" field must be provided');
  return leader;
}

/** Receives each leader of an election. Returns false to pause, and calls `flow.resume` later. */
export type LeaderListener = (header: Header, kv: mvccpb.KeyValue, flow: Flow) => boolean;

/**
 * Reports the current leader, each new value of it, and each later leader. Resolves only when the member cancels one of
 * its watches after a compaction.
 * @param onAdmitted runs after each read that the caller was permitted to make
 * @throws concurrency/cancelled (as a rejection) when the caller cancels
 */
export async function observe(
  calls: LocalCalls,
  { name }: v3electionpb.LeaderRequest,
  cancellation: Cancellation,
  listener: LeaderListener,
  onAdmitted: () => void,
): Promise<void> {
  const range = rangeOf(name);
  const unpaused: Flow = { pause() {}, resume() {} };
  for (;;) {
    const response = await calls.read(oldestKeyRequest(range), cancellation);
    onAdmitted();
    const revision = response.header?.revision ?? 0;
    const [current] = response.kvs;
    const first =
      current === undefined ? await firstCandidate(calls, range, revision, cancellation) : { kv: current, revision };
    if (first === undefined) return;
    const header = response.header && { ...response.header, revision: first.revision };
    listener(header, first.kv, unpaused);
    const isDeleted = await watchLeader(calls, first.kv.key, first.revision + 1, cancellation, listener);
    if (!isDeleted) return;
  }
}

/** Waits for the first candidate. Returns undefined when the watch ends before. */
async function firstCandidate(
  calls: LocalCalls,
  range: ReturnType<typeof rangeOf>,
  startRevision: number,
  cancellation: Cancellation,
): Promise<{ readonly kv: mvccpb.KeyValue; readonly revision: number } | undefined> {
  let found: mvccpb.KeyValue | undefined;
  await calls.watch({ ...range, startRevision }, cancellation, ({ events, canceled }) => {
    found = events.find((event) => event.type === PUT)?.kv;
    return found === undefined && !canceled;
  });
  return found && { kv: found, revision: found.modRevision };
}

/** Reports each new value of a leader. Returns true when its key is deleted, and false when the watch ends before. */
async function watchLeader(
  calls: LocalCalls,
  key: Uint8Array,
  startRevision: number,
  cancellation: Cancellation,
  listener: LeaderListener,
): Promise<boolean> {
  let isDeleted = false;
  await calls.watch({ key, startRevision }, cancellation, ({ header, events, canceled }, watch) => {
    for (const { type, kv } of events) {
      isDeleted = type === DELETE;
      if (isDeleted || kv === undefined) break;
      if (!listener(header, kv, watch)) watch.pause();
    }
    return !isDeleted && !canceled;
  });
  return isDeleted;
}
