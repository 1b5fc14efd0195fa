import { useComputed } from '@preact/signals';
import { useMemo } from 'preact/hooks';
import { lastIndexOf, syncedIndexOf } from '../../model/queries.ts';
import { cellsMax, type LogView, type NodeView } from '../../model/views.ts';
import { nameOf } from '../../model/words.ts';
import { useMarked, usePlayer } from '../state/context.ts';
import { Scroller } from './controls.tsx';
import { VoterTags } from './voters.tsx';

const columnsMin = 8;
const termColours = 6;

export const colourOf = (term: number): string => `term-${term % termColours}`;

interface Row {
  readonly id: number;
  readonly log: LogView;
  readonly isDown: boolean;
  readonly stable: number;
  readonly synced: number;
  readonly committed: number;
  readonly applied: number;
  readonly value: number;
}

function rowOf(node: NodeView): Row {
  const { id, raft, disk, applied, value } = node;
  const log = raft?.log ?? disk;
  const stable = raft?.stableIndex ?? lastIndexOf(log);
  return {
    id,
    log,
    applied,
    value,
    stable,
    isDown: raft === undefined,
    synced: syncedIndexOf(node),
    committed: (raft ?? disk).committed,
  };
}

function statesAt({ stable, synced, committed, applied }: Row, index: number): string {
  const progress = index <= applied ? ['applied'] : index <= committed ? ['committed'] : [];
  return [index <= stable ? 'stable' : 'unstable', ...(index <= synced ? [] : ['unsynced']), ...progress].join(' ');
}

interface CellProps {
  readonly kind: string;
  readonly states: string;
  readonly title: string;
  readonly detail: string;
  readonly marked: string | undefined;
}

function Cell({ kind, states, title, detail, marked }: CellProps) {
  // Preact skips an element that it has drawn before, and most cells stay as they are.
  return useMemo(
    () => (
      <div class={`entry ${kind} ${states}`} data-marked={marked}>
        <span>{title} </span>
        <span>{detail} </span>
        <span class="hidden">{states}</span>
      </div>
    ),
    [kind, states, title, detail, marked],
  );
}

function LogRow({ row, first, last }: { readonly row: Row; readonly first: number; readonly last: number }) {
  const marked = useMarked();
  const name = nameOf(row.id);
  const isNew = lastIndexOf(row.log) === 0;
  const stopped = isNew ? 'not running' : 'log on disk';
  const { snapshotIndex, entries } = row.log;
  const snapshotColumns = snapshotIndex - first + 1;
  const shown = entries.filter(({ index }) => index >= first);
  const rest = last - Math.max(first - 1, lastIndexOf(row.log));
  return (
    <tr class={row.isDown && !isNew ? 'down' : ''}>
      <th scope="row">
        <strong>{name}</strong> <VoterTags id={row.id} />{' '}
        <span class="quiet" data-marked={marked(`${name}:state`)}>
          {row.isDown ? stopped : `commit ${row.committed}, x=${row.value}`}
        </span>
      </th>
      {snapshotColumns > 0 && (
        <td colSpan={snapshotColumns}>
          <Cell
            kind="snapshot"
            states={statesAt(row, snapshotIndex)}
            title="snapshot"
            detail={`to ${snapshotIndex}`}
            marked={marked(`${name}:snapshot`)}
          />
        </td>
      )}
      {shown.map(({ index, term, label }) => (
        <td key={index}>
          <Cell
            kind={colourOf(term)}
            states={statesAt(row, index)}
            title={label}
            detail={`term ${term}`}
            marked={marked(`${name}:${index}`, `entry:${index}`)}
          />
        </td>
      ))}
      {rest > 0 && (
        <td colSpan={rest} class="quiet">
          {lastIndexOf(row.log) < first - 1 ? `ends at ${lastIndexOf(row.log)}` : ''}
        </td>
      )}
    </tr>
  );
}

const logKinds = {
  unstable: 'unstable',
  'unstable unsynced': 'a crash loses it',
  committed: 'committed',
  applied: 'applied',
};

/** `kinds` has the classes of a cell, and their meaning. */
export function Legend({ kinds }: { readonly kinds: Readonly<Record<string, string>> }) {
  return (
    <ul class="legend" aria-hidden="true">
      {Object.entries(kinds).map(([states, meaning]) => (
        <li key={states}>
          <span class={`entry term-2 ${states}`} />
          {meaning}
        </li>
      ))}
    </ul>
  );
}

/** The legend uses the word `unstable` only beside the panel that shows that store. */
export function Logs({ showsStores }: { readonly showsStores: boolean }) {
  const player = usePlayer();
  // Most steps change no log, and then the table is not drawn again.
  void useComputed(() =>
    player.frame.value.nodes
      .map(rowOf)
      .map(({ log, ...row }) => `${Object.values(row)} ${log.snapshotIndex} ${JSON.stringify(log.entries.at(-1))}`)
      .join(),
  ).value;
  void player.run.value;
  const rows = player.frame.peek().nodes.map(rowOf);
  const highest = Math.max(...rows.map(({ log }) => lastIndexOf(log)));
  const last = Math.max(columnsMin, highest);
  const first = Math.max(1, last - cellsMax + 1);
  const indexes = Array.from({ length: last - first + 1 }, (_, i) => first + i);
  return (
    <div class="card logs-card">
      <div class="toolbar">
        <h2 class="grow">Logs</h2>
        <Legend kinds={showsStores ? logKinds : { ...logKinds, unstable: 'just synced' }} />
      </div>
      <Scroller label="Logs" end={`[data-index="${Math.max(1, highest)}"]`}>
        <table>
          <thead>
            <tr>
              <th scope="col">index</th>
              {indexes.map((index) => (
                <th key={index} scope="col" data-index={index}>
                  {index}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.map((row) => (
              <LogRow key={row.id} row={row} first={first} last={last} />
            ))}
          </tbody>
        </table>
      </Scroller>
    </div>
  );
}
