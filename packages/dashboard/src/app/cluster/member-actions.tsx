import type { ViewedMember } from '@quorate/doctor';
import { DashboardLink } from '../monitor/dashboard-link.tsx';
import { type Examination, endpointOf } from '../monitor/examine-cluster.ts';
import { ActionButton } from '../shell/action-button.tsx';

export type MemberAction = 'Promote' | 'Make leader' | 'Defragment' | 'Remove';

interface MemberActionsProps {
  readonly member: ViewedMember;
  readonly examination: Examination;
  readonly isFollower: boolean;
  /** It is undefined if the page does not know the leader. */
  readonly leader: ViewedMember | undefined;
  readonly onOpen: (action: MemberAction) => void;
}

export const nameOf = ({ name, id }: ViewedMember): string => name || id.toString(16);

/** Offers the actions for a member. Some must be sent to a certain member, to which the page may have no endpoint. */
export function MemberActions({ member, examination, isFollower, leader, onOpen }: MemberActionsProps) {
  const callsLeader = leader !== undefined && endpointOf(examination, leader.id) !== undefined;
  const button = (action: MemberAction) => (
    <ActionButton
      needs="administrator"
      isLocal={action === 'Defragment'}
      aria-label={`${action} ${nameOf(member)}`}
      onClick={() => onOpen(action)}
    >
      {action}…
    </ActionButton>
  );
  return (
    <div class="toolbar">
      {member.isLearner && button('Promote')}
      {isFollower && callsLeader && button('Make leader')}
      {endpointOf(examination, member.id) !== undefined && button('Defragment')}
      {button('Remove')}
      {isFollower && !callsLeader && leader !== undefined && (
        <DashboardLink member={leader}>Make leader on the dashboard of {nameOf(leader)}</DashboardLink>
      )}
    </div>
  );
}
