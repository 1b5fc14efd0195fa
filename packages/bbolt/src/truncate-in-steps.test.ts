import assert from 'node:assert/strict';
import fs from 'node:fs';
import { test } from 'node:test';
import { MemoryDisk } from '@quorate/base';
import { NodeClock, NodeDisk } from '@quorate/base/node';
import { scratchDir } from '@quorate/harness';
import { Database } from './database.ts';
import { freeInSteps } from './truncate-in-steps.ts';

const mebibyte = 1024 * 1024;

test('a large file is freed in steps, each with its own sync', async () => {
  const disk = new MemoryDisk();
  const file = await disk.open('/file', { write: true, create: true });
  await file.truncate(50 * mebibyte);
  const syncedSizes: number[] = [];
  disk.onOperation = (operation) => void (operation === 'datasync' && syncedSizes.push(file.size() / mebibyte));
  await freeInSteps(file);
  assert.deepEqual(syncedSizes, [34, 18, 16]);
});

test('a program that has begun to copy a database gets the whole file, although another file replaces it', async () => {
  const path = `${scratchDir('replaced')}/db`;
  const database = await Database.open({ disk: new NodeDisk(), clock: new NodeClock() }, path);
  fs.truncateSync(path, 50 * mebibyte);
  const copier = fs.openSync(path, 'r');
  fs.unlinkSync(path);
  await database.markReplaced();
  await database.close();
  assert.equal(fs.fstatSync(copier).size / mebibyte, 50);
  fs.closeSync(copier);
});
