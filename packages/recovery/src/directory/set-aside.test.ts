import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CodedError, MemoryDisk } from '@quorate/base';
import { layoutOf } from '@quorate/storage';
import { atEachCrash, cutPower, pathsIn, withFiles } from '../testing/disk-files.ts';
import { layout, newDeps } from '../testing/member-files.ts';
import { checkSpace, describeSpace, measureFiles } from './check-space.ts';
import { isOptionalFile } from './file-names.ts';
import { purgeCopies, withRoom } from './retention.ts';
import {
  checkSetAside,
  findCopy,
  hasFiles,
  layoutAfterMove,
  listCopies,
  removeFiles,
  setAside,
  unusedTime,
} from './set-aside.ts';

const separate = layoutOf('/data', '/log');
const inMember = (...names: string[]) => names.map((name) => `${layout.member}/${name}`);

test('files are set aside durably, also by a second call after a power cut', async () => {
  const files = [...inMember('snap/db', 'quorate.instance', 'other'), '/data/restore.tmp/file'];
  const logFiles = ['/log/a.wal', '/log/aside-1/a.wal', '/log/lost+found/file'];
  const expected = [
    ...inMember('other', 'snap.aside-5/db', 'snap.aside-5/quorate.instance', 'snap.aside-5/restore.tmp/file'),
    ...['/log/aside-1/a.wal', '/log/aside-5/a.wal', '/log/lost+found/file'],
  ];
  await atEachCrash(
    [...files, ...logFiles],
    ['rename', 'sync-directory'],
    (disk) => setAside(disk, separate, 5),
    async (disk, hasEnded) => {
      if (!hasEnded) await setAside(disk, separate, 5);
      assert.deepEqual([await pathsIn(disk), await hasFiles(disk, separate)], [expected, false]);
    },
  );
});

test('a mount point stays, and a member that keeps its cluster keeps its records', async () => {
  for (const code of ['io/EBUSY', 'io/EXDEV', 'io/EIO']) {
    const disk = await withFiles(inMember('snap/db', 'wal/a.wal', 'quorate.repairs'));
    const rename = disk.rename.bind(disk);
    disk.rename = (from, to) => (from === layout.snap ? Promise.reject(new CodedError(code, '')) : rename(from, to));
    const moved = setAside(disk, layout, 5, { keepsRecords: true });
    if (code === 'io/EIO') return assert.rejects(moved, { code });
    await moved;
    cutPower(disk);
    assert.deepEqual(await pathsIn(disk), inMember('quorate.repairs', 'snap/aside-5/db', 'wal.aside-5/a.wal'));
  }
});

test('any file of a member counts, and only such files are removed', async () => {
  for (const path of inMember('snap/db', 'wal/a.wal', 'quorate.repairs')) {
    const disk = await withFiles([path, ...inMember('other', 'wal/aside-1/file')]);
    assert.ok(await hasFiles(disk, layout), path);
  }
  const disk = await withFiles(['/log/a.wal', '/log/aside-1/a.wal']);
  for (const directory of ['/log', '/none']) await removeFiles(disk, directory);
  cutPower(disk);
  await checkSetAside(disk, separate);
  assert.deepEqual([await disk.list('/'), await disk.list('/log')], [['log'], ['aside-1']]);
  disk.onOperation = (operation) => (operation === 'make-directory' ? 'fail' : undefined);
  await assert.rejects(checkSetAside(disk, separate), { code: 'io/EIO' });
});

test('a path names the same files in all its spellings, also after they are set aside', async () => {
  const copies = inMember('snap.aside-7/db', 'snap/aside-5/db', 'snap.aside-6/file');
  const disk = await withFiles([...copies, '/log/aside-5/quorate.instance', '/log/aside-8/a', '/copy/snap/db']);
  const textOf = ({ member, database, wal }: typeof layout) =>
    `${member} ${database} ${wal}`.replaceAll('/data/member', '~');
  const find = async (path: string, wal?: string) => textOf(await findCopy(disk, separate, path, wal));
  const fifth = '/log/aside-5 ~/snap/aside-5/db /log/aside-5';
  assert.deepEqual((await listCopies(disk, separate)).map(textOf), [
    fifth,
    '~/snap.aside-7 ~/snap.aside-7/db /log.aside-7',
  ]);
  assert.deepEqual([await unusedTime(disk, separate, 5.5), await unusedTime(disk, separate, 4)], [9, 4]);
  assert.equal(await find('/data/member/snap/aside-5'), fifth);
  assert.equal(await find('/data/member/snap.aside-7', '/w'), '~/snap.aside-7 ~/snap.aside-7/db /w');
  assert.match(await find('/old/member/snap.aside-7'), / \/old\/member\/wal.aside-7$/);
  for (const path of ['/copy', '/copy/snap']) assert.equal(await find(path), '/copy /copy/snap/db /copy/wal');
  assert.equal(await find('/new/snap', '/w'), '/new/snap/member /new/snap/member/snap/db /w');
  const moved = async (path: string) =>
    textOf(await layoutAfterMove(disk, separate, 8, await findCopy(disk, separate, path)));
  assert.equal(await moved('/data'), '~/snap.aside-8 ~/snap.aside-8/db ~/wal');
  assert.equal(await moved('/copy'), '/copy /copy/snap/db /copy/wal');
  assert.equal(await moved('/data/member/snap/aside-5'), fifth);
  const fifthCopy = await findCopy(disk, separate, '/data/member/snap/aside-5');
  await setAside(disk, separate, 8);
  assert.equal((await layoutAfterMove(disk, separate, 8, fifthCopy)).database, '/data/member/snap.aside-8/aside-5/db');
});

test('a plan needs its bytes and a spare mebibyte, in sum if both directories share a volume', async () => {
  const mebibyte = 1024 * 1024;
  const outcomeOf = (snap: number, wal: number, [database, log, staged]: number[], walTotal = 1) => {
    const space = async (path: string) =>
      path === '/'
        ? { totalBytes: walTotal, availableBytes: wal * mebibyte }
        : { totalBytes: 1, availableBytes: snap * mebibyte };
    const [databaseBytes = 0, logBytes = 0, stagedBytes] = [database, log, staged].map((one) => one && one * mebibyte);
    return withFiles(['/data/file'], Object.assign(new MemoryDisk(), { space }))
      .then((disk) => checkSpace(disk, separate, { databaseBytes, logBytes }, stagedBytes))
      .then(
        () => 'fits',
        (error: Error) => error.message.replace(/.* needs /, ''),
      );
  };
  assert.equal(await outcomeOf(6, 6, [3, 2]), 'fits');
  assert.equal(await outcomeOf(5.5, 5.5, [3, 2]), '6 MiB in /data, but 5 MiB are free');
  assert.equal(await outcomeOf(4, 4, [3, 2], 2), 'fits');
  assert.equal(await outcomeOf(4, 3, [3, 2]), 'fits');
  assert.equal(await outcomeOf(4, 2, [3, 2]), '3 MiB in /, but 2 MiB are free');
  assert.equal(await outcomeOf(0, 4, [2, 2, 2], 2), 'fits');
  assert.equal(await outcomeOf(0, 2, [2, 2], 2), '3 MiB in /data, but 0 MiB are free');
  assert.deepEqual(describeSpace({ databaseBytes: 0, logBytes: 0 }), []);
  assert.match(describeSpace({ databaseBytes: mebibyte, logBytes: 1 }).join(), /about 3 MiB/);
  const sized = Object.entries({
    'snap/db': 1,
    'snap/1.snap.db': 2,
    'snap/db.tmp': 4,
    'wal/a.wal': 8,
    'wal/0.tmp': 16,
  });
  const disk = await withFiles(
    sized.map(([name, bytes]) => [`${layout.member}/${name}`, new Uint8Array(bytes)] as const),
  );
  assert.deepEqual(await measureFiles(disk, layout), { databaseBytes: 3, logBytes: 8 });
});

test('room comes from the oldest healings, but not from the newest ones and not for another error', async () => {
  const broken = inMember('snap/db.10.broken', 'snap/db.11.broken', 'snap/db.9.broken', 'wal/0-0.wal.9.broken');
  const leftAfter = async (keptFromMs: number, ...errors: Error[]) => {
    const deps = newDeps(await withFiles(broken));
    const work = async () => (errors.length > 0 ? Promise.reject(errors.shift()) : 'done');
    const outcome = await withRoom(deps, layout, { keptFromMs }, work).catch(() => 'failed');
    cutPower(deps.disk);
    return [outcome, ...(await pathsIn(deps.disk)).map((path) => path.split('.').at(-2))].join(' ');
  };
  const full = new Error('', { cause: new CodedError('disk/no-space', '') });
  assert.equal(await leftAfter(11, full), 'done 10 11');
  assert.equal(await leftAfter(11, full, full, full), 'failed 11');
  assert.equal(await leftAfter(11, new Error('other')), 'failed 10 11 9 9');
  const deps = newDeps(await withFiles(broken));
  deps.disk.onOperation = (operation) => (operation === 'remove' ? 'fail' : undefined);
  await purgeCopies(deps, layout, 'healing', 12);
  assert.equal(deps.lines.filter((line) => line.startsWith('failed to remove file')).length, 2);
  deps.disk.onOperation = (operation) => (operation === 'remove' ? 'crash' : undefined);
  await assert.rejects(purgeCopies(deps, layout, 'healing', 12), { code: 'io/stopped' });
  assert.deepEqual(inMember('snap/db.tmp.1', 'snap/db', 'quorate.reserve').map(isOptionalFile), [true, false, true]);
});
