import { messageTypeName } from '@quorate/raft';
import type { FunctionName } from '../model/functions.ts';
import { isBusy, isPlainHeartbeat, leaderOf, nodeOf, syncedIndexOf } from '../model/queries.ts';
import type { Frame, NodeView, ProgressView, RequestView } from '../model/views.ts';
import { membersOf } from '../model/words.ts';

export function factsOf(node: NodeView) {
  const { raft, disk } = node;
  const log = raft?.log ?? disk;
  return {
    role: raft?.role ?? 'down',
    term: raft?.term,
    vote: raft?.vote,
    leader: raft?.leader,
    members: raft && membersOf(raft.members),
    snapshot: log.snapshotIndex,
    /** The terms of the entries after the snapshot, for example `1 1 1 2`. */
    terms: log.entries.map(({ term }) => term).join(' '),
    stable: raft?.stableIndex,
    synced: syncedIndexOf(node),
    committed: raft?.committed,
    applied: node.applied,
    value: node.value,
    syncedVote: disk.vote,
    syncedCommit: disk.committed,
    syncedSnapshot: disk.snapshotIndex,
    /** The tasks of the last Ready that are still to do, for example `sync deliver`. */
    waiting: node.ready?.waiting.join(' '),
  };
}

/** A step of the simulation has no function. */
export interface StepClaim {
  readonly step: FunctionName | undefined;
  readonly on?: number;
  readonly says?: string;
}

/** A statement about one frame. */
export type Claim =
  | ({ readonly node: number | 'all' | 'some' } & Partial<ReturnType<typeof factsOf>>)
  | StepClaim
  | ({ readonly request: number } & Partial<Pick<RequestView, 'state' | 'outcome'>>)
  | ({ readonly follower: number } & Partial<Pick<ProgressView, 'match' | 'next' | 'flow'>>)
  | { readonly inFlight: string; readonly from?: number }
  /** Only heartbeats are in flight, and no Ready is in progress. */
  | { readonly idle: true };

const includes = (whole: object | undefined, part: object): boolean =>
  whole !== undefined && Object.entries(part).every(([name, value]) => Reflect.get(whole, name) === value);

export function holds(claim: Claim, frame: Frame): boolean {
  const { flights, requests } = frame.around;
  if ('node' in claim) {
    const { node: which, ...facts } = claim;
    const matches = (node: NodeView | undefined) => includes(node && factsOf(node), facts);
    if (typeof which === 'number') return matches(nodeOf(frame, which));
    return which === 'all' ? frame.nodes.every(matches) : frame.nodes.some(matches);
  }
  if ('step' in claim) {
    const { step, on = frame.node, says = '' } = claim;
    return frame.step.by === step && frame.node === on && frame.step.text.includes(says);
  }
  if ('request' in claim) {
    const { request: id, ...facts } = claim;
    return requests.some((request) => includes(request, { id, ...facts }));
  }
  if ('follower' in claim) {
    const { follower: id, ...facts } = claim;
    return leaderOf(frame)?.progress.some((progress) => includes(progress, { id, ...facts })) === true;
  }
  if ('idle' in claim) return flights.every(({ message }) => isPlainHeartbeat(message)) && !frame.nodes.some(isBusy);
  return flights.some(
    ({ message: { type, from } }) =>
      messageTypeName(type) === claim.inFlight && Number(from) === (claim.from ?? Number(from)),
  );
}
