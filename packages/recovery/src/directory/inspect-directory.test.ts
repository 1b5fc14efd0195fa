import assert from 'node:assert/strict';
import { test } from 'node:test';
import { latin1FromBytes, latin1ToBytes, MemoryDisk, noMetrics, silentLogger } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { layoutOf, segmentName, Wal } from '@quorate/storage';
import { inspectDirectory } from './inspect-directory.ts';

const layout = layoutOf('/data', '');
const segment = `${layout.wal}/${segmentName(0, 0)}`;

/** Writes the log of a restore, and then one entry of a leader for each text. */
async function restoredWith(...texts: string[]) {
  const deps = { disk: new MemoryDisk(), clock: new ManualClock(), logger: silentLogger, metrics: noMetrics };
  await deps.disk.makeDirectory(layout.snap);
  const wal = await Wal.create(deps, { directory: layout.wal, segmentBytes: 8192 }, Uint8Array.of(8, 1));
  const append = (term: number, index: number, text: string) =>
    wal.append({ term, vote: 1n, commit: index }, [{ term, index, type: 0, data: latin1ToBytes(text) }]);
  append(1, 1, 'member');
  await wal.saveSnapshot({ term: 1, index: 1 });
  for (const [i, text] of texts.entries()) append(2, 2 + i, text);
  await wal.close();
  return deps;
}

test('a directory counts as restored until a leader adds an entry', async () => {
  assert.equal((await inspectDirectory(await restoredWith(), layout)).kind, 'restored');
  assert.equal((await inspectDirectory(await restoredWith('first'), layout)).kind, 'complete');
});

test('damage in the first entry after a restore does not make the directory restored again', async () => {
  for (const [before, bytes] of [
    [0, Uint8Array.of(1)],
    [32, new Uint8Array(64)],
  ] as const) {
    const deps = await restoredWith('first'.padEnd(100), 'second', 'third');
    deps.disk.damage(segment, latin1FromBytes(await deps.disk.readFile(segment)).indexOf('first') - before, bytes);
    assert.equal((await inspectDirectory(deps, layout)).kind, 'complete');
  }
});
