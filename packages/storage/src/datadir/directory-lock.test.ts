import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CodedError } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { stateOf, WatchedDisk, watchedDeps } from '../testing/watched-disk.ts';
import { DataDirectory } from './data-directory.ts';
import { layoutOf, layoutOfDatabase } from './layout.ts';
import { replaceFile } from './replace-file.ts';

const layout = layoutOf('/data');
const uses = ['serve', 'change', 'read'] as const;

async function newDeps(...paths: string[]) {
  const deps = watchedDeps(new ManualClock());
  for (const path of paths) await deps.disk.put(path);
  return deps;
}

test('a program waits until its timeout, and warns once after two seconds', async () => {
  const deps = await newDeps();
  const { clock, warnings, disk } = deps;
  const member = await DataDirectory.open(deps, layout);
  clock.skip(5000);
  const state = stateOf(DataDirectory.open(deps, layout, { use: 'change', wait: { clock, timeoutMs: 2500 } }));
  const seen: unknown[] = [];
  for (const ms of [1800, 100, 500, 100]) {
    await clock.advanceAsync(ms);
    seen.push(`${state()} ${warnings.length}`);
  }
  assert.deepEqual(seen, ['pending 0', 'pending 1', 'pending 1', 'datadir/locked 1']);
  await member.close();
  assert.deepEqual(disk.openPaths, []);
});

test('a locked last segment keeps out all but a reader, and the refused program holds no lock', async () => {
  const deps = await newDeps(`${layout.wal}/0.wal`, `${layout.wal}/1.wal`, `${layout.wal}/2.tmp`);
  const segment = await deps.disk.open(`${layout.wal}/1.wal`);
  await segment.tryLock('exclusive');
  for (const use of ['serve', 'change'] as const)
    await assert.rejects(DataDirectory.open(deps, layout, { use }), /in use by etcd/);
  await (await DataDirectory.open(deps, layout, { use: 'read' })).close();
  assert.deepEqual(deps.disk.openPaths, [segment.path]);
});

test('a reader creates no file, and a tool creates only its locks', async () => {
  const deps = await newDeps('/data/member/other');
  const reader = await DataDirectory.open(deps, layout, { use: 'read' });
  assert.deepEqual([await deps.disk.list(layout.member), await reader.isLockLost()], [['other'], false]);
  const tool = await DataDirectory.open(deps, layout, { use: 'change' });
  assert.deepEqual(await deps.disk.list(layout.member), ['other', 'quorate-tools.lock', 'quorate.lock']);
  assert.equal(await tool.isLockLost(), false);
  await deps.disk.remove(layout.lock);
  assert.equal(await tool.isLockLost(), true);
});

test('a member locks a lock file that it may only read, and warns about a weak lock unless it only reads', async () => {
  for (const use of uses) {
    const deps = await newDeps(layout.lock);
    const open = deps.disk.open.bind(deps.disk);
    deps.disk.open = async (path, options) => {
      if (path === layout.lock && options?.write) throw new CodedError('io/EACCES', 'permission denied');
      return Object.assign(await open(path, options), { lockScope: 'quorate' });
    };
    await DataDirectory.open(deps, layout, { use });
    assert.equal(deps.warnings.length, use === 'read' ? 0 : 1);
    await assert.rejects(DataDirectory.open(deps, layout), { code: 'datadir/locked' });
  }
});

test('a member needs to write to each of its directories, and a stopped machine is no lack of permission', async () => {
  for (const directory of [layout.root, layout.member, layout.snap]) {
    const deps = await newDeps();
    deps.disk.fail('create', `${directory}/.touch`);
    const message = directory === layout.root ? /access data directory/ : /access member directory/;
    await assert.rejects(DataDirectory.open(deps, layout), { code: 'datadir/not-writable', message });
    assert.deepEqual(deps.disk.openPaths, []);
  }
  const deps = await newDeps();
  deps.disk.onOperation = () => 'crash';
  await assert.rejects(DataDirectory.open(deps, layout), { code: 'io/stopped' });
});

test('a member refuses an unfinished restore only without a database, and accepts the directory of a proxy', async () => {
  const deps = await newDeps('/data/restore.tmp/a');
  await assert.rejects(DataDirectory.open(deps, layout), { code: 'datadir/unfinished-restore' });
  await deps.disk.put(layout.database);
  await DataDirectory.open(deps, layout);
  const proxy = await newDeps('/data/proxy/a');
  await DataDirectory.open(proxy, layout);
  assert.deepEqual(proxy.warnings, []);
});

test('on Windows, a writer durably brings back the newest database that was moved aside', async () => {
  for (const isWindows of [true, false]) {
    for (const use of uses) {
      const deps = watchedDeps(new ManualClock(), new WatchedDisk(isWindows));
      const { disk } = deps;
      for (const number of [9, 10]) await disk.put(`${layout.database}.replaced.${number}`, `${number}`);
      await DataDirectory.open(deps, layout, { use });
      const recovers = isWindows && use !== 'read';
      assert.deepEqual(await disk.list(layout.snap), recovers ? ['db'] : ['db.replaced.10', 'db.replaced.9']);
      disk.losePower();
      if (recovers) assert.equal(await disk.text(layout.database), '10');
    }
  }
});

test('a replacement is durable on each system, although the old file and an older one are open', async () => {
  for (const isWindows of [true, false]) {
    const disk = new WatchedDisk(isWindows);
    for (const name of ['db', 'db.replaced.1', 'new']) await disk.put(`/snap/${name}`, name);
    for (const name of ['db', 'db.replaced.1']) await disk.open(`/snap/${name}`);
    await replaceFile(disk, '/snap/new', '/snap/db');
    assert.deepEqual(await disk.list('/snap'), isWindows ? ['db'] : ['db', 'db.replaced.1']);
    disk.losePower();
    assert.equal(await disk.text('/snap/db'), 'new');
  }
});

test('only the database of a data directory has a layout, and an empty WAL directory means the default', () => {
  assert.deepEqual([layoutOfDatabase(layout.database), layoutOf('/data', '')], [layout, layout]);
  assert.equal(layoutOfDatabase('/data/backup.db'), undefined);
});
