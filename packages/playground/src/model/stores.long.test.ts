import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runSteps } from '@quorate/simulated-io/node';
import { framesOfScene, type Performance, perform } from '../lessons/perform.ts';
import { conflict, snapshot } from '../lessons/repairs.ts';
import { unstable } from '../lessons/writes.ts';
import { randomRun } from '../testing/random-run.ts';
import { nodeOf } from './queries.ts';
import { columnsOf, movesBetween, type Slot, storesOf } from './stores.ts';
import { cellsMax, type NodeView } from './views.ts';

const viewsOf = (performance: Performance, scene: number, id: number) =>
  framesOfScene(performance, scene).map((frame) => nodeOf(frame, id) as NodeView);
const storesAt = ({ raft, wal }: NodeView) => storesOf(raft?.parts, wal);

/** Writes a replaced entry in brackets, and omits the hard states. */
const textOf = (slots: readonly Slot[]) =>
  slots
    .flatMap(({ cell }) =>
      cell === undefined || cell.kind === 'state' ? [] : cell.isReplaced ? `[${cell.name}]` : cell.name,
    )
    .join(' ');

/** Returns `OFFSET: UNSTABLE | OFFSET: STORAGE | SYNCED + BUFFER` for the end of a scene. */
function rowsAt(performance: Performance, scene: number, id: number): string {
  const node = viewsOf(performance, scene, id).at(-1) as NodeView;
  const { unstable, storage, wal } = storesAt(node);
  const synced = wal.filter(({ position }) => position <= node.wal.syncedNumber);
  const { unstableOffset, storageOffset } = node.raft?.parts ?? {};
  const records = `${textOf(synced)} + ${textOf(wal.slice(synced.length))}`;
  return `${unstableOffset}: ${textOf(unstable)} | ${storageOffset}: ${textOf(storage)} | ${records}`
    .replace(/ +/g, ' ')
    .trim();
}

function movesIn(performance: Performance, scene: number, id: number): string {
  const states = viewsOf(performance, scene, id).map(storesAt);
  const moves = states.flatMap((after, i) => movesBetween(states[i - 1] ?? after, after));
  return moves.map(({ from, to }) => `${from.store}>${to.store}`).join(' ');
}

test('an entry passes from unstable to the storage and the WAL, and a crash keeps only synced records', async () => {
  const performance = await perform(runSteps, unstable);
  assert.deepEqual(
    [1, 2, 3, 5, 7, 8].map((scene) => [rowsAt(performance, scene, 1), movesIn(performance, scene, 1)]),
    [
      ['5: 5 | 0: 1 2 3 4 | 1 2 3 4 +', ''],
      ['5: 5 | 0: 1 2 3 4 5 | 1 2 3 4 + 5', 'unstable>storage unstable>wal'],
      ['5: 5 | 0: 1 2 3 4 5 | 1 2 3 4 5 +', ''],
      ['6: | 0: 1 2 3 4 5 | 1 2 3 4 5 +', 'unstable>storage'],
      ['6: 6 | 0: 1 2 3 4 5 6 | 1 2 3 4 5 + 6', 'unstable>storage unstable>wal'],
      ['6: | 0: 1 2 3 4 5 | 1 2 3 4 5 +', Array(5).fill('wal>storage').join(' ')],
    ],
  );
});

test('unstable entries hide the conflicting entries of the storage, whose records stay in the WAL', async () => {
  const performance = await perform(runSteps, conflict);
  assert.equal(rowsAt(performance, 7, 1), '5: 5 6 7 | 0: 1 2 3 4 [5] [6] | 1 2 3 4 5 6 +');
  assert.equal(rowsAt(performance, 8, 1), '8: | 0: 1 2 3 4 5 6 7 | 1 2 3 4 [5] [6] 5 6 7 +');
});

test('a snapshot begins in unstable, and then moves the offset of the storage', async () => {
  const performance = await perform(runSteps, snapshot);
  assert.equal(rowsAt(performance, 4, 3), '8: snapshot | 0: [1] [2] [3] [4] | 1 2 3 4 +');
  assert.equal(rowsAt(performance, 6, 3), '9: | 7: snapshot 8 | 1 2 3 4 snapshot 8 +');
});

test('an entry stands above its newest record, and no column hides a cell or changes the order', async () => {
  const performance = await perform(runSteps, conflict);
  const columnsAt = (scene: number) => {
    const { raft, wal } = viewsOf(performance, scene, 1).at(-1) as NodeView;
    const recordOf = (number?: number) => wal.records.find((record) => record.number === number);
    return columnsOf(raft?.parts, wal)
      .map(({ index, number }) => ({ index, record: recordOf(number) }))
      .flatMap(({ index, record }) => (record?.kind === 'state' ? [] : `${index ?? '-'}/${record?.index ?? '-'}`))
      .join(' ');
  };
  assert.equal(columnsAt(7), '1/1 2/2 3/3 4/4 5/5 6/6 7/-');
  assert.equal(columnsAt(8), '1/1 2/2 3/3 4/4 -/5 -/6 5/5 6/6 7/7 8/-');
  for (const { run } of [performance, await perform(runSteps, snapshot), { run: await randomRun(6, 120) }]) {
    for (const node of new Set(run.frames.flatMap(({ nodes }) => nodes))) {
      const columns = columnsOf(node.raft?.parts, node.wal);
      for (const [store, slots] of Object.entries(storesAt(node))) {
        const filled = slots.filter(({ cell }) => cell).map(({ position }) => position);
        const drawn = columns.map(({ index, number }) => (store === 'wal' ? number : index));
        assert.deepEqual(
          drawn.filter((position) => filled.includes(position ?? 0)),
          filled,
        );
      }
    }
  }
});

test('the rows of a long log have only its end', async () => {
  const actions = Array(cellsMax + 5).fill({ kind: 'write', node: 1 });
  const lastIndex = actions.length + 4;
  const { run } = await perform(runSteps, {
    ...unstable,
    scenes: [],
    setup: [...unstable.setup, { actions, until: [{ node: 1, stable: lastIndex }] }],
  });
  const { unstable: first, storage, wal } = storesAt(run.frames.at(-1)?.nodes[0] as NodeView);
  assert.deepEqual([first.length, storage.length, wal.length], [cellsMax, cellsMax, cellsMax]);
  for (const slots of [storage, wal]) assert.ok(textOf(slots).endsWith(` ${lastIndex}`));
});
