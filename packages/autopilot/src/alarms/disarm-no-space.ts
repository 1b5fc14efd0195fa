import { errors } from '@quorate/api';
import type { PilotedMember } from '../contract.ts';

export interface DisarmingMember extends Pick<PilotedMember, 'memberId' | 'alarmedIds' | 'disarm'> {
  readonly cluster: Pick<PilotedMember['cluster'], 'members'>;
}

export interface DisarmPolicy {
  hasSpace(): boolean;
  /** Tells whether this member decides instead of another member of the cluster. */
  decidesFor?(id: bigint): boolean;
  onDisarm(id: bigint): void;
  onFailure(id: bigint, error: string): void;
}

/**
 * Disarms NOSPACE alarms while this member has space. A member decides about its own alarm, because no other member
 * knows its size and its quota. It also disarms the alarms of members that no longer exist, after a removal or a
 * restore.
 */
export async function disarmNoSpace(member: DisarmingMember, policy: DisarmPolicy): Promise<void> {
  for (const id of member.alarmedIds('NOSPACE')) {
    const isOfOther = id !== member.memberId && member.cluster.members.some((one) => one.id === id);
    if ((isOfOther && !policy.decidesFor?.(id)) || !policy.hasSpace()) continue;
    policy.onDisarm(id);
    const rejection = await member.disarm('NOSPACE', id);
    if (rejection !== undefined) policy.onFailure(id, errors[rejection].message);
  }
}
