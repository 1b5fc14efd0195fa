import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type DiskOperation, hasCode, MemoryDisk } from '@quorate/base';
import { ZeroFiller } from './zero-filler.ts';

const pieceBytes = 128 * 1024;
const create = { write: true, create: true } as const;

/** Returns a file whose writes and syncs complete only on `release()`. */
async function blockedFile() {
  const waiting: (() => void)[] = [];
  const blocked = new Set<DiskOperation>(['write', 'datasync']);
  const disk = new MemoryDisk({
    settle: (operation) => (blocked.has(operation) ? new Promise((resolve) => waiting.push(resolve)) : undefined),
  });
  return {
    disk,
    file: await disk.open('/segment', create),
    /** Completes the oldest waiting operation. */
    async release() {
      waiting.shift()?.();
      await new Promise(setImmediate);
    },
  };
}

/** Reserves `count` writes of `bytes` from `start` on, as the log does. @returns the position after them */
function reserveWrites(filler: ZeroFiller, start: number, count: number, bytes: number): number {
  for (let at = start; at < start + count * bytes; at += bytes) {
    assert.equal(filler.reserve(at, at + bytes), undefined);
    filler.fillAhead();
  }
  return start + count * bytes;
}

test('a log gets its next blocks without a gap', async () => {
  const file = await new MemoryDisk().open('/segment', create);
  const filler = new ZeroFiller(file, 100 * pieceBytes, assert.ifError);
  const settle = async () => {
    for (let turn = 0; turn < 20; turn++) await new Promise(setImmediate);
  };
  const position = reserveWrites(filler, 0, 16, 1024);
  await settle();
  assert.equal(filler.allocatedBytes, 0);
  filler.fillUpTo(position, position + 4 * pieceBytes);
  await settle();
  assert.equal(filler.allocatedBytes, 4 * pieceBytes);
});

test('the log waits only for a zero write that covers its own position', async () => {
  const { disk, file, release } = await blockedFile();
  const filler = new ZeroFiller(file, 4 * pieceBytes, assert.ifError);
  const position = reserveWrites(filler, 0, 20, 1024);
  let hasWaited = false;
  const waiting = filler.reserve(position, position + 5000)?.then(() => {
    hasWaited = true;
  });
  await release();
  assert.equal(hasWaited, false);
  await release();
  await waiting;
  assert.equal(hasWaited, true);
  assert.equal(disk.operations('write'), 1);
});

test('the filler stays ahead of short writes, and within the segment', async () => {
  const disk = new MemoryDisk();
  const file = await disk.open('/segment', create);
  const size = 3 * pieceBytes;
  const filler = new ZeroFiller(file, size, assert.ifError);
  for (let at = 0; at < size; at += 1024) {
    if (at > 16 * 1024) assert.ok(file.size() >= at + 1024 && file.size() <= at + 2 * pieceBytes, `at ${at}`);
    await file.write([new Uint8Array(1024).fill(1)], at);
    reserveWrites(filler, at, 1, 1024);
    await new Promise(setImmediate);
  }
  await filler.stop();
  assert.deepEqual(await disk.readFile('/segment'), new Uint8Array(size).fill(1));
});

test('a log with long writes among its short ones gets zeros only if the average is short', async () => {
  for (const longBytes of [10_000, 30_000]) {
    const disk = new MemoryDisk();
    const filler = new ZeroFiller(await disk.open('/segment', create), 100 * pieceBytes, assert.ifError);
    for (let at = 0; at < 10 * pieceBytes && disk.operations('write') === 0; await new Promise(setImmediate))
      at = reserveWrites(filler, reserveWrites(filler, at, 1, longBytes), 1, 100);
    await filler.stop();
    assert.equal(disk.operations('write') > 0, longBytes === 10_000);
  }
});

test('a failed write is reported, but a full disk only stops the filling', async () => {
  for (const fault of ['fail', 'no-space'] as const) {
    const disk = new MemoryDisk({ onOperation: (operation) => (operation === 'write' ? fault : undefined) });
    const errors: unknown[] = [];
    const filler = new ZeroFiller(await disk.open('/segment', create), 4 * pieceBytes, (error) => errors.push(error));
    const position = reserveWrites(filler, 0, 16, 1024);
    await new Promise(setImmediate);
    assert.deepEqual(
      errors.map((error) => hasCode(error, 'io/EIO')),
      fault === 'fail' ? [true] : [],
    );
    reserveWrites(filler, position, 300, 1024);
    assert.equal(disk.operations('write'), 1);
  }
});
