import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk, SeededRandom, silentLogger, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { layoutOf, writeFileDurably, writeInstanceRecord } from '@quorate/storage';
import { namesIn } from './file-names.ts';
import { inspectDirectory } from './inspect-directory.ts';
import { replaceFiles } from './journaled-move.ts';
import { RecoveryFile } from './recovery-file.ts';
import { RepairHistory, repairPauseMs } from './repair-history.ts';
import { withLock } from './with-lock.ts';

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
  const copies = (await disk.list(parent)).filter((name) => name.includes('aside-')).sort();
  return Promise.all(copies.map(async (name) => utf8FromBytes(await disk.readFile(`${parent}/${name}/file`))));
}

function makeHistory(disk = new MemoryDisk()) {
  const clock = new ManualClock();
  const deps = { disk, clock, logger: silentLogger };
  const [history, startMs] = [new RepairHistory(deps, layout), clock.wallMs()];
  const move = () => withLock(deps, layout, () => replaceFiles(deps, layout, startMs));
  const pauseMs = async () => repairPauseMs((await history.load()).timesMs, clock.wallMs(), startMs);
  return { disk, clock, history, move, pauseMs, inspect: () => inspectDirectory(deps, layout) };
}

test('the third repair in ten minutes waits, and so does the eleventh in a day', () => {
  assert.equal(repairPauseMs([1_000], 2_000, 2_000), 0);
  assert.equal(repairPauseMs([1_000, 1_500], 2_000, 2_000), 599_000);
  const hourly = Array.from({ length: 10 }, (_, i) => i * 3_600_000);
  assert.equal(repairPauseMs(hourly, 10 * 3_600_000, 10 * 3_600_000), 14 * 3_600_000);
});

test('a time in the future counts as a repair just before the start, and later repairs count too', async () => {
  const { disk, clock, history, move, pauseMs } = makeHistory();
  await writeFiles(disk, 'files', 'a');
  await writeFileDurably(disk, history.path, utf8ToBytes(JSON.stringify({ timesMs: [clock.wallMs() + 1e10] })));
  assert.equal(await pauseMs(), 0);
  await move();
  assert.equal(await pauseMs(), 600_000);
  await clock.advanceAsync(600_000);
  assert.equal(await pauseMs(), 0);
});

test('an unreadable record counts as two repairs just before the start, also after a mark', async () => {
  for (const text of ['', '{"timesMs":[1', '\0\0', 'null', '{}', '{"timesMs":["1"]}', '{"timesMs":[],"peerUrls":1}']) {
    const { disk, clock, history, pauseMs } = makeHistory();
    await disk.makeDirectory(layout.member);
    await writeFileDurably(disk, history.path, utf8ToBytes(text));
    await history.update({ damage: { kind: 'unusable', text: 'damaged' } });
    await clock.advanceAsync(1_000);
    assert.equal(await pauseMs(), 599_000, text);
  }
});

test('the mark of an earlier release needs a proof, because its kind is unknown', async () => {
  const { disk, history } = makeHistory();
  await disk.makeDirectory(layout.member);
  await writeFileDurably(disk, history.path, utf8ToBytes('{"timesMs":[5],"peerUrls":["u"],"damage":"keys differ"}\n'));
  const { timesMs, peerUrls, damage } = await history.load();
  assert.deepEqual([timesMs, peerUrls, damage], [[5], ['u'], { kind: 'different', text: 'keys differ' }]);
});

test('a repair deletes the copy before it only if that is of the same instance', async () => {
  const { disk, move } = makeHistory();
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
    const { history, move, inspect } = makeHistory(disk);
    for (const content of ['older', 'last']) {
      await writeFiles(disk, content, 'a');
      await history.update({ damage: { kind: 'unusable', text: 'damaged' } });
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
    if ((await inspect()).kind !== 'empty') await move();
    assert.equal((await history.load()).timesMs.length, 2);
    for (const parent of [layout.member, layout.wal])
      assert.deepEqual(await copiesIn(disk, parent), ['last'], `step ${step} in ${parent}`);
    assert.equal((await disk.list(layout.wal)).length, 1);
  }
});

test('a move that a released build has begun is finished, and its older copy is deleted', async () => {
  for (const [name, moved] of [
    ['nothing is moved yet', []],
    ['the snap directory is moved', [layout.snap]],
    ['both directories are moved', [layout.snap, layout.wal]],
  ] as const) {
    const { disk, history, move, inspect } = makeHistory();
    await writeFiles(disk, 'older', 'a');
    for (const path of [layout.snap, layout.wal]) await disk.rename(path, `${path}.aside-1`);
    await writeFiles(disk, 'last', 'a');
    for (const path of moved) await disk.rename(path, `${path}.aside-2`);
    const text = `{"timesMs":[1,2],"isMoving":true,"copy":{"timeMs":1,"instanceId":"${'a'.repeat(16)}"}}`;
    await writeFileDurably(disk, history.path, utf8ToBytes(text));
    assert.equal((await inspect()).kind, 'incomplete', name);
    const copy = await move();
    assert.deepEqual([(await inspect()).kind, (await history.load()).timesMs], ['empty', [1, 2]], name);
    assert.deepEqual(await copiesIn(disk, layout.member), ['last'], name);
    assert.equal(utf8FromBytes(await disk.readFile(`${copy?.wal}/file`)), 'last', name);
    assert.equal(await disk.exists(`${layout.wal}.aside-1`), false, name);
  }
});

test('a directory that is a link stays, and its files move into a subdirectory', async () => {
  const { disk, move } = makeHistory(Object.assign(new MemoryDisk(), { isLink: async () => true }));
  await writeFiles(disk, 'files', 'a');
  await move();
  assert.deepEqual([await copiesIn(disk, layout.member), await copiesIn(disk, layout.snap)], [[], ['files']]);
});

test('the autopilot keeps the cluster that a recovery has chosen, and leaves an unfinished recovery alone', async () => {
  const { disk, move } = makeHistory();
  const journal = new RecoveryFile(disk, layout);
  await writeFiles(disk, 'files', 'a');
  const join = { clusterId: 7n, peerUrls: ['url'] };
  await journal.save({ kind: 'working', work: { kind: 'rejoin', join }, timeMs: 1, isSetAside: false });
  assert.deepEqual([await move(), await namesIn(disk, layout.snap)], [undefined, ['file']]);
  await journal.save({ kind: 'joining', ...join });
  await move();
  assert.deepEqual(await journal.load(), { kind: 'joining', ...join });
});
