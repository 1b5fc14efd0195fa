import assert from 'node:assert/strict';
import fs from 'node:fs';
import { test } from 'node:test';
import { type Disk, MemoryDisk } from '@quorate/base';
import { NodeClock, NodeDisk } from '@quorate/base/node';
import { scratchDir } from '@quorate/harness';
import { openBackend } from './bbolt-backend.ts';

const clock = new NodeClock();
const options = { onFatal: assert.ifError, lockTimeoutMs: 0 };
const value = new Uint8Array(50_000).fill(7);
const copyPath = '/db.tmp.defragment';

async function openFilled(disk: Disk, path: string) {
  const backend = await openBackend({ disk, clock }, path, options);
  backend.putRevision(2, 0, false, value.slice());
  await backend.commit();
  return backend;
}

async function assertWhole(disk: Disk, path: string): Promise<void> {
  const backend = await openBackend({ disk, clock }, path, options);
  assert.equal(Buffer.compare(backend.getRevision(2, 0) ?? new Uint8Array(), value), 0);
  await backend.close();
}

const disturbances: Record<string, [code: string | undefined, disturb: (disk: MemoryDisk) => Promise<void>]> = {
  'another program opens the database': [
    undefined,
    (disk) => assert.rejects(openBackend({ disk, clock }, '/db', options), { code: 'bbolt/timeout' }),
  ],
  'the copy is deleted': ['disk/not-found', (disk) => disk.remove(copyPath)],
  'a bit of the copy flips': ['bbolt/corrupt', async (disk) => disk.rot(copyPath, 30_000, 1)],
  'another database takes the name of the copy': [
    'backend/bad-copy',
    async (disk) => {
      await (await openBackend({ disk, clock }, '/other', options)).close();
      await disk.rename('/other', copyPath);
    },
  ],
};

for (const [name, [code, disturb]] of Object.entries(disturbances)) {
  test(`a defragmentation keeps the data when ${name}`, async () => {
    const disk: MemoryDisk = new MemoryDisk({
      settle: (operation, path) => (operation === 'sync' && path === copyPath ? disturb(disk) : undefined),
    });
    const backend = await openFilled(disk, '/db');
    if (code === undefined) await backend.defragment();
    else await assert.rejects(backend.defragment(), { code });
    await backend.close();
    assert.deepEqual(await disk.list('/'), ['db']);
    await assertWhole(disk, '/db');
  });
}

test('a replaced file is no database for a program that has it open, unless a hard link keeps it', async () => {
  const directory = scratchDir('replaced');
  const [disk, path] = [new NodeDisk(), `${directory}/db`];
  const backend = await openFilled(disk, path);
  fs.linkSync(path, `${directory}/backup`);
  await backend.defragment();
  const waiting = fs.openSync(path, 'r');
  await backend.defragment();
  await backend.close();
  fs.writeFileSync(`${directory}/seen`, fs.readFileSync(waiting));
  fs.closeSync(waiting);
  await assert.rejects(assertWhole(disk, `${directory}/seen`), { code: 'bbolt/invalid' });
  await assertWhole(disk, `${directory}/backup`);
});
