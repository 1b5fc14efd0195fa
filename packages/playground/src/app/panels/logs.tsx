import { useComputed } from '@preact/signals';
import { useEffect, useMemo, useRef } from 'preact/hooks';
import { nameOf } from '../../explain/words.ts';
import { lastIndexOf, syncedIndexOf } from '../../model/queries.ts';
import type { LogView, NodeView } from '../../model/views.ts';
import { usePlayer } from '../context.ts';

/** The table shows this number of indexes, up to the highest one. */
const columnsMax = 40;
const columnsMin = 10;
const termColours = 6;

interface Row {
  readonly id: number;
  readonly log: LogView;
  readonly isDown: boolean;
  readonly stable: number;
  readonly synced: number;
  readonly committed: number;
  readonly applied: number;
}

function rowOf(node: NodeView): Row {
  const { id, raft, disk, applied } = node;
  const log = raft?.log ?? disk;
  const stable = raft?.stableIndex ?? lastIndexOf(log);
  return {
    id,
    log,
    applied,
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
}

function Cell({ kind, states, title, detail }: CellProps) {
  // Preact skips an element that it has drawn before, and most cells stay as they are.
  return useMemo(
    () => (
      <div class={`entry ${kind} ${states}`}>
        <span>{title} </span>
        <span>{detail} </span>
        <span class="hidden">{states}</span>
      </div>
    ),
    [kind, states, title, detail],
  );
}

function LogRow({ row, first, last }: { readonly row: Row; readonly first: number; readonly last: number }) {
  const { snapshotIndex, entries } = row.log;
  const snapshotColumns = snapshotIndex - first + 1;
  const shown = entries.filter(({ index }) => index >= first);
  const rest = last - Math.max(first - 1, lastIndexOf(row.log));
  return (
    <tr class={row.isDown ? 'down' : ''}>
      <th scope="row">
        <strong>{nameOf(row.id)}</strong>{' '}
        <span class="quiet">{row.isDown ? 'on disk' : `commit ${row.committed}`}</span>
      </th>
      {snapshotColumns > 0 && (
        <td colSpan={snapshotColumns}>
          <Cell kind="snapshot" states={statesAt(row, snapshotIndex)} title="snapshot" detail={`to ${snapshotIndex}`} />
        </td>
      )}
      {shown.map(({ index, term, label }) => (
        <td key={index}>
          <Cell
            kind={`term-${term % termColours}`}
            states={statesAt(row, index)}
            title={label}
            detail={`term ${term}`}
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

function Legend() {
  const kinds = {
    stable: 'stable',
    unstable: 'unstable',
    'unstable unsynced': 'a crash loses it',
    committed: 'committed',
    applied: 'applied',
  };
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

export function Logs() {
  const player = usePlayer();
  const scroller = useRef<HTMLElement>(null);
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
  const first = Math.max(1, last - columnsMax + 1);
  const indexes = Array.from({ length: last - first + 1 }, (_, i) => first + i);
  useEffect(() => {
    const area = scroller.current;
    const column = area?.querySelector<HTMLElement>(`thead th:nth-child(${highest - first + 2})`);
    if (area && column) area.scrollLeft = column.offsetLeft + column.offsetWidth - area.clientWidth;
  }, [highest, first]);
  return (
    <div class="card logs-card">
      <div class="toolbar">
        <h2 id="logs-title" class="grow">
          Logs
        </h2>
        <Legend />
      </div>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard scrolls it */}
      <section class="scrolls" aria-labelledby="logs-title" tabIndex={0} ref={scroller}>
        <table>
          <thead>
            <tr>
              <th scope="col">index</th>
              {indexes.map((index) => (
                <th key={index} scope="col">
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
      </section>
    </div>
  );
}
