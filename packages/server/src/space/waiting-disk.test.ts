import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type DiskOperation, MemoryDisk, type OpenOptions } from '@quorate/base';
import { WaitingDisk } from './waiting-disk.ts';

const create = { write: true, create: true };

function setUp() {
  const [inner, waits] = [new MemoryDisk(), [] as string[]];
  const disk = new WaitingDisk(inner, (path, _error, repeat) => {
    waits.push(path);
    return repeat();
  });
  const failOnce = (failing: DiskOperation) => {
    inner.onOperation = (operation) => {
      if (operation !== failing) return undefined;
      inner.onOperation = undefined;
      return 'no-space';
    };
  };
  return { inner, disk, waits, failOnce };
}

test('each kind of change waits for space under the current name of its file', async () => {
  const { inner, disk, waits, failOnce } = setUp();
  failOnce('make-directory');
  await disk.makeDirectory('/d');
  failOnce('create');
  await disk.open('/d/lock', { ...create, isLockFile: true });
  failOnce('create');
  const file = await disk.open('/d/copy', create);
  const other = await disk.open('/d/other', create);
  failOnce('rename');
  await disk.rename('/d/copy', '/d/db');
  failOnce('truncate');
  await file.truncate(2);
  failOnce('write');
  await other.write([Uint8Array.of(1)], 0);
  assert.deepEqual(waits, ['/d', '/d/lock', '/d/copy', '/d/db', '/d/db', '/d/other']);
  assert.deepEqual([file.size(), other.size(), await inner.list('/d')], [2, 1, ['db', 'lock', 'other']]);
});

test('a file for writing survives a lack of space, and keeps the abilities of the disk', async () => {
  const { inner, disk } = setUp();
  const [open, survives] = [inner.open.bind(inner), [] as unknown[]];
  inner.open = async (path: string, options?: OpenOptions) => {
    survives.push(options?.survivesNoSpace);
    return Object.assign(await open(path, options), { isUnlinked: async () => false });
  };
  const file = await disk.open('/file', create);
  await disk.open('/file');
  await disk.open('/lock', { ...create, isLockFile: true });
  assert.deepEqual(survives, [true, undefined, undefined]);
  await file.write([Uint8Array.of(1)], 0);
  await file.sync();
  const results = [file.readUncached?.(new Uint8Array(4), 0), file.isAt?.('/file'), file.isUnlinked?.()];
  assert.deepEqual(await Promise.all(results), [1, true, false]);
});
