import { quorumOf } from '@quorate/base';
import { type Message, MessageType, ProgressState, type RawNode } from '@quorate/raft';
import { Fitness } from './candidacy.ts';
import type { ReplicaRole } from './replica-role.ts';

export interface WorkingVotersDeps {
  readonly node: RawNode;
  readonly role: Pick<ReplicaRole, 'confState' | 'isLeader'>;
  /** Returns the time since which another member is connected, or undefined. */
  readonly activeSince: (id: bigint) => number | undefined;
}

/** What the messages of another member have shown. */
interface Peer {
  heardMs: number;
  fitness: number;
  /** When the member last asked for this member's term, unless it has sent another message since. */
  probedMs: number;
}

/**
 * A member that has lost its log asks for the terms of the others once in each election timeout. When it has recovered,
 * it sends nothing to another follower. So its question counts only for this number of election timeouts.
 */
const probeElections = 3;

const tellsFitness = ({ type, reject }: Message): boolean =>
  type === MessageType.MsgHeartbeat ||
  type === MessageType.MsgHeartbeatResp ||
  (type === MessageType.MsgAppResp && !reject);

/** A forwarded request has the id of its origin, and a transfer has the id of its target. */
export const namesSender = ({ type }: Message): boolean =>
  type !== MessageType.MsgProp && type !== MessageType.MsgReadIndex && type !== MessageType.MsgTransferLeader;

/** Every raft node answers a pre-vote for an empty log with its term, and changes nothing. */
export const isTermProbe = ({ type, index }: Message): boolean => type === MessageType.MsgPreVote && index === 0;

/** Adds a member's fitness to its messages. Raft reads `rejectHint` only in a rejection, so etcd ignores it here. */
export function withFitness(messages: readonly Message[], fitness: Fitness): readonly Message[] {
  if (fitness === Fitness.fit) return messages;
  return messages.map((message) => (tellsFitness(message) ? { ...message, rejectHint: fitness } : message));
}

/**
 * Knows which other voters work: a working voter responds, stores entries and may vote. All times are those of ticks,
 * and a tick adds at most two heartbeat intervals. So a pause of this member is no evidence against the others.
 */
export class WorkingVoters {
  /** The time for which this member has run. */
  nowMs = 0;
  private readonly deps: WorkingVotersDeps;
  private readonly id: bigint;
  private readonly electionMs: number;
  private readonly heartbeatMs: number;
  private readonly peers = new Map<bigint, Peer>();
  private readonly reportedUnfit = new Set<bigint>();
  /** On the leader, while entries wait for their commit: since when the last stored index of a voter is unchanged. */
  private readonly lagging = new Map<bigint, { readonly match: number; readonly sinceMs: number }>();
  /** The voters whose responses must not keep this member the leader. */
  private uncounted: readonly bigint[] = [];

  constructor(deps: WorkingVotersDeps, options: { readonly electionMs: number; readonly heartbeatMs: number }) {
    this.deps = deps;
    this.id = deps.node.basicStatus().id;
    this.electionMs = options.electionMs;
    this.heartbeatMs = options.heartbeatMs;
  }

  /** Sees each received message, and returns whether raft gets the message. */
  admits(message: Message): boolean {
    const { type, from } = message;
    if (!namesSender(message)) return true;
    const peer = this.peers.getOrInsertComputed(from, () => ({
      heardMs: Number.NEGATIVE_INFINITY,
      fitness: Fitness.fit,
      probedMs: 0,
    }));
    const isProbe = isTermProbe(message);
    peer.probedMs = isProbe ? this.nowMs : Number.NEGATIVE_INFINITY;
    if (!isProbe) peer.heardMs = this.nowMs;
    if (tellsFitness(message)) peer.fitness = message.rejectHint;
    return type !== MessageType.MsgHeartbeatResp || !this.uncounted.includes(from);
  }

  /** Only a leader and its followers report their fitness to each other, so the reports end with the leader. */
  leaderChanged(): void {
    const { voters, learners } = this.deps.role.confState;
    for (const [id, peer] of this.peers) {
      if (!voters.includes(id) && !learners.includes(id)) this.peers.delete(id);
      else peer.fitness = Fitness.fit;
    }
  }

  /** Tells whether a member has lost its log, and waits until all other members have told it their terms. */
  hasLostLog(id: bigint): boolean {
    return this.nowMs - (this.peers.get(id)?.probedMs ?? Number.NEGATIVE_INFINITY) < probeElections * this.electionMs;
  }

  fitnessOf(id: bigint): number {
    return this.hasLostLog(id) ? Fitness.unfit : (this.peers.get(id)?.fitness ?? Fitness.fit);
  }

  /** Returns since when another member is connected, or undefined if it does not work, as far as this member knows. */
  workingSince(id: bigint): number | undefined {
    const isUnfit = this.fitnessOf(id) === Fitness.unfit || (!this.deps.role.isLeader && this.reportedUnfit.has(id));
    return isUnfit ? undefined : this.deps.activeSince(id);
  }

  /** Followers exchange no Raft messages, so they learn of each other's fitness from the reports of their speed. */
  learnFitness(id: bigint, isUnfit: boolean): void {
    if (isUnfit) this.reportedUnfit.add(id);
    else this.reportedUnfit.delete(id);
  }

  hasHeardQuorumAfter(sinceMs: number): boolean {
    return this.isQuorum((id) => this.isHeardAfter(id, sinceMs));
  }

  /** @param elapsedMs the time since the previous tick */
  tick(elapsedMs: number): void {
    this.nowMs += Math.min(elapsedMs, 2 * this.heartbeatMs);
    this.uncounted = this.findUncounted();
  }

  /**
   * A member whose disk hangs still responds to heartbeats, so raft's check of the quorum would count it. That is
   * useful while no other leader could commit either, because reads continue. But if the voters that this leader does
   * not hear may complete another majority, this leader must step down, as a leader of etcd does.
   */
  private findUncounted(): readonly bigint[] {
    const stuck = this.findStuck();
    if (stuck.length === 0) return stuck;
    const sinceMs = this.nowMs - this.electionMs;
    const canCommit = this.isQuorum((id) => !stuck.includes(id) && this.isHeardAfter(id, sinceMs));
    const couldOthersCommit = this.isQuorum((id) => !stuck.includes(id) && id !== this.id);
    return !canCommit && couldOthersCommit ? stuck : [];
  }

  /**
   * Returns the voters that respond to this leader, but have stored none of the waiting entries for an election
   * timeout.
   */
  private findStuck(): bigint[] {
    const { node, role } = this.deps;
    const lastIndex = node.lastIndex();
    if (!role.isLeader || node.basicStatus().hardState.commit === lastIndex) {
      this.lagging.clear();
      return [];
    }
    const { progress } = node.status();
    const sinceMs = this.nowMs - this.electionMs;
    return role.confState.voters.filter((id) => {
      const { match = 0, state } = progress.get(id) ?? {};
      // A new leader would begin the transfer of a snapshot again.
      const isWaiting = id !== this.id && match < lastIndex && state !== ProgressState.Snapshot;
      const earlier = this.lagging.get(id);
      if (isWaiting && earlier?.match === match) return earlier.sinceMs <= sinceMs && this.isHeardAfter(id, sinceMs);
      if (isWaiting) this.lagging.set(id, { match, sinceMs: this.nowMs });
      else this.lagging.delete(id);
      return false;
    });
  }

  private isHeardAfter(id: bigint, sinceMs: number): boolean {
    return id === this.id || (this.peers.get(id)?.heardMs ?? sinceMs) > sinceMs;
  }

  private isQuorum(counts: (id: bigint) => boolean): boolean {
    const { voters } = this.deps.role.confState;
    return voters.filter(counts).length >= quorumOf(voters.length);
  }
}
