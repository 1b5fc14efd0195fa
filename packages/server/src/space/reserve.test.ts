import assert from 'node:assert/strict';
import { test } from 'node:test';
import { deflateSync } from 'node:zlib';
import { MemoryDisk, SeededRandom } from '@quorate/base';
import { sizeOf } from '@quorate/recovery';
import { Reserve, reserveBytesFor } from './reserve.ts';

const pieceBytes = 256 * 1024;
const path = '/reserve';

function setUp() {
  // Windows renames no open file, which shows whether the reserve has closed its file.
  const disk = new MemoryDisk({ isWindows: true });
  const sizes = async () => {
    const exists = await disk.exists(path);
    if (exists) await disk.rename(path, path);
    return [reserve.bytes, exists ? await sizeOf(disk, path) : undefined];
  };
  const reserve = new Reserve(disk, path);
  return { disk, reserve, sizes };
}

test('the reserve is a sixteenth of the volume in whole pieces, and at most 32 MiB', () => {
  const pieces = [15, 16, 47, 4096].map((count) => reserveBytesFor(count * pieceBytes) / pieceBytes);
  assert.deepEqual(pieces, [0, 1, 2, 128]);
});

test('the reserve takes its space also on a file system that compresses, and gives it back durably', async () => {
  const { disk, reserve, sizes } = setUp();
  await reserve.release();
  assert.deepEqual(await sizes(), [undefined, undefined]);
  assert.equal(await reserve.fill(pieceBytes), true);
  assert.ok(deflateSync(await disk.readFile(path), { level: 1 }).length > 0.99 * pieceBytes);
  assert.equal(await reserve.fill(2 * pieceBytes), true);
  assert.deepEqual([await sizes(), disk.operations('write')], [[2 * pieceBytes, 2 * pieceBytes], 2]);
  await disk.syncDirectory('/');
  for (let i = 0; i < 2; i++) await reserve.release();
  assert.deepEqual([await sizes(), disk.operations('truncate')], [[0, 0], 1]);
  disk.crash(new SeededRandom(1), 'synced');
  assert.deepEqual(await sizes(), [0, 0]);
});

test('the reserve notices that an operator has cut or deleted its file', async () => {
  const { disk, reserve, sizes } = setUp();
  await reserve.fill(pieceBytes);
  disk.cut(path, 5);
  await reserve.load();
  assert.deepEqual(await sizes(), [5, 5]);
  await disk.remove(path);
  await reserve.load();
  assert.deepEqual(await sizes(), [undefined, undefined]);
});

test('a reserve that does not fit takes no space, and its file exists only if it has existed before', async () => {
  for (const existed of [false, true]) {
    const { disk, reserve, sizes } = setUp();
    if (existed) await reserve.fill(0);
    disk.onOperation = (operation) => (operation === 'write' && disk.operations('write') > 1 ? 'no-space' : undefined);
    await assert.rejects(reserve.fill(2 * pieceBytes), { code: 'disk/no-space' });
    assert.deepEqual(await sizes(), existed ? [0, 0] : [undefined, undefined]);
  }
});

test('a release interrupts the writing of the reserve, also in the last piece', async () => {
  for (const pieces of [1, 3]) {
    const { disk, reserve, sizes } = setUp();
    disk.onOperation = (operation) => void (operation === 'write' && reserve.release());
    assert.equal(await reserve.fill(pieces * pieceBytes), false);
    await reserve.interrupt();
    assert.deepEqual([await sizes(), disk.operations('write')], [[0, 0], 1]);
  }
});
