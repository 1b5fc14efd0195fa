// The three places in which a node keeps entries, as rows of cells.

import { cellsMax, type EntryView, type LogPartsView, type RecordView, type WalView } from './views.ts';
import { nameOf } from './words.ts';

export type StoreName = 'unstable' | 'storage' | 'wal';

export interface StoreCell {
  readonly kind: RecordView['kind'];
  /** The index of an entry, and otherwise the kind. */
  readonly name: string;
  /** The term of an entry. */
  readonly term?: number;
  readonly title: string;
  readonly detail: string;
  /** A newer entry or snapshot has taken the place of this entry. */
  readonly isReplaced: boolean;
}

/** A position in a row: an index of the log, or the number of a record. */
export interface Slot {
  readonly position: number;
  readonly cell: StoreCell | undefined;
}

export type Stores = Readonly<Record<StoreName, readonly Slot[]>>;

const entryCell = ({ index, term, label }: EntryView, isReplaced = false): StoreCell => ({
  kind: 'entry',
  name: String(index),
  term,
  title: String(index),
  detail: label,
  isReplaced,
});

const snapshotCell = (index: number): StoreCell => ({
  kind: 'snapshot',
  name: 'snapshot',
  title: 'snap',
  detail: `to ${index}`,
  isReplaced: false,
});

/** Both rows have the same positions, so that an index has one column. */
function memorySlotsOf(parts: LogPartsView): Pick<Stores, 'unstable' | 'storage'> {
  const { unstableOffset, unstableSnapshot, unstableEntries, storageOffset, storageEntries } = parts;
  const isReplaced = ({ index, term }: EntryView) =>
    unstableSnapshot !== undefined ||
    (index >= unstableOffset && !unstableEntries.some((entry) => entry.index === index && entry.term === term));
  const unstable = new Map(unstableEntries.map((entry) => [entry.index, entryCell(entry)]));
  const storage = new Map(storageEntries.map((entry) => [entry.index, entryCell(entry, isReplaced(entry))]));
  if (unstableSnapshot !== undefined) unstable.set(unstableSnapshot, snapshotCell(unstableSnapshot));
  if (storageOffset > 0) storage.set(storageOffset, snapshotCell(storageOffset));
  const last = Math.max(unstableOffset, ...unstable.keys(), ...storage.keys());
  const count = Math.min(last, cellsMax);
  const slotsOf = (cells: ReadonlyMap<number, StoreCell>) =>
    Array.from({ length: count }, (_, i) => last - count + 1 + i).map((position) => ({
      position,
      cell: cells.get(position),
    }));
  return { unstable: slotsOf(unstable), storage: slotsOf(storage) };
}

function recordCell(record: RecordView, later: readonly RecordView[]): StoreCell {
  if (record.kind === 'snapshot') return snapshotCell(record.index);
  if (record.kind === 'entry')
    return entryCell(
      record,
      later.some((other) => other.kind === 'entry' && other.index <= record.index),
    );
  const { term, vote, committed } = record;
  return {
    kind: 'state',
    name: 'state',
    title: `term ${term}`,
    detail: `${vote === 0 ? 'no vote' : `vote ${nameOf(vote)}`}\ncommit ${committed}`,
    isReplaced: false,
  };
}

/** A node that is down has only its WAL. */
export function storesOf(parts: LogPartsView | undefined, { records }: WalView): Stores {
  const wal = records.map((record, i) => ({ position: record.number, cell: recordCell(record, records.slice(i + 1)) }));
  return { unstable: [], storage: [], ...(parts && memorySlotsOf(parts)), wal };
}

/** The positions that the rows have in one column. A row without a position has a gap there. */
export interface Column {
  /** The position in `unstable` and in the storage. */
  readonly index?: number;
  /** The position in the WAL. */
  readonly number?: number;
}

/** Returns the record that holds each index now. Both the indexes and the numbers of the result ascend. */
function currentRecordsOf(records: readonly RecordView[]): Required<Column>[] {
  let current: Required<Column>[] = [];
  for (const record of records) {
    if (record.kind === 'state') continue;
    const { index, number } = record;
    if (record.kind === 'entry') current = current.filter((earlier) => earlier.index < index);
    if (index > (current.at(-1)?.index ?? 0)) current.push({ index, number });
  }
  return current;
}

/**
 * Puts each index above its record. The WAL keeps the order of its file, so its other records get their own columns.
 */
export function columnsOf(parts: LogPartsView | undefined, wal: WalView): Column[] {
  const { unstable, storage } = storesOf(parts, wal);
  const indexes = unstable
    .filter(({ position, cell }, i) => cell || storage[i]?.cell || position === parts?.unstableOffset)
    .map(({ position }) => position);
  const numbers = wal.records.map(({ number }) => number);
  const columns: Column[] = [];
  let previous = { index: 0, number: 0 };
  const addColumnsBefore = (next: Required<Column>) => {
    for (const number of numbers) if (number > previous.number && number < next.number) columns.push({ number });
    for (const index of indexes) if (index > previous.index && index < next.index) columns.push({ index });
    previous = next;
  };
  for (const record of currentRecordsOf(wal.records)) {
    addColumnsBefore(record);
    columns.push(record);
  }
  addColumnsBefore({ index: Infinity, number: Infinity });
  return columns;
}

export interface Place {
  readonly store: StoreName;
  readonly position: number;
}

export interface Move {
  readonly from: Place;
  readonly to: Place;
}

/** Returns the ways that entries and snapshots have taken between two states of a node. */
export function movesBetween(before: Stores, after: Stores): Move[] {
  const find = (stores: Stores, store: StoreName, { name, term, detail }: StoreCell): Place | undefined => {
    const slot = stores[store].findLast(
      ({ cell }) => cell?.name === name && cell.term === term && cell.detail === detail,
    );
    return slot && { store, position: slot.position };
  };
  const moves: Move[] = [];
  const add = (from: Place | undefined, to: Place | undefined) => from && to && moves.push({ from, to });
  for (const store of ['storage', 'wal'] as const) {
    for (const { position, cell } of after[store]) {
      if (cell === undefined || find(before, store, cell)) continue;
      // A restart fills the storage from the WAL.
      const isRestart = before.storage.length === 0 && find(before, 'wal', cell) !== undefined;
      add(find(after, isRestart ? 'wal' : 'unstable', cell), { store, position });
    }
  }
  for (const { position, cell } of before.unstable)
    if (cell && !find(after, 'unstable', cell)) add({ store: 'unstable', position }, find(after, 'storage', cell));
  return moves;
}
