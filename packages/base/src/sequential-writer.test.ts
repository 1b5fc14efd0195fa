import assert from 'node:assert/strict';
import { test } from 'node:test';
import { concatBytes, hasCode, MemoryDisk, SequentialWriter } from './index.ts';

const create = { write: true, create: true } as const;
const mebibyte = 1024 * 1024;
const nextTurn = () => new Promise<void>((resolve) => setImmediate(resolve));

test('the file gets all bytes in order although the caller reuses its memory, and is synced in steps', async () => {
  const disk = new MemoryDisk({ settle: nextTurn });
  const parts = [new Uint8Array(7)];
  const reused = new Uint8Array(3 * mebibyte);
  await SequentialWriter.run(await disk.open('/file', create), 7, async (writer) => {
    for (const length of [0, 1, mebibyte - 1, 3 * mebibyte, 65_536, 2 * mebibyte + 5, 3 * mebibyte, 9]) {
      const part = reused.subarray(0, length).fill(parts.length);
      parts.push(part.slice());
      await writer.append(part);
    }
  });
  assert.equal(Buffer.compare(await disk.readFile('/file'), concatBytes(parts)), 0);
  assert.equal(disk.operations('datasync'), 2);
});

test('a failed write fails the run, whether it is the last one or not', async () => {
  for (const length of [10, mebibyte, 5 * mebibyte]) {
    const disk = new MemoryDisk({ onOperation: (operation) => (operation === 'write' ? 'no-space' : undefined) });
    const run = SequentialWriter.run(await disk.open('/file', create), 0, (writer) =>
      writer.append(new Uint8Array(length)),
    );
    await assert.rejects(run, (error) => hasCode(error, 'disk/no-space'));
    assert.equal(disk.operations('write'), 1);
  }
});

test('a failed producer leaves no write running', async () => {
  const disk = new MemoryDisk({ settle: nextTurn });
  const file = await disk.open('/file', create);
  let isWritten = false;
  const write = file.write.bind(file);
  file.write = async (...args) => {
    await write(...args);
    isWritten = true;
  };
  const run = SequentialWriter.run(file, 0, async (writer) => {
    await writer.append(new Uint8Array(mebibyte));
    throw new Error('no more');
  });
  await assert.rejects(run, /no more/);
  assert.equal(isWritten, true);
});
