import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk } from '@quorate/base';
import { layoutOf, writeFileDurably } from '@quorate/storage';
import { RunningFiles } from './running-files.ts';

const layout = layoutOf('/data');

/** Each file has four bytes. The member has finished the first two bytes of the second segment. */
async function setUp() {
  const disk = new MemoryDisk();
  for (const directory of [layout.wal, layout.snap]) await disk.makeDirectory(directory);
  const paths = ['1.wal', '2.wal', '3.wal', 'status'].map((name) => `${layout.wal}/${name}`);
  for (const path of [...paths, layout.database, `${layout.snap}/3.wal`])
    await writeFileDurably(disk, path, Uint8Array.of(1, 2, 3, 4));
  const member = { writtenEnd: { name: '2.wal', position: 2 }, isStopped: false };
  const files = new RunningFiles({ disk, layout, wal: member, isStopped: () => member.isStopped });
  const read = async (name: string, position = 0) => {
    const file = await files.open(`${layout.wal}/${name}`);
    const [one, other] = [new Uint8Array(4), new Uint8Array(4)];
    const count = file.readSync(one, position);
    assert.deepEqual([await file.read(other, position), other], [count, one]);
    return one.subarray(0, count).join('');
  };
  return { disk, member, files, read };
}

test('a reader of a running member sees the log as it was written when it first listed the segments', async () => {
  const { member, files, read } = await setUp();
  assert.deepEqual(await files.list(layout.wal), ['1.wal', '2.wal', 'status']);
  member.writtenEnd = { name: '3.wal', position: 1 };
  assert.deepEqual(await files.list(layout.wal), ['1.wal', '2.wal', 'status']);
  assert.deepEqual(await files.list(layout.snap), ['3.wal', 'db']);
  const contents = [await read('1.wal'), await read('2.wal'), await read('2.wal', 1), await read('2.wal', 3)];
  assert.deepEqual(contents, ['1234', '1200', '200', '0']);
});

test('only the lock of the database does not hold for such a reader', async () => {
  const { disk, files } = await setUp();
  const locks = [];
  for (const path of [layout.database, `${layout.wal}/1.wal`]) {
    await (await disk.open(path)).tryLock('exclusive');
    locks.push(await (await files.open(path)).tryLock('shared'));
  }
  assert.deepEqual(locks, [true, false]);
});

test('a stop of the member ends the reads of its files, but not the work on a new file', async () => {
  const { member, files, read } = await setUp();
  const copy = await files.open('/data/copy', { write: true, create: true });
  member.isStopped = true;
  await assert.rejects(read('1.wal'), { code: 'io/stopped' });
  await copy.write([Uint8Array.of(5)], 0);
  assert.equal(await copy.read(new Uint8Array(4), 0), 1);
});
