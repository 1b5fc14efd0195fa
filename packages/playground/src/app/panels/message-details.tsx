import { useComputed } from '@preact/signals';
import { Facts } from '@quorate/dashboard/parts';
import { type Entry, type Message, MessageType, messageTypeName } from '@quorate/raft';
import { delayMs } from '../../cluster/flights.ts';
import { entryViewOf } from '../../cluster/register.ts';
import { nameOf } from '../../model/words.ts';
import { usePlayer } from '../state/context.ts';
import { ActionButton, Card } from './controls.tsx';

const entriesShownMax = 6;

/** Returns for example `5 (term 2, x=1)`. */
export function describeEntries(entries: readonly Entry[]): string | undefined {
  const texts = entries
    .slice(0, entriesShownMax)
    .map(entryViewOf)
    .map(({ index, term, label }) => (index === 0 ? label : `${index} (term ${term}, ${label})`));
  if (entries.length > entriesShownMax) texts.push(`and ${entries.length - entriesShownMax} more`);
  return texts.join(', ') || undefined;
}

/** Omits the fields that are zero, as the protocol does. */
function fieldsOf(message: Message) {
  const { type, term, logTerm, index, commit, reject, rejectHint, entries, snapshot, context } = message;
  const isRead = type === MessageType.MsgReadIndex || type === MessageType.MsgReadIndexResp;
  return {
    term: term || undefined,
    index: index || undefined,
    logTerm: logTerm || undefined,
    commit: commit || undefined,
    reject: reject && 'true',
    rejectHint: rejectHint || undefined,
    entries: isRead ? `the id of the read, ${((entries[0] as Entry).data).toHex()}` : describeEntries(entries),
    snapshot: snapshot && `index ${snapshot.metadata.index}, term ${snapshot.metadata.term}`,
    context: context.toHex() || undefined,
  };
}

const titleOf = ({ type, from, to }: Message) => `${messageTypeName(type)} from ${nameOf(from)} to ${nameOf(to)}`;

export function MessageDetails() {
  const player = usePlayer();
  const flights = useComputed(() => player.frame.value.around.flights).value;
  const flight = flights.find(({ id }) => id === player.message.value);
  const select = (value: string) => {
    player.message.value = value === '' ? undefined : Number(value);
  };
  return (
    <Card title="Message" name="message">
      <div class="toolbar">
        <select
          class="grow"
          aria-label="Message in flight"
          value={flight?.id ?? ''}
          onFocus={() => player.pause()}
          onChange={(event) => select(event.currentTarget.value)}
        >
          <option value="">
            {flights.length === 0 ? 'None in flight' : `Select one of ${flights.length} in flight`}
          </option>
          {flights.map(({ id, message }) => (
            <option key={id} value={id}>
              {titleOf(message)}
            </option>
          ))}
        </select>
        <ActionButton action={{ kind: 'drop', message: flight?.id ?? 0 }}>Drop</ActionButton>
        <ActionButton action={{ kind: 'delay', message: flight?.id ?? 0 }}>Delay {delayMs} ms</ActionButton>
      </div>
      {flight !== undefined && <Facts facts={fieldsOf(flight.message)} />}
    </Card>
  );
}
