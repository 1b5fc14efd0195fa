import { useState } from 'preact/hooks';
import { useDashboard } from '../shell/context.ts';
import { ActionDialog } from '../shell/dialog.tsx';
import { formatId } from '../shell/format.ts';
import type { MemberState } from './cluster-state.ts';

interface Action {
  readonly label: string;
  readonly explanation: string;
  readonly isDangerous: boolean;
  readonly done: string;
  readonly run: () => Promise<unknown>;
}

interface MemberActionsProps {
  readonly state: MemberState;
  /** The endpoint that leads to the leader. */
  readonly leaderEndpoint: number | undefined;
  readonly onDone: () => void;
}

export const nameOf = ({ member }: MemberState): string => member.name || formatId(member.ID);

function useActions({ state, leaderEndpoint }: MemberActionsProps): readonly Action[] {
  const { gateway } = useDashboard();
  const { member, role, status, endpoint } = state;
  const actions: Action[] = [];
  if (role === 'Learner')
    actions.push({
      label: 'Promote',
      explanation: 'This makes the learner a voting member. It counts for the majority from then on.',
      isDangerous: false,
      done: 'The member is promoted',
      run: () => gateway.call('cluster/member/promote', { ID: member.ID }),
    });
  if (role === 'Follower' && state.condition !== 'unreachable')
    actions.push({
      label: 'Make leader',
      explanation: 'This moves the leadership to this member. Requests may wait for a moment.',
      isDangerous: false,
      done: 'The member is the leader',
      run: () => gateway.call('maintenance/transfer-leadership', { targetID: member.ID }, { endpoint: leaderEndpoint }),
    });
  if (status !== undefined)
    actions.push({
      label: 'Defragment',
      explanation:
        'This rewrites the database of this member and gives the free space back to the disk. The member answers no requests until it is done.',
      isDangerous: true,
      done: 'The database is defragmented',
      run: () => gateway.call('maintenance/defragment', {}, { endpoint }),
    });
  actions.push({
    label: 'Remove',
    explanation:
      'This removes the member from the cluster. It stops, and its data cannot be used again. The others need a majority of the remaining members.',
    isDangerous: true,
    done: 'The member is removed',
    run: () => gateway.call('cluster/member/remove', { ID: member.ID }),
  });
  return actions;
}

export function MemberActions(props: MemberActionsProps) {
  const { notices } = useDashboard();
  const [open, setOpen] = useState<string>();
  const actions = useActions(props);
  const action = actions.find(({ label }) => label === open);
  const name = nameOf(props.state);
  return (
    <div class="toolbar">
      {actions.map(({ label }) => (
        <button key={label} type="button" aria-label={`${label} ${name}`} onClick={() => setOpen(label)}>
          {label}…
        </button>
      ))}
      {action && (
        <ActionDialog
          title={`${action.label}: ${name}`}
          action={action.label}
          dangerous={action.isDangerous}
          confirmation={action.isDangerous ? name : undefined}
          onClose={() => setOpen(undefined)}
          onAction={async () => {
            await action.run();
            notices.show(action.done);
            props.onDone();
          }}
        >
          <p>{action.explanation}</p>
        </ActionDialog>
      )}
    </div>
  );
}
