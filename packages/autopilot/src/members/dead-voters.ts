import { emptyBytes } from '@quorate/base';
import { ConfChangeKind } from '@quorate/state-machine';
import { formatDuration } from '@quorate/text-formats';
import type { ActionLog } from '../actions.ts';
import type { AutopilotOptions, PilotedMember } from '../contract.ts';
import type { SilenceReport } from '../protocol.ts';
import { objectToRemoval } from './decide-removal.ts';
import { SilentVoters, type SilentVotersDeps } from './silent-voters.ts';
import { missingVoters } from './working-majority.ts';

export interface DeadVotersDeps extends SilentVotersDeps {
  readonly member: SilentVotersDeps['member'] & Pick<PilotedMember, 'raft' | 'isWorking' | 'changeAsLeader'>;
  readonly log: ActionLog;
  /** Tells whether the voters have different keys, and no majority decides. */
  readonly isDisputed: () => boolean;
  readonly isStopped: () => boolean;
}

export interface DeadVotersOptions extends Pick<AutopilotOptions, 'electionMs'> {
  readonly deadAfterMs: number;
}

/** Removes, on the leader, a dead voter whose replacement votes (docs/spec/autopilot.md#dead-voters). */
export class DeadVoters {
  private readonly deps: DeadVotersDeps;
  private readonly options: DeadVotersOptions;
  private readonly silentVoters: SilentVoters;
  /** Since when this member itself does not reach a voter. A short absence causes no warning. */
  private lostMs = new Map<bigint, number>();
  /** The last removal that this member has proposed. It may still commit while the situation is the same. */
  private proposal: { readonly id: bigint; readonly situation: string } | undefined;

  constructor(deps: DeadVotersDeps, options: DeadVotersOptions) {
    this.deps = deps;
    this.options = options;
    this.silentVoters = new SilentVoters(deps, options);
  }

  report(): SilenceReport[] {
    return this.silentVoters.report();
  }

  /** Every member calls it regularly, because the leader needs the knowledge of all. */
  async check(): Promise<void> {
    const { clock, member, log } = this.deps;
    const { deadAfterMs } = this.options;
    const situation = this.situation;
    const witnesses = await this.silentVoters.update();
    const lost = member.cluster.voters.filter(({ id }) => witnesses.get(id)?.kind === 'silent');
    this.lostMs = new Map(lost.map(({ id }) => [id, this.lostMs.get(id) ?? clock.nowMs()]));
    // The read also applies the removals that a former leader has proposed.
    if (lost.length === 0 || !member.raft.isLeader || !(await member.catchUp())) return;
    if (situation !== this.situation || !member.raft.isLeader || this.deps.isStopped()) return;
    const silences = this.report().filter(({ id }) => this.lostMs.has(id));
    const view = { leaderId: member.memberId, members: member.cluster.members, witnesses, silences, deadAfterMs };
    // The voter that needs the largest cluster goes first, because no later moment allows its removal.
    for (const { id, silentMs, votersMin } of silences.toSorted((a, b) => b.votersMin - a.votersMin)) {
      const fields = { 'member-id': id, name: member.cluster.member(id)?.name };
      const objection = objectToRemoval(view, id) ?? this.findObstacle(id);
      if (objection === undefined) {
        const time = formatDuration(1_000 * Math.floor(silentMs / 1_000));
        const reason = `no member has reached it for ${time}, and a replacement votes`;
        log.record('remove-dead', reason, { ...fields, 'voters-min': votersMin });
        this.proposal = { id, situation };
        const change = { type: ConfChangeKind.removeNode, nodeId: id, context: emptyBytes };
        await member.changeAsLeader(change, member.raft.term);
        return;
      }
      if (clock.nowMs() - (this.lostMs.get(id) ?? Infinity) >= deadAfterMs)
        log.warn('keeps a voter that it does not reach', { reason: objection, ...fields });
    }
  }

  /** A decision holds only for one term and one set of voters. */
  private get situation(): string {
    const { raft, cluster } = this.deps.member;
    return `${raft.term} ${cluster.voters.map(({ id }) => id)}`;
  }

  private findObstacle(id: bigint): string | undefined {
    if (this.proposal?.situation === this.situation && this.proposal.id !== id)
      return 'the removal of another voter may still take effect';
    if (this.deps.isDisputed()) return 'the voters have different keys, and this voter may have the right ones';
    return missingVoters(this.deps.member, id);
  }
}
