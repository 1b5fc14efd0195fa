import type { RawNode } from '@quorate/raft';
import type { Candidacy } from './candidacy.ts';
import type { ReplicaOptions } from './contract.ts';
import type { ReplicaRole } from './replica-role.ts';

export interface ElectionTimerDeps {
  readonly node: RawNode;
  readonly role: Pick<ReplicaRole, 'leader' | 'term' | 'reachesQuorum'>;
  readonly candidacy: Pick<Candidacy, 'mayCampaign' | 'yieldsToOthers'>;
}

/** After repeated elections, the timer runs up to this number of times slower. */
const slowdownMax = 8;
/** A member waits for the syncs of the other members for at most this number of election timeouts. */
const syncElectionsMax = 10;

/**
 * Runs the election timer of a member that does not lead. An election needs a sync of the candidate and then one of
 * each voter. A timer that ran out earlier would begin the next election, and no member would ever win.
 */
export class ElectionTimer {
  private readonly deps: ElectionTimerDeps;
  private readonly options: Pick<ReplicaOptions, 'heartbeatMs' | 'electionMs'>;
  private term = 0;
  /** Counts the terms since this member last knew a leader. */
  private elections = 0;
  private intervals = 0;
  /** Another member whose disk is as slow as this one's has responded by this time. */
  private othersSyncedMs = Number.NEGATIVE_INFINITY;

  constructor(deps: ElectionTimerDeps, options: Pick<ReplicaOptions, 'heartbeatMs' | 'electionMs'>) {
    this.deps = deps;
    this.options = options;
  }

  synced(nowMs: number, tookMs: number): void {
    const { heartbeatMs, electionMs } = this.options;
    if (tookMs > heartbeatMs) this.othersSyncedMs = nowMs + Math.min(2 * tookMs, syncElectionsMax * electionMs);
  }

  /** This member leads. */
  reset(): void {
    this.term = this.deps.role.term;
    this.elections = 0;
  }

  /** @param syncMs the duration of the sync in flight so far, or 0 */
  tick(nowMs: number, syncMs: number): void {
    const { node, role, candidacy } = this.deps;
    if (role.leader !== 0n) this.reset();
    // An election without a quorum says nothing about disks, and the first one after a partition must not be late.
    else if (role.term !== this.term && this.term !== 0 && role.reachesQuorum()) this.elections++;
    this.term = role.term;
    const isWaiting = syncMs > this.options.heartbeatMs || (this.elections > 0 && nowMs < this.othersSyncedMs);
    if (isWaiting || !candidacy.mayCampaign() || candidacy.yieldsToOthers()) this.expireLease();
    else if (++this.intervals % Math.min(slowdownMax, 2 ** Math.max(0, this.elections - 1)) === 0) node.tick();
  }

  /** Lets the lease of a silent leader expire, so that this member can vote for another one. */
  private expireLease(): void {
    const { node, role } = this.deps;
    if (role.leader === 0n) return;
    node.tickQuiesced();
    const { electionElapsed, electionTimeout } = node.inspect();
    if (electionElapsed >= electionTimeout) node.forgetLeader();
  }
}
