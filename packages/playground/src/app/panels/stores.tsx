import { useComputed } from '@preact/signals';
import { useLayoutEffect, useMemo, useRef } from 'preact/hooks';
import { emptyWal } from '../../cluster/observed-wal.ts';
import { nodeOf, syncedIndexOf } from '../../model/queries.ts';
import {
  type Column,
  columnsOf,
  type Move,
  movesBetween,
  type Place,
  type Slot,
  type StoreCell,
  type StoreName,
  storesOf,
} from '../../model/stores.ts';
import type { NodeView } from '../../model/views.ts';
import { entriesFromTo, listOf, nameOf } from '../../model/words.ts';
import { useAddress, useMarked } from '../state/context.ts';
import { Card, Scroller } from './controls.tsx';
import { colourOf, Legend } from './logs.tsx';
import { useSelectedNode } from './node-details.tsx';

const moveMs = 600;

function describeLoss(node: NodeView): string {
  const { raft, disk } = node;
  if (raft === undefined) return 'A node that is not running has only its synced records.';
  const synced = Math.max(syncedIndexOf(node), raft.log.snapshotIndex);
  const lost = [
    raft.term !== disk.term && `term ${raft.term}`,
    raft.vote !== 0 && (raft.vote !== disk.vote || raft.term !== disk.term) && `its vote for ${nameOf(raft.vote)}`,
    raft.log.snapshotIndex > disk.snapshotIndex && `its copy of the snapshot to ${raft.log.snapshotIndex}`,
    synced < raft.lastIndex && `its copy of ${entriesFromTo(synced + 1, raft.lastIndex)}`,
  ].filter((part) => part !== false);
  const crash = `If ${nameOf(node.id)} crashes now,`;
  if (raft.committed === disk.committed) return `${crash} it loses ${listOf(lost) || 'nothing'}.`;
  const commit = `commit index goes back to ${disk.committed}`;
  return lost.length === 0 ? `${crash} its ${commit}.` : `${crash} it loses ${listOf(lost)}. Its ${commit}.`;
}

interface RowProps {
  readonly store: StoreName;
  readonly title: string;
  readonly offset: string;
  readonly slots: readonly Slot[];
  readonly columns: readonly Column[];
  /** A line is drawn before this position. */
  readonly boundary: number | undefined;
}

function Row({ store, title, offset, slots, columns, boundary }: RowProps) {
  const marked = useMarked();
  const positions = columns.map(({ index, number }) => (store === 'wal' ? number : index));
  const lineAt = (position: number | undefined) => {
    if (position === undefined) return '';
    if (position === boundary) return ' at-offset';
    return position + 1 === boundary && !positions.includes(boundary) ? ' before-offset' : '';
  };
  const lastState = slots.findLast(({ cell }) => cell?.kind === 'state')?.cell;
  const draw = (cell: StoreCell, position: number) => {
    const { kind, name, term, isReplaced } = cell;
    const isUnsynced = store === 'wal' && position >= (boundary ?? 0);
    const states = [isUnsynced && 'unsynced', isReplaced && 'replaced'].filter(Boolean).join(' ');
    const style = `${term === undefined ? kind : colourOf(term)}${store === 'unstable' ? ' unstable' : ''}`;
    // The WAL can have several records with one name, and the name means the newest record.
    const isNamed = store !== 'wal' || (kind === 'state' ? cell === lastState : !isReplaced);
    const names = [isNamed && name, isReplaced && 'replaced'].filter((one) => one !== false);
    return (
      <div class={`entry ${style} ${states}`} data-marked={marked(...names.map((one) => `${store}:${one}`))}>
        <span>{cell.title} </span>
        <span>{cell.detail} </span>
        <span class="hidden">{states}</span>
      </div>
    );
  };
  return (
    <div class="store" data-store={store}>
      <div class="row-header">
        <h3 data-marked={marked(store)}>
          <code>{title}</code> <span class="quiet">{offset}</span>
        </h3>
      </div>
      {positions.map((position, column) => {
        const slot = slots.find((other) => other.position === position);
        return (
          <div key={column} class={`slot${lineAt(position)}`} data-column={column} data-position={slot?.position}>
            {slot?.cell && draw(slot.cell, slot.position)}
          </div>
        );
      })}
    </div>
  );
}

/** Lets a copy of the cell fly from one row to the other. The rows would clip the cell itself. */
function animate(rows: HTMLElement, { from, to }: Move): void {
  const slotAt = ({ store, position }: Place) =>
    rows.querySelector(`[data-store="${store}"] [data-position="${position}"]`);
  const [source, target] = [slotAt(from), slotAt(to)];
  if (source === null || target === null) return;
  const origin = rows.getBoundingClientRect();
  const keyframes = [source, target].map((slot) => {
    const { x, y } = slot.getBoundingClientRect();
    return { translate: `${x - origin.x}px ${y - origin.y}px` };
  });
  const copy = rows.appendChild(target.cloneNode(true) as HTMLElement);
  copy.className = 'slot moving';
  copy.ariaHidden = 'true';
  copy.firstElementChild?.removeAttribute('data-marked');
  copy.animate(keyframes, { duration: moveMs, easing: 'ease-in-out' }).onfinish = () => copy.remove();
  target.firstElementChild?.animate({ opacity: [0.3, 0.3] }, moveMs);
}

function Rows({ id }: { readonly id: number }) {
  const address = useAddress();
  const { frame, index, run } = address.player;
  // Most steps change no row, and then the rows are not drawn again.
  const parts = useComputed(() => nodeOf(frame.value, id)?.raft?.parts).value;
  const wal = useComputed(() => nodeOf(frame.value, id)?.wal).value ?? emptyWal;
  const stores = useMemo(() => storesOf(parts, wal), [parts, wal]);
  const columns = useMemo(() => columnsOf(parts, wal), [parts, wal]);
  const rows = useRef<HTMLDivElement>(null);
  const shown = useRef({ stores, index: index.peek(), run: run.peek() });
  useLayoutEffect(() => {
    const before = shown.current;
    shown.current = { stores, index: index.peek(), run: run.peek() };
    const isForward = run.peek() === before.run && index.peek() > before.index;
    if (rows.current === null || address.prefersNoMotion || !isForward) return;
    for (const move of movesBetween(before.stores, stores)) animate(rows.current, move);
  }, [stores]);
  const offsetOf = (offset: number | undefined) => (offset === undefined ? 'not running' : `offset ${offset}`);
  return (
    <div class="stores" ref={rows}>
      <Scroller label="unstable, MemoryStorage and WAL" end={`[data-column="${columns.length - 1}"]`}>
        <Row
          store="unstable"
          title="unstable"
          offset={offsetOf(parts?.unstableOffset)}
          slots={stores.unstable}
          columns={columns}
          boundary={parts?.unstableOffset}
        />
        <Row
          store="storage"
          title="MemoryStorage"
          offset={offsetOf(parts?.storageOffset)}
          slots={stores.storage}
          columns={columns}
          boundary={parts && parts.storageOffset + 1}
        />
        <Row
          store="wal"
          title="WAL"
          offset={`synced to byte ${wal.syncedOffset}`}
          slots={stores.wal}
          columns={columns}
          boundary={wal.syncedNumber + 1}
        />
      </Scroller>
    </div>
  );
}

export function Stores() {
  const node = useSelectedNode();
  const marked = useMarked();
  return (
    <Card
      title={`Where ${nameOf(node.id)} keeps its entries`}
      name="stores"
      legend={<Legend kinds={{ state: 'hard state', unsynced: 'not synced' }} />}
    >
      <Rows key={node.id} id={node.id} />
      <p class="loss" data-marked={marked('loss')}>
        {describeLoss(node)}
      </p>
    </Card>
  );
}
