import type { Message } from '@quorate/raft';
import type { ReplicaRole } from './replica-role.ts';
import { namesSender, type WorkingVoters } from './working-voters.ts';

export interface LeaderContactDeps {
  readonly role: Pick<ReplicaRole, 'leader' | 'isLeader' | 'reachesQuorum'>;
  readonly voters: Pick<WorkingVoters, 'nowMs' | 'hasHeardQuorumAfter'>;
}

/** A normal election ends within this number of election timeouts after the last message of the former leader. */
const electionsMax = 2;

/** Tells a lost leader from a normal election. It uses the time of {@link WorkingVoters}, which leaves out pauses. */
export class LeaderContact {
  private readonly deps: LeaderContactDeps;
  private readonly electionMs: number;
  /** When this member last had a message from its leader, or as the leader from a quorum. */
  private heardMs = Number.NEGATIVE_INFINITY;
  private knownMs = Number.NEGATIVE_INFINITY;

  constructor(deps: LeaderContactDeps, options: { readonly electionMs: number }) {
    this.deps = deps;
    this.electionMs = options.electionMs;
  }

  received(message: Message): void {
    const { role, voters } = this.deps;
    if (message.from === role.leader && namesSender(message)) this.heardMs = voters.nowMs;
  }

  /** Call it before the tick of the voters advances the time. */
  tick(): void {
    const { role, voters } = this.deps;
    if (role.leader !== 0n) this.knownMs = voters.nowMs;
    if (role.isLeader && voters.hasHeardQuorumAfter(this.heardMs)) this.heardMs = voters.nowMs;
  }

  /**
   * Tells whether this member knows no leader, and no normal election explains that: either it reaches no quorum, or
   * the elections fail.
   */
  get isLost(): boolean {
    const { role, voters } = this.deps;
    if (role.leader !== 0n) return false;
    const sinceMs = voters.nowMs - electionsMax * this.electionMs;
    if (this.knownMs <= sinceMs || !role.reachesQuorum()) return true;
    return this.heardMs <= sinceMs && !voters.hasHeardQuorumAfter(sinceMs);
  }

  /** The time since the last message of a leader. On a leader, a quorum's responses count instead. */
  get silenceMs(): number {
    return this.deps.voters.nowMs - this.heardMs;
  }
}
