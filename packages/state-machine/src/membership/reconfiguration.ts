import type { MemberInfo } from '@quorate/api';
import { quorumOf } from '@quorate/base';
import { isStarted } from './member.ts';

/*
 * These are the checks of `strict-reconfig-check` before a configuration change is proposed: enough members must have
 * been started, and enough of them must be connected. The caller counts the members that have been connected for 5 s.
 */

function startedVoters(voters: readonly MemberInfo[]): number {
  return voters.filter(isStarted).length;
}

function votersOf(members: readonly MemberInfo[]): MemberInfo[] {
  return members.filter((member) => !member.isLearner);
}

/** Returns whether the started voters would still be a quorum after one more voter is added. */
export function isReadyToAddVoter(members: readonly MemberInfo[]): boolean {
  const voters = votersOf(members);
  const started = startedVoters(voters);
  // A single started member accepts a second one. Otherwise a cluster of one member could never grow.
  if (started === 1 && voters.length === 1) return true;
  return started >= quorumOf(voters.length + 1);
}

/** Returns the same for a learner that becomes a voter. The learner counts as started. */
export function isReadyToPromote(members: readonly MemberInfo[]): boolean {
  const voters = votersOf(members);
  return startedVoters(voters) + 1 >= quorumOf(voters.length + 1);
}

/**
 * Returns whether the remaining voters that are started are a quorum. The last voter cannot be removed, and a learner
 * always can.
 */
export function isReadyToRemove(members: readonly MemberInfo[], id: bigint): boolean {
  if (members.some((member) => member.id === id && member.isLearner)) return true;
  const remaining = votersOf(members).filter((member) => member.id !== id);
  return startedVoters(remaining) >= quorumOf(remaining.length);
}

/**
 * Returns whether the cluster is healthy enough to add a member.
 * @param connectedVoters the number of voters that have been connected for 5 s, including this member
 */
export function isHealthyForAdd(members: readonly MemberInfo[], connectedVoters: number): boolean {
  const voters = votersOf(members).length;
  return voters === 1 || connectedVoters >= quorumOf(voters + 1);
}

/**
 * Returns whether the cluster is healthy enough to remove a member that is connected.
 * @param connectedVoters the number of voters that have been connected for 5 s, including this member
 */
export function isHealthyForRemove(members: readonly MemberInfo[], connectedVoters: number): boolean {
  return connectedVoters - 1 >= quorumOf(votersOf(members).length - 1);
}
