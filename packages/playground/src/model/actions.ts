import { unreachable } from '@quorate/base';
import { isBusy, leaderOf, nodeOf } from './queries.ts';
import type { ElectionOptions, Frame } from './views.ts';

export const nodesMax = 7;

export interface Settings extends ElectionOptions {
  readonly seed: number;
  /** The number of nodes at the first start. */
  readonly nodes: number;
  /** Each append message has at most one entry, as if the entries were large. */
  readonly sendsSingly: boolean;
}

export const defaultSettings: Settings = { seed: 1, nodes: 3, preVote: true, checkQuorum: true, sendsSingly: false };

export const nodeActionKinds = [
  ...['write', 'read', 'read-local', 'crash', 'restart'],
  ...['stall', 'resume', 'timeout', 'transfer', 'compact'],
] as const;

export type NodeAction = { readonly kind: (typeof nodeActionKinds)[number]; readonly node: number };

export interface MemberChange {
  readonly kind: 'change';
  readonly voters: readonly number[];
  readonly learners: readonly number[];
  readonly removed: readonly number[];
  /** The cluster stays in the joint configuration until `leave-joint`. */
  readonly staysJoint: boolean;
}

/** What a user can do to a cluster. */
export type Action =
  | NodeAction
  | MemberChange
  /** A crash right after this number of steps, even if the event of the last one has more. */
  | { readonly kind: 'crash-after'; readonly node: number; readonly steps: number }
  | { readonly kind: 'drop' | 'delay'; readonly message: number }
  | { readonly kind: 'partition'; readonly cutOff: readonly number[] }
  | { readonly kind: 'add-node' | 'leave-joint' }
  | ({ readonly kind: 'options' } & ElectionOptions);

/** Returns why the action is not possible in this frame, as the end of a sentence. */
export function refusalOf(frame: Frame, action: Action): string | undefined {
  const { flights, removed } = frame.around;
  const leader = leaderOf(frame);
  switch (action.kind) {
    case 'drop':
    case 'delay':
      return flights.some(({ id }) => id === action.message) ? undefined : 'the message is no longer in flight';
    case 'partition':
      return action.cutOff.every((id) => nodeOf(frame, id)) ? undefined : 'there is no such node';
    case 'options':
      return undefined;
    case 'add-node':
      if (leader === undefined) return 'there is no leader';
      return frame.nodes.filter(({ id }) => !removed.includes(id)).length < nodesMax
        ? undefined
        : `the playground has room for ${nodesMax} nodes`;
    case 'leave-joint':
      if (leader === undefined) return 'there is no leader';
      return leader.members.outgoing.length > 0 ? undefined : 'the configuration is not joint';
    case 'change':
      return refusalOfChange(frame, action);
    case 'crash-after':
      return refusalAtNode(frame, { kind: 'crash', node: action.node });
    default:
      return refusalAtNode(frame, action);
  }
}

function refusalOfChange(frame: Frame, { voters, learners, removed }: MemberChange): string | undefined {
  const members = leaderOf(frame)?.members;
  if (members === undefined) return 'there is no leader';
  const changed = [...voters, ...learners, ...removed];
  if (changed.length === 0) return 'nothing would change';
  if (new Set(changed).size < changed.length) return 'a node can have only one role';
  if (changed.some((id) => !nodeOf(frame, id) || frame.around.removed.includes(id))) return 'there is no such node';
  if (members.outgoing.length > 0) return 'the cluster must leave the joint configuration first';
  const keepsVoter = voters.length > 0 || members.voters.some((id) => !changed.includes(id));
  return keepsVoter ? undefined : 'a cluster needs a voter';
}

function refusalAtNode(frame: Frame, { kind, node: id }: NodeAction): string | undefined {
  const node = nodeOf(frame, id);
  if (node === undefined) return 'there is no such node';
  const { raft } = node;
  if (kind === 'stall') return node.isDiskStalled ? 'the disk is stalled already' : undefined;
  if (kind === 'resume') return node.isDiskStalled ? undefined : 'the disk is not stalled';
  if (kind === 'restart') {
    if (raft !== undefined) return 'the node is running';
    return frame.around.removed.includes(id) ? 'the node is removed' : undefined;
  }
  if (raft === undefined) return 'the node is down';
  switch (kind) {
    case 'timeout':
      return raft.role === 'leader' ? 'a leader starts no election' : undefined;
    case 'transfer': {
      const leader = leaderOf(frame);
      if (leader === undefined) return 'there is no leader';
      if (leader.id === id) return 'the node is the leader';
      return leader.members.voters.includes(id) ? undefined : 'only a voter can lead';
    }
    case 'compact':
      if (node.applied <= raft.log.snapshotIndex) return 'the node has applied nothing since its last snapshot';
      return isBusy(node) ? 'the node is in the middle of a Ready' : undefined;
    case 'write':
    case 'read':
    case 'read-local':
    case 'crash':
      return undefined;
    default:
      return unreachable(kind);
  }
}
