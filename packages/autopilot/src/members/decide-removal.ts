import type { MemberInfo } from '@quorate/api';
import { hasServed, memberIdText } from '@quorate/state-machine';
import type { SilenceReport } from '../protocol.ts';
import type { Witness } from './silent-voters.ts';

/** What a leader knows after it has asked all other members. */
export interface RemovalView {
  readonly leaderId: bigint;
  readonly members: readonly MemberInfo[];
  readonly witnesses: ReadonlyMap<bigint, Witness>;
  /** The leader's knowledge, which includes the reports of the witnesses. */
  readonly silences: readonly SilenceReport[];
  readonly deadAfterMs: number;
}

const nameOf = ({ id, name }: MemberInfo): string => name || memberIdText(id);

/** Returns why the leader must keep a voter that it does not reach, or undefined if that voter is dead and replaced. */
export function objectToRemoval(view: RemovalView, id: bigint): string | undefined {
  const { members, witnesses, silences } = view;
  const deathOf = (voterId: bigint) => silences.find((one) => one.id === voterId && one.silentMs >= view.deadAfterMs);
  const reportBy = (other: MemberInfo) => {
    const witness = witnesses.get(other.id);
    return witness?.kind === 'reports' ? witness.silences.find((one) => one.id === id) : undefined;
  };
  const death = deathOf(id);
  if (death === undefined) {
    const reacher = members.find((other) => reportBy(other)?.silentMs === 0);
    return reacher === undefined
      ? 'it has not been dead for the time in --remove-dead-voters-after'
      : `it is not dead, because ${nameOf(reacher)} reaches it`;
  }
  const remaining = members.filter((member) => !member.isLearner && member.id !== id);
  // A voter that an operator has added does not vote before it has started.
  if (remaining.filter(hasServed).length < death.votersMin)
    return `no replacement votes, and the cluster must keep ${death.votersMin} voters. Start a new member with --join, or run \`quorate ctl member remove ${memberIdText(id)}\``;
  for (const voter of remaining) {
    if (voter.id === view.leaderId || reportBy(voter) !== undefined || deathOf(voter.id) !== undefined) continue;
    return witnesses.get(voter.id)?.kind === 'silent'
      ? `${nameOf(voter)} does not respond, and may still reach it`
      : `${nameOf(voter)} cannot confirm the death, because it is starting or runs without --remove-dead-voters-after`;
  }
  return undefined;
}
