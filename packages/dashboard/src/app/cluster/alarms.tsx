import { type Alarm, type ClusterView, statusOf } from '@quorate/doctor';
import { useState } from 'preact/hooks';
import { ActionButton } from '../shell/action-button.tsx';
import { useDashboard } from '../shell/context.ts';
import type { DialogCallbacks } from '../shell/dialog.tsx';
import { impossible, type Question, type Subject } from '../write/question.ts';
import { WriteDialog } from '../write/write-dialog.tsx';
import { nameOf } from './member-actions.tsx';

/** The doctor explains the alarms. This tells how the buttons of the page do the same as its commands. */
const solutions: Readonly<Record<string, string>> = {
  NOSPACE:
    'Run “quorate ctl free-space”. It compacts the history, defragments the members and clears the alarm, as the buttons on this page do.',
  CORRUPT: 'Clear it only when all members have the same data.',
};

function ClearDialog({ alarm: { name, memberId }, ...callbacks }: DialogCallbacks & { readonly alarm: Alarm }) {
  const { gateway } = useDashboard();
  const memberID = String(memberId);
  const subject: Subject<boolean> = {
    async read(signal) {
      const { alarms = [] } = await gateway.call('maintenance/alarm', { action: 'GET' }, { signal });
      return alarms.some((one) => (one.memberID ?? '0') === memberID && String(one.alarm ?? 'NONE') === name);
    },
    identify: (isActive) => isActive,
    changeText: 'The alarm has come back.',
  };
  const ask = (isActive: boolean): Question =>
    isActive
      ? {
          action: 'Clear',
          content: <p>The cluster works as usual again. If the cause remains, the alarm comes back.</p>,
          write: (signal) =>
            gateway.call('maintenance/alarm', { action: 'DEACTIVATE', memberID, alarm: name }, { signal }),
          isApplied: async (signal) => !(await subject.read(signal)),
          notice: 'The alarm is cleared',
        }
      : impossible('Clear', 'This alarm has ended.');
  return <WriteDialog title={`Clear the alarm ${name}`} subject={subject} ask={ask} {...callbacks} />;
}

/** Lists the alarms, each with a button that clears it. */
export function Alarms({ view }: { readonly view: ClusterView }) {
  const { monitor } = useDashboard();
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
            <ActionButton needs="administrator" onClick={() => setChosen(alarm)}>
              Clear the alarm…
            </ActionButton>
          </div>
        );
      })}
      {chosen && <ClearDialog alarm={chosen} onClose={() => setChosen(undefined)} onDone={monitor.refresh} />}
    </>
  );
}
