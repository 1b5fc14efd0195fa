import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk, SeededRandom } from '@quorate/base';
import { checkLogPair, pairWithLog, readInstanceId } from './instance-file.ts';
import { layoutOf } from './layout.ts';
import { writeFileDurably } from './write-file-durably.ts';

const recordOf = (digit: string) =>
  ({
    clusterId: 7n,
    memberId: 1n,
    instance: { origin: 'founded', id: digit.repeat(16) },
    confirmedIds: [],
    formerIds: [],
  }) as const;

async function create(disk: MemoryDisk, name: string) {
  const layout = layoutOf(`/data-${name}`, `/log-${name}`);
  for (const path of [layout.snap, layout.wal]) await disk.makeDirectory(path);
  await writeFileDurably(disk, layout.database, new Uint8Array(1));
  for (const path of ['/', layout.root, layout.member]) await disk.syncDirectory(path);
  return layout;
}

test('a log is refused beside any other database than its own', async () => {
  const disk = new MemoryDisk();
  for (const name of ['a', 'b']) await pairWithLog(disk, await create(disk, name), recordOf(name), name);
  await create(disk, 'etcd');
  for (const data of ['a', 'b', 'etcd']) {
    for (const log of ['a', 'b', 'etcd']) {
      const check = checkLogPair(disk, layoutOf(`/data-${data}`, `/log-${log}`));
      await (data === log ? check : assert.rejects(check, { code: 'datadir/foreign-log' }));
    }
  }
});

test('a data directory without a database gets the instance of its log', async () => {
  const disk = new MemoryDisk();
  await pairWithLog(disk, await create(disk, 'a'), recordOf('a'), 'a');
  const layout = layoutOf('/empty', '/log-a');
  await checkLogPair(disk, layout);
  assert.equal(await readInstanceId(disk, layout), 'a'.repeat(16));
});

test('a database gets the record of a log that has continued its history without it', async () => {
  const disk = new MemoryDisk();
  const layout = await create(disk, 'a');
  await pairWithLog(disk, layout, recordOf('a'), 'first');
  const meanwhile = layoutOf((await create(disk, 'b')).root, layout.wal);
  // A repair makes another pair within the instance, and --force-new-cluster another instance within the pair.
  for (const digit of ['a', 'f']) {
    await pairWithLog(disk, meanwhile, recordOf(digit), 'second');
    await checkLogPair(disk, layout);
    assert.equal(await readInstanceId(disk, layout), digit.repeat(16));
  }
});

test('a crash at any step of the pairing leaves directories that open', async () => {
  for (let step = 0, hasCrashed = true; hasCrashed; step++) {
    let left = Number.POSITIVE_INFINITY;
    const disk = new MemoryDisk({ onOperation: () => (left-- === 0 ? 'crash' : undefined) });
    const layout = await create(disk, 'a');
    left = step;
    hasCrashed = await pairWithLog(disk, layout, recordOf('a'), 'a').then(
      () => false,
      () => true,
    );
    left = Number.POSITIVE_INFINITY;
    disk.crash(new SeededRandom(step), 'torn');
    await assert.doesNotReject(checkLogPair(disk, layout), `step ${step}`);
  }
});
