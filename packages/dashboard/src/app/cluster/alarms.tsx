import { type Alarm, type ClusterView, statusOf } from '@quorate/doctor';
import { useState } from 'preact/hooks';
import { ActionButton } from '../shell/action-button.tsx';
import { useDashboard } from '../shell/context.ts';
import { ActionDialog } from '../shell/dialog.tsx';
import { nameOf } from './member-actions.tsx';

/** The doctor explains the alarms. This tells how the buttons of the page do the same as its commands. */
const solutions: Readonly<Record<string, string>> = {
  NOSPACE:
    'Run “quorate ctl free-space”. It compacts the history, defragments the members and clears the alarm, as the buttons on this page do.',
  CORRUPT: 'Clear it only when all members have the same data.',
};

/** Lists the alarms, each with a button that clears it. */
export function Alarms({ view }: { readonly view: ClusterView }) {
  const { gateway, monitor } = useDashboard();
  const [chosen, setChosen] = useState<Alarm>();
  // The member with the newest log comes first, and knows which alarms have ended.
  const alarms = view.responders.map(({ now }) => statusOf(now)).find(Boolean)?.alarms ?? [];
  return (
    <>
      {alarms.map((alarm) => {
        const member = view.memberOf(alarm.memberId);
        return (
          <div key={`${alarm.memberId} ${alarm.name}`} class="message error" role="alert">
            <p>
              <strong>
                Alarm {alarm.name} of {member === undefined ? 'a former member' : nameOf(member)}.
              </strong>{' '}
              {solutions[alarm.name]}
            </p>
            <ActionButton onClick={() => setChosen(alarm)}>Clear the alarm…</ActionButton>
          </div>
        );
      })}
      {chosen && (
        <ActionDialog
          title={`Clear the alarm ${chosen.name}`}
          action="Clear"
          onClose={() => setChosen(undefined)}
          onAction={async () => {
            const [memberID, alarm] = [String(chosen.memberId), chosen.name];
            await gateway.call('maintenance/alarm', { action: 'DEACTIVATE', memberID, alarm });
          }}
          notice="The alarm is cleared"
          onDone={monitor.refresh}
        >
          <p>The cluster works as usual again. If the cause remains, the alarm comes back.</p>
        </ActionDialog>
      )}
    </>
  );
}
