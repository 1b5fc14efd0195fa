import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk, SeededRandom, silentLogger, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { layoutOf, writeFileDurably, writeInstanceRecord } from '@quorate/storage';
import { RepairJournal, repairPauseMs } from './repair-journal.ts';

const layout = layoutOf('/data', '/other/log');

async function writeFiles(disk: MemoryDisk, content: string, id: string | undefined): Promise<void> {
  for (const path of [layout.snap, layout.wal]) {
    await disk.makeDirectory(path);
    await writeFileDurably(disk, `${path}/file`, utf8ToBytes(content));
  }
  const instance = { origin: 'founded', ...(id === undefined ? {} : { id: id.repeat(16) }) } as const;
  await writeInstanceRecord(disk, layout, { clusterId: 7n, memberId: 1n, instance, confirmedIds: [], formerIds: [] });
}

async function copiesIn(disk: MemoryDisk, parent: string): Promise<string[]> {
  const copies = (await disk.list(parent)).filter((name) => name.includes('.aside-')).sort();
  return Promise.all(copies.map(async (name) => utf8FromBytes(await disk.readFile(`${parent}/${name}/file`))));
}

function makeJournal(disk = new MemoryDisk()) {
  const clock = new ManualClock();
  const journal = new RepairJournal({ disk, clock, logger: silentLogger }, layout);
  return { disk, clock, journal, move: () => journal.withLock(() => journal.moveAside()) };
}

test('the third repair in ten minutes waits, and so does the eleventh in a day', () => {
  assert.equal(repairPauseMs([1_000], 2_000, 2_000), 0);
  assert.equal(repairPauseMs([1_000, 1_500], 2_000, 2_000), 599_000);
  const hourly = Array.from({ length: 10 }, (_, i) => i * 3_600_000);
  assert.equal(repairPauseMs(hourly, 10 * 3_600_000, 10 * 3_600_000), 14 * 3_600_000);
});

test('a time in the future counts as a repair just before the start, and later repairs count too', async () => {
  const { disk, clock, journal, move } = makeJournal();
  await writeFiles(disk, 'files', 'a');
  await writeFileDurably(disk, journal.path, utf8ToBytes(JSON.stringify({ timesMs: [clock.wallMs() + 1e10] })));
  assert.equal(journal.pauseMs(await journal.load()), 0);
  await move();
  assert.equal(journal.pauseMs(await journal.load()), 600_000);
  await clock.advanceAsync(600_000);
  assert.equal(journal.pauseMs(await journal.load()), 0);
});

test('an unreadable record counts as two repairs just before the start, also after a mark', async () => {
  for (const text of ['', '{"timesMs":[1', '\0\0', 'null', '{}', '{"timesMs":["1"]}', '{"timesMs":[],"peerUrls":1}']) {
    const { disk, clock, journal } = makeJournal();
    await disk.makeDirectory(layout.member);
    await writeFileDurably(disk, journal.path, utf8ToBytes(text));
    await journal.update({ damage: { kind: 'unusable', text: 'damaged' } });
    await clock.advanceAsync(1_000);
    assert.equal(journal.pauseMs(await journal.load()), 599_000, text);
  }
});

test('the mark of an earlier release needs a proof, because its kind is unknown', async () => {
  const { disk, journal } = makeJournal();
  await disk.makeDirectory(layout.member);
  await writeFileDurably(disk, journal.path, utf8ToBytes('{"timesMs":[5],"peerUrls":["u"],"damage":"keys differ"}\n'));
  const { timesMs, peerUrls, damage } = await journal.load();
  assert.deepEqual([timesMs, peerUrls, damage], [[5], ['u'], { kind: 'different', text: 'keys differ' }]);
});

test('a repair deletes the copy before it only if that is of the same instance', async () => {
  const { disk, move } = makeJournal();
  const rounds = [
    ['no id', undefined],
    ['no id again', undefined],
    ['a', 'a'],
    ['older b', 'b'],
    ['b', 'b'],
  ] as const;
  for (const [content, id] of rounds) {
    await writeFiles(disk, content, id);
    await move();
  }
  assert.deepEqual(await copiesIn(disk, layout.member), ['no id', 'no id again', 'a', 'b']);
});

test('after a crash at any step of a repair, the next start keeps exactly the last copy of the files', async () => {
  for (let step = 0, hasCrashed = true; hasCrashed; step++) {
    let left = Number.POSITIVE_INFINITY;
    const disk = new MemoryDisk({ onOperation: () => (left-- === 0 ? 'crash' : undefined) });
    const { journal, move } = makeJournal(disk);
    for (const content of ['older', 'last']) {
      await writeFiles(disk, content, 'a');
      await journal.update({ damage: { kind: 'unusable', text: 'damaged' } });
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
    for (const parent of [layout.member, '/other'])
      assert.deepEqual(await copiesIn(disk, parent), ['last'], `step ${step} in ${parent}`);
    assert.equal(await disk.exists(layout.wal), false);
  }
});
