import { etcdserverpb, mvccpb, services, v3electionpb } from '@quorate/api';
import { CodedError, equalBytes } from '@quorate/base';
import type { Cancellation, LocalStream } from '@quorate/transport';
import { enqueue, hasCreateRevision, leaseOf, oldestKeyRequest, rangeOf, waitForTurn } from './key-queue.ts';
import { cancelledError, type LocalCalls } from './local-calls.ts';

type Header = etcdserverpb.ResponseHeader | undefined;
type Flow = Pick<LocalStream, 'pause' | 'resume'>;

const { Txn } = services.KV.methods;
const { PUT, DELETE } = mvccpb.EventType;

/**
 * Starts a candidacy and waits until it wins. A client that is already a candidate with another value updates the value
 * and keeps its position.
 */
export async function campaign(
  calls: LocalCalls,
  { name, lease: requestedLease, value }: v3electionpb.CampaignRequest,
  cancellation: Cancellation,
): Promise<{ header: Header; leader: v3electionpb.LeaderKey }> {
  const lease = await leaseOf(calls, requestedLease);
  const { key, revision: rev, existing, header } = await enqueue(calls, name, lease, value, cancellation);
  const leader = v3electionpb.LeaderKey.create({ name, key, rev, lease });
  try {
    if (existing !== undefined && !equalBytes(existing.value, value)) await updateValue(calls, leader, lease, value);
    await waitForTurn(calls, rangeOf(name), rev, cancellation);
    return { header, leader };
  } catch (error) {
    await deleteLeaderKey(calls, leader).catch(() => {});
    throw error;
  }
}

/** Changes the value of the leader's key, while it is the leader. */
export async function proclaim(
  calls: LocalCalls,
  { leader, value }: v3electionpb.ProclaimRequest,
): Promise<{ header: Header }> {
  const leaderKey = required(leader);
  return { header: await updateValue(calls, leaderKey, await leaseOf(calls, leaderKey.lease), value) };
}

/** Deletes the leader's key, unless the key belongs to a later candidacy. */
export async function resign(calls: LocalCalls, { leader }: v3electionpb.ResignRequest): Promise<{ header: Header }> {
  return { header: await deleteLeaderKey(calls, required(leader)) };
}

export async function readLeader(
  calls: LocalCalls,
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

async function updateValue(
  calls: LocalCalls,
  { key, rev }: v3electionpb.LeaderKey,
  lease: bigint,
  value: Uint8Array,
): Promise<Header> {
  const requestPut = etcdserverpb.PutRequest.create({ key, value, lease });
  const success = [etcdserverpb.RequestOp.create({ requestPut })];
  const { succeeded, header } = await calls.call(Txn, { compare: [hasCreateRevision(key, rev)], success });
  if (!succeeded) throw new CodedError('concurrency/not-leader', 'election: not leader');
  return header;
}

async function deleteLeaderKey(calls: LocalCalls, { key, rev }: v3electionpb.LeaderKey): Promise<Header> {
  const requestDeleteRange = etcdserverpb.DeleteRangeRequest.create({ key });
  const success = [etcdserverpb.RequestOp.create({ requestDeleteRange })];
  const { header } = await calls.call(Txn, { compare: [hasCreateRevision(key, rev)], success });
  return header;
}

/** Receives each leader of an election. Returns false to pause, and calls `flow.resume` later. */
export type LeaderListener = (header: Header, kv: mvccpb.KeyValue, flow: Flow) => boolean;

/**
 * Reports the current leader, each new value of it, and each later leader. Resolves only when one of its watches ends
 * by itself.
 * @throws concurrency/cancelled (as a rejection) when the caller cancels
 */
export async function observe(
  calls: LocalCalls,
  { name }: v3electionpb.LeaderRequest,
  cancellation: Cancellation,
  listener: LeaderListener,
): Promise<void> {
  const range = rangeOf(name);
  const unpaused: Flow = { pause() {}, resume() {} };
  for (;;) {
    const response = await calls.read(oldestKeyRequest(range), cancellation);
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
  await ignoreWatchError(
    calls.watch({ ...range, startRevision }, cancellation, ({ events, canceled }) => {
      found = events.find((event) => event.type === PUT)?.kv;
      return found === undefined && !canceled;
    }),
    cancellation,
  );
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
  const watched = calls.watch({ key, startRevision }, cancellation, ({ header, events, canceled }, watch) => {
    for (const { type, kv } of events) {
      isDeleted = type === DELETE;
      if (isDeleted || kv === undefined) break;
      if (!listener(header, kv, watch)) watch.pause();
    }
    return !isDeleted && !canceled;
  });
  await ignoreWatchError(watched, cancellation);
  return isDeleted;
}

/** Treats a failed watch like one that has ended, unless the caller has cancelled. */
async function ignoreWatchError(watched: Promise<void>, cancellation: Cancellation): Promise<void> {
  try {
    await watched;
  } catch {
    if (cancellation.cancelled) throw cancelledError();
  }
}
