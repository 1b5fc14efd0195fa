import type { ViewedMember } from '@quorate/doctor';
import { useState } from 'preact/hooks';
import { type Examination, endpointOf } from '../monitor/examine-cluster.ts';
import { ActionButton } from '../shell/action-button.tsx';
import { useDashboard } from '../shell/context.ts';
import { ActionDialog } from '../shell/dialog.tsx';

interface Action {
  readonly label: string;
  readonly explanation: string;
  readonly isDangerous: boolean;
  /** The member can do it without a quorum. */
  readonly isLocal?: boolean;
  readonly done: string;
  readonly run: () => Promise<unknown>;
}

interface MemberActionsProps {
  readonly member: ViewedMember;
  readonly examination: Examination;
  readonly isFollower: boolean;
}

export const nameOf = ({ name, id }: ViewedMember): string => name || id.toString(16);

/** Returns the actions for a member. Some must be sent to a certain member, to which the page may have no endpoint. */
function useActions({ member, examination, isFollower }: MemberActionsProps): readonly Action[] {
  const { gateway } = useDashboard();
  const ID = String(member.id);
  const own = endpointOf(examination, member.id);
  const leader = endpointOf(examination, examination.view.leader?.now.id ?? 0n);
  const actions: Action[] = [];
  if (member.isLearner)
    actions.push({
      label: 'Promote',
      explanation: 'This makes the learner a voting member. It counts for the majority from then on.',
      isDangerous: false,
      done: 'The member is promoted',
      run: () => gateway.call('cluster/member/promote', { ID }),
    });
  if (isFollower && leader !== undefined)
    actions.push({
      label: 'Make leader',
      explanation: 'This moves the leadership to this member. Requests may wait for a moment.',
      isDangerous: false,
      done: 'The member is the leader',
      run: () => gateway.call('maintenance/transfer-leadership', { targetID: ID }, { endpoint: leader.endpoint }),
    });
  if (own !== undefined)
    actions.push({
      label: 'Defragment',
      explanation:
        'This rewrites the database of this member and gives the free space back to the disk. The member answers no requests until it is done.',
      isDangerous: true,
      isLocal: true,
      done: 'The database is defragmented',
      run: () => gateway.call('maintenance/defragment', {}, { endpoint: own.endpoint }),
    });
  actions.push({
    label: 'Remove',
    explanation:
      'This removes the member from the cluster. It stops, and its data cannot be used again. The others need a majority of the remaining members.',
    isDangerous: true,
    done: 'The member is removed',
    run: () => gateway.call('cluster/member/remove', { ID }),
  });
  return actions;
}

export function MemberActions(props: MemberActionsProps) {
  const { monitor } = useDashboard();
  const [open, setOpen] = useState<string>();
  const actions = useActions(props);
  const action = actions.find(({ label }) => label === open);
  const name = nameOf(props.member);
  return (
    <div class="toolbar">
      {actions.map(({ label, isLocal = false }) => (
        <ActionButton key={label} isLocal={isLocal} aria-label={`${label} ${name}`} onClick={() => setOpen(label)}>
          {label}…
        </ActionButton>
      ))}
      {action && (
        <ActionDialog
          title={`${action.label}: ${name}`}
          action={action.label}
          isLocal={action.isLocal ?? false}
          dangerous={action.isDangerous}
          confirmation={action.isDangerous ? name : undefined}
          onClose={() => setOpen(undefined)}
          onAction={action.run}
          notice={action.done}
          onDone={monitor.refresh}
        >
          <p>{action.explanation}</p>
        </ActionDialog>
      )}
    </div>
  );
}
