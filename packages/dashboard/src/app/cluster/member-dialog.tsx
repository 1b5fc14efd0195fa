import { quorumOf } from '@quorate/base';
import type { ViewedMember } from '@quorate/doctor';
import { isOutcomeUnknown } from '../../gateway/errors.ts';
import type { Member } from '../../gateway/messages.ts';
import { type Examination, endpointOf } from '../monitor/examine-cluster.ts';
import { type Dashboard, useDashboard } from '../shell/context.ts';
import type { DialogCallbacks } from '../shell/dialog.tsx';
import { impossible, noSubject, type Question } from '../write/question.ts';
import { WriteDialog } from '../write/write-dialog.tsx';
import { type MemberAction, nameOf } from './member-actions.tsx';
import { memberList, workingVoters } from './member-list.ts';

interface Target extends Pick<Dashboard, 'gateway' | 'monitor'> {
  readonly member: ViewedMember;
  readonly examination: Examination;
  readonly ID: string;
}

function promotion({ gateway, ID }: Target, { isLearner }: Member): Question {
  if (!isLearner) return impossible('Promote', 'This member votes already.');
  return {
    action: 'Promote',
    content: <p>This makes the learner a voting member. It counts for the majority from then on.</p>,
    write: (signal) => gateway.call('cluster/member/promote', { ID }, { signal }),
    isApplied: async (signal) =>
      (await memberList(gateway).read(signal)).some((one) => one.ID === ID && !one.isLearner),
    notice: 'The member is promoted',
  };
}

function transfer({ gateway, examination, ID }: Target): Question {
  const readLeader = async (signal: AbortSignal) =>
    (await gateway.call('maintenance/status', {}, { signal })).leader ?? '0';
  return {
    action: 'Make leader',
    content: <p>This moves the leadership to this member. Requests may wait for a moment.</p>,
    async write(signal) {
      const leader = endpointOf(examination, BigInt(await readLeader(signal)));
      await gateway.call('maintenance/transfer-leadership', { targetID: ID }, { endpoint: leader?.endpoint, signal });
    },
    isApplied: async (signal) => (await readLeader(signal)) === ID,
    notice: 'The member is the leader',
  };
}

function defragmentation({ gateway, examination, member }: Target): Question {
  const own = endpointOf(examination, member.id);
  if (own === undefined) return impossible('Defragment', 'This member does not respond now.');
  return {
    action: 'Defragment',
    isDangerous: true,
    confirmation: nameOf(member),
    content: (
      <p>
        This rewrites the database of this member and gives the free space back to the disk. The member answers no
        requests until it is done.
      </p>
    ),
    write: (signal) => gateway.call('maintenance/defragment', {}, { endpoint: own.endpoint, signal }),
    notice: 'The database is defragmented',
  };
}

function removal({ gateway, monitor, examination, member, ID }: Target, members: readonly Member[]): Question {
  const others = members.filter((one) => one.ID !== ID);
  const { working, voters } = workingVoters(others, examination.view);
  if (voters === 0) return impossible('Remove', 'The cluster cannot lose its only voter.');
  const servesPage = examination.endpoints.length === 1 && endpointOf(examination, member.id) !== undefined;
  return {
    action: 'Remove',
    isDangerous: true,
    confirmation: nameOf(member),
    content: (
      <>
        <p>This removes the member from the cluster. It stops, and its data cannot be used again.</p>
        {working < quorumOf(voters) && (
          <p class="message warning">
            The cluster would lose its quorum: it would need {quorumOf(voters)} working voters, but have only {working}.
          </p>
        )}
        {servesPage && <p class="message warning">This page calls only this member, so the page stops working too.</p>}
      </>
    ),
    async write(signal) {
      // The member may stop before it responds.
      monitor.isRemovingOwnMember.value ||= servesPage;
      await gateway.call('cluster/member/remove', { ID }, { signal }).catch((error: unknown) => {
        if (servesPage && !isOutcomeUnknown(error)) monitor.isRemovingOwnMember.value = false;
        throw error;
      });
    },
    isApplied: async (signal) => (await memberList(gateway).read(signal)).every((one) => one.ID !== ID),
    notice: 'The member is removed',
  };
}

interface MemberDialogProps extends DialogCallbacks {
  readonly action: MemberAction;
  readonly member: ViewedMember;
  readonly examination: Examination;
}

export function MemberDialog({ action, member, examination, ...callbacks }: MemberDialogProps) {
  const { gateway, monitor } = useDashboard();
  const target = { gateway, monitor, member, examination, ID: String(member.id) };
  const props = { title: `${action}: ${nameOf(member)}`, ...callbacks };
  if (action === 'Defragment')
    return <WriteDialog {...props} isLocal subject={noSubject} ask={() => defragmentation(target)} />;
  const ask = (members: readonly Member[]): Question => {
    const listed = members.find(({ ID }) => ID === target.ID);
    if (listed === undefined) return impossible(action, 'This member does not belong to the cluster any more.');
    if (action === 'Remove') return removal(target, members);
    return action === 'Promote' ? promotion(target, listed) : transfer(target);
  };
  return <WriteDialog {...props} subject={memberList(gateway)} ask={ask} />;
}
