import { quorumOf } from '@quorate/base';
import { memberIdText } from '@quorate/state-machine';
import type { PilotedMember } from '../contract.ts';

/**
 * Tells why the leader cannot commit a change, or returns undefined. A linearizable read does not show that, because a
 * voter whose disk hangs still confirms reads.
 * @param replacedId this voter no longer runs, even if its connection is still open
 */
export function missingVoters(
  member: Pick<PilotedMember, 'cluster' | 'isWorking'>,
  replacedId = 0n,
): string | undefined {
  const ids = member.cluster.voters.map(({ id }) => id);
  const missing = ids.filter((id) => id === replacedId || !member.isWorking(id));
  if (ids.length - missing.length >= quorumOf(ids.length)) return undefined;
  return `no majority of the voters works; these do not respond, store entries or vote: ${missing.map(memberIdText).join(', ')}`;
}
