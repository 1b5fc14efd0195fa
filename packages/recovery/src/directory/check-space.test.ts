import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk } from '@quorate/base';
import { layoutOf, writeFileDurably } from '@quorate/storage';
import { checkSpace, measureFiles } from './check-space.ts';

const mebibyte = 1024 * 1024;

test('a repair is refused if its copies do not fit on their volumes', async () => {
  const space = async (path: string) => ({
    totalBytes: (path === '/wal' ? 20 : 10) * mebibyte,
    availableBytes: 2.5 * mebibyte,
  });
  const disk = Object.assign(new MemoryDisk(), { space });
  const source = layoutOf('/copy');
  for (const path of [source.snap, source.wal, '/wal']) await disk.makeDirectory(path);
  for (const path of [source.database, `${source.wal}/0-0.wal`])
    await writeFileDurably(disk, path, new Uint8Array(mebibyte));
  const needed = await measureFiles(disk, source);
  await assert.rejects(
    checkSpace(disk, layoutOf('/missing'), needed),
    /the plan needs 3 MiB in \/, but 2 MiB are free/,
  );
  await checkSpace(disk, layoutOf('/missing', '/wal'), needed);
  await checkSpace(disk, layoutOf('/missing'), needed, mebibyte);
});
