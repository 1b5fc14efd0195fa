import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CodedError, type DiskFile } from '@quorate/base';
import { withFiles } from '../testing/disk-files.ts';
import { TolerantDisk } from './tolerant-disk.ts';

const content = Uint8Array.from({ length: 3 * 4096 + 100 }, (_, i) => 1 + (i % 251));

/** Each read that touches the second block fails. */
async function failingDisk(code = 'io/EIO') {
  const disk = await withFiles([['/d/file', content]]);
  const open = disk.open.bind(disk);
  const counts = { failures: 0 };
  disk.readFile = () => Promise.reject(new CodedError(code, ''));
  disk.open = async (path, options) => {
    const file = await open(path, options);
    const readSync = file.readSync.bind(file);
    const checked: DiskFile['readSync'] = (target, position) => {
      if (position >= 8192 || position + target.length <= 4096) return readSync(target, position);
      counts.failures++;
      throw new CodedError(code, '');
    };
    return Object.assign(file, {
      readSync: checked,
      read: async (...given: [Uint8Array, number]) => checked(...given),
    });
  };
  return { disk, counts };
}

test('an unreadable block consists of the filler, and the device is not asked for it again', async () => {
  const expected = content.slice().fill(7, 4096, 8192);
  for (const method of ['read', 'readSync'] as const) {
    const { disk, counts } = await failingDisk();
    const tolerant = new TolerantDisk(disk, { filler: 7 });
    const file = await tolerant.open('/d/file');
    for (const [name, start, length] of [
      ['across the block', 4000, 9000],
      ['the block before it', 0, 4096],
      ['across its start', 4095, 2],
      ['across its end', 8191, 2],
      ['inside the block', 5000, 1],
      ['far after the block', 20_000, 5],
    ] as const) {
      const target = new Uint8Array(length);
      const count = await file[method](target, start);
      assert.deepEqual(target.subarray(0, count), expected.subarray(start, start + length), `${method}: ${name}`);
    }
    assert.deepEqual([await tolerant.readFile('/d/file'), counts.failures], [expected, 2]);
    const hasFailed = (start: number, length: number) => tolerant.hasFailed('/d/file', start, length);
    assert.deepEqual(
      [hasFailed(0, 4096), hasFailed(0, 4097), hasFailed(8191, 1), hasFailed(8192, 9)],
      [false, true, true, false],
    );
  }
});

test('other errors pass', async () => {
  const tolerant = new TolerantDisk((await failingDisk('io/EBADF')).disk);
  const file = await tolerant.open('/d/file');
  await assert.rejects(file.read(new Uint8Array(1), 5000), { code: 'io/EBADF' });
  await assert.rejects(tolerant.readFile('/d/file'), { code: 'io/EBADF' });
  assert.deepEqual([tolerant.failures.size, tolerant.isWindows], [0, false]);
});

test('only a writable disk changes files, and a renamed file loses its failures', async () => {
  const { disk } = await failingDisk();
  const [reading, writing] = [new TolerantDisk(disk), new TolerantDisk(disk, { isWritable: true })];
  const changes = [
    reading.open('/d/file', { write: true }),
    reading.rename('/d/file', '/d/new'),
    reading.removeAll('/d'),
  ];
  await Promise.all(changes.map((change) => assert.rejects(change, /changes no file/)));
  await writing.readFile('/d/file');
  await writing.rename('/d/file', '/d/new');
  assert.deepEqual([await disk.list('/d'), writing.failures.size], [['new'], 0]);
});
