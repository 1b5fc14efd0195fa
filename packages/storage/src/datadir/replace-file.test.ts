import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk, SeededRandom, silentLogger } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { openBackend } from '../backend/bbolt-backend.ts';
import { DataDirectory } from './data-directory.ts';
import { layoutOf } from './layout.ts';

const layout = layoutOf('C:\\My Data\\etcd');

async function open(disk: MemoryDisk) {
  await disk.makeDirectory('C:');
  await disk.syncDirectory('/');
  await DataDirectory.open({ disk, logger: silentLogger }, layout);
  return openBackend({ disk, clock: new NodeClock() }, layout.database, { onFatal() {} });
}

test("a disk with Windows' rules neither replaces an open file nor moves its directory", async () => {
  const disk = new MemoryDisk({ isWindows: true });
  await open(disk);
  await assert.rejects(disk.rename(layout.lock, layout.database), { code: 'io/EPERM' });
  await assert.rejects(disk.rename(layout.member, 'C:\\other'), { code: 'io/EPERM' });
});

test('a defragmentation on Windows keeps the data in a crash at every step', async () => {
  for (const mode of ['process', 'synced', 'torn'] as const) {
    for (let step = 0, hasCrashed = true; hasCrashed; step++) {
      const disk = new MemoryDisk({ isWindows: true });
      const backend = await open(disk);
      backend.putRevision(2, 0, false, Uint8Array.of(7));
      await backend.commit();
      let left = step;
      disk.onOperation = () => (left-- === 0 ? 'crash' : undefined);
      await backend.defragment().catch((error) => assert.ok(disk.isStopped, error));
      hasCrashed = left < 0;
      disk.onOperation = undefined;
      disk.crash(new SeededRandom(step), mode);
      assert.equal((await open(disk)).getRevision(2, 0)?.[0], 7, `${mode} at step ${step}`);
      assert.deepEqual(await disk.list(layout.snap), ['db']);
    }
  }
});
