import assert from 'node:assert/strict';
import fs from 'node:fs';
import { test } from 'node:test';
import { hasCode, type LogFields, MemoryDisk, SeededRandom, silentLogger } from '@quorate/base';
import { NodeClock, NodeDisk } from '@quorate/base/node';
import { scratchDir } from '@quorate/harness';
import { hasMemberData } from '../wal/read-wal.ts';
import { DataDirectory } from './data-directory.ts';
import { layoutOf } from './layout.ts';

test('the data directory has the layout of etcd', () => {
  assert.deepEqual(layoutOf('/data/'), {
    root: '/data',
    member: '/data/member',
    snap: '/data/member/snap',
    wal: '/data/member/wal',
    database: '/data/member/snap/db',
    lock: '/data/member/quorate.lock',
  });
  assert.equal(layoutOf('default.etcd', '/fast/wal/').wal, '/fast/wal');
});

test('open() makes directories that survive a power failure, and locks out a second member', async () => {
  const disk = new MemoryDisk();
  const deps = { disk, logger: silentLogger };
  const layout = layoutOf('/var/data');
  const opened = await DataDirectory.open(deps, layout);
  await assert.rejects(DataDirectory.open(deps, layout), (error) => hasCode(error, 'datadir/locked'));
  await opened.close();
  await (await DataDirectory.open(deps, layout)).close();
  disk.crash(new SeededRandom(1), 'synced');
  assert.equal(await disk.exists(layout.snap), true);
  assert.equal(await hasMemberData(deps, layout), false);
  await disk.makeDirectory(layout.wal);
  await (await disk.open(`${layout.wal}/x.wal`, { write: true, create: true })).close();
  assert.equal(await hasMemberData(deps, layout), true);
});

test('open() warns about unknown files and rejects a directory with member and proxy or without write permission', async () => {
  const warned: (LogFields | undefined)[] = [];
  const disk = new MemoryDisk();
  const deps = { disk, logger: { ...silentLogger, warn: (_: string, fields?: LogFields) => void warned.push(fields) } };
  await disk.makeDirectory('/data/lost+found');
  await (await DataDirectory.open(deps, layoutOf('/data'))).close();
  assert.deepEqual(warned, [{ filename: 'lost+found', 'data-dir': '/data' }]);
  await disk.makeDirectory('/data/proxy');
  await assert.rejects(DataDirectory.open(deps, layoutOf('/data')), (error) =>
    hasCode(error, 'datadir/both-member-and-proxy'),
  );
  disk.onOperation = (operation, name) => (operation === 'create' && name.endsWith('.touch') ? 'fail' : undefined);
  await assert.rejects(DataDirectory.open(deps, layoutOf('/other')), (error) => hasCode(error, 'datadir/not-writable'));
});

test('on the real disk the directories have mode 0700, the probe file is removed and the lock holds', async () => {
  const root = scratchDir('datadir');
  const deps = { disk: new NodeDisk(), logger: silentLogger };
  const layout = layoutOf(`${root}/data`);
  const opened = await DataDirectory.open(deps, layout);
  for (const name of [layout.root, layout.member, layout.snap]) assert.equal(fs.statSync(name).mode & 0o777, 0o700);
  assert.deepEqual(fs.readdirSync(layout.snap), []);
  await assert.rejects(DataDirectory.open(deps, layout), (error) => hasCode(error, 'datadir/locked'));
  await opened.close();
  await (await DataDirectory.open(deps, layout)).close();
});

test('only readers share a directory, and every program waits for another, except a member for a member', async () => {
  const deps = { disk: new MemoryDisk(), logger: silentLogger };
  const layout = layoutOf('/data');
  const wait = { clock: new NodeClock(), timeoutMs: 60_000 };
  const uses = ['serve', 'change', 'read'] as const;
  for (const first of uses) {
    for (const use of uses) {
      const holder = await DataDirectory.open(deps, layout, { use: first });
      const second = DataDirectory.open(deps, layout, { use, wait });
      if (first === 'serve' && use === 'serve') await assert.rejects(second, /in use by another member/);
      else if (first === 'read' && use === 'read') await (await second).close();
      else {
        await assert.rejects(DataDirectory.open(deps, layout, { use }), { code: 'datadir/locked' });
        await holder.close();
        await (await second).close();
      }
      await holder.close();
    }
  }
});

test('the log says when etcd cannot be kept out', {
  skip: process.platform !== 'linux' && 'this test needs Linux',
}, async () => {
  const root = scratchDir('datadir');
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (text: string) => void warnings.push(text) };
  await (
    await DataDirectory.open({ disk: new NodeDisk({ flockProgram: '/nowhere' }), logger }, layoutOf(root))
  ).close();
  assert.match(warnings.join(), /^etcd and etcdutl cannot be kept out/);
});
