import { Facts } from '@quorate/dashboard/parts';
import { isLocalMessage, type Ready } from '@quorate/raft';
import { sortMessages } from '@quorate/replica/core';
import { roles } from '../../cluster/raft-viewer.ts';
import type { ReadyTask, ReadyView } from '../../model/views.ts';
import { counted, entriesOf, messagesOf, nameOf } from '../../model/words.ts';
import { useMarked } from '../state/context.ts';
import { Card } from './controls.tsx';
import { describeEntries } from './message-details.tsx';
import { describeHardState, useSelectedNode } from './node-details.tsx';

const taskNames: Readonly<Record<ReadyTask, string>> = {
  send: 'send',
  append: 'append to the WAL',
  apply: 'apply',
  sync: 'sync',
  deliver: 'deliver',
};

function fieldsOf({
  softState,
  hardState,
  snapshot,
  entries,
  committedEntries,
  readStates,
  messages,
  mustSync,
}: Ready) {
  const { atOnce, afterSync } = sortMessages(messages);
  return {
    softState:
      softState &&
      `${roles[softState.state]}, ${softState.leader === 0n ? 'no leader' : `leader ${nameOf(softState.leader)}`}`,
    hardState:
      hardState &&
      describeHardState({ term: hardState.term, vote: Number(hardState.vote), committed: hardState.commit }),
    snapshot: snapshot && `index ${snapshot.metadata.index}, term ${snapshot.metadata.term}`,
    entries: describeEntries(entries),
    committedEntries: committedEntries.length > 0 && entriesOf(committedEntries),
    readStates: readStates.map(({ index }) => `index ${index}`).join(', ') || undefined,
    'to send': messagesOf(atOnce) || undefined,
    'to deliver': messagesOf(afterSync.filter(({ type }) => !isLocalMessage(type))) || undefined,
    mustSync: String(mustSync),
  };
}

/** Explains a sync that `mustSync` does not ask for, or else counts the earlier Readys. */
function noteOf({ content, done, waiting, earlier }: ReadyView): string | undefined {
  if (!content.mustSync && [...done, ...waiting].includes('sync')) {
    return content.snapshot === undefined
      ? 'This Ready needs no sync of its own. The task "sync" is the sync of an earlier Ready.'
      : 'A snapshot needs a sync, even if mustSync is false.';
  }
  return earlier > 0 ? `${counted(earlier, 'earlier Ready is', 'earlier Readys are')} not done yet.` : undefined;
}

export function ReadyDetails() {
  const { id, ready } = useSelectedNode('readyNode');
  const marked = useMarked();
  const note = ready && noteOf(ready);
  return (
    <Card title={`${ready?.waiting.length === 0 ? 'Last Ready' : 'Ready'} of ${nameOf(id)}`} name="ready">
      {ready === undefined ? (
        <p class="quiet">A Ready is the work that raft hands to the replica. This node has none.</p>
      ) : (
        <>
          <ol class="tasks" data-marked={marked('ready')}>
            {ready.done.map((task) => (
              <li key={task} class="done">
                {taskNames[task]}
                <span class="hidden">, done</span>
              </li>
            ))}
            {ready.waiting.map((task) => (
              <li key={task}>{taskNames[task]}</li>
            ))}
          </ol>
          <Facts facts={fieldsOf(ready.content)} />
          {note !== undefined && <p class="note">{note}</p>}
        </>
      )}
    </Card>
  );
}
