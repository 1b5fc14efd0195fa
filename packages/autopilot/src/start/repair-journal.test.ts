import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk, SeededRandom, silentLogger, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { layoutOf, writeFileDurably } from '@quorate/storage';
import { RepairJournal, repairPauseMs } from './repair-journal.ts';

test('the third repair in ten minutes waits, and so does the eleventh in a day', () => {
  assert.equal(repairPauseMs([1_000], 2_000), 0);
  assert.equal(repairPauseMs([1_000, 1_500], 2_000), 599_000);
  assert.equal(repairPauseMs([9_000, 9_500], 2_000), 0);
  const hourly = Array.from({ length: 10 }, (_, i) => i * 3_600_000);
  assert.equal(repairPauseMs(hourly, 10 * 3_600_000), 14 * 3_600_000);
});

test('after a crash at any step of a repair, the next start keeps exactly the last copy of the files', async () => {
  const layout = layoutOf('/data', '/other/log');
  for (let step = 0, hasCrashed = true; hasCrashed; step++) {
    let left = Number.POSITIVE_INFINITY;
    const disk = new MemoryDisk({ onOperation: () => (left-- === 0 ? 'crash' : undefined) });
    const journal = new RepairJournal({ disk, clock: new ManualClock(), logger: silentLogger }, layout);
    const move = () => journal.withLock(() => journal.moveAside());
    for (const content of ['older', 'last']) {
      for (const path of [layout.snap, layout.wal]) {
        await disk.makeDirectory(path);
        await writeFileDurably(disk, `${path}/file`, utf8ToBytes(content));
      }
      await journal.markDamage('damaged');
      if (content === 'older') await move();
    }
    disk.crash(new SeededRandom(step), 'process');
    for (const path of ['/', '/data', '/other']) await disk.syncDirectory(path);
    left = step;
    hasCrashed = await move().then(
      () => false,
      () => true,
    );
    left = Number.POSITIVE_INFINITY;
    disk.crash(new SeededRandom(step), 'torn');
    const { damage, isMoving } = await journal.load();
    if (damage !== undefined || isMoving === true) await move();
    for (const parent of [layout.member, '/other']) {
      const copies = (await disk.list(parent)).filter((name) => name.includes('.aside-'));
      const contents = copies.map(async (name) => utf8FromBytes(await disk.readFile(`${parent}/${name}/file`)));
      assert.deepEqual(await Promise.all(contents), ['last'], `step ${step} in ${parent}`);
    }
    assert.equal(await disk.exists(layout.wal), false);
  }
});
