import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk } from '@quorate/base';
import { encodeFreelist, freelistBytes, readFreelist } from './freelist.ts';
import { chooseMeta, decodeMeta, encodeMeta, type Meta, metaBytes } from './meta.ts';
import { freelist, pageSize, patched } from './testing/raw-pages.ts';

const plain: Meta = { pageSize, rootId: 4, rootSequence: 7, freelistId: undefined, highWaterMark: 9, txid: 5 };
const stamp = { digest: 0xdead_beef, mark: { index: 2 ** 40 + 1, checksum: 0xfeed_f00d } };

function encoded(meta: Meta, position = 0): Uint8Array {
  const bytes = new Uint8Array(position + metaBytes).fill(0xaa);
  encodeMeta(meta, 1, bytes, position);
  return bytes;
}

test('a meta page keeps each value up to its bounds, at any position', () => {
  const changes: Partial<Meta>[] = [
    { stamp },
    { pageSize: 512, txid: 0, rootSequence: 0 },
    { pageSize: 65_536, highWaterMark: 2 ** 31 - 1 },
    { rootId: 2, highWaterMark: 3 },
    { rootId: 8, freelistId: 2 },
    { freelistId: 8 },
    { freelistId: 0xff, highWaterMark: 0x100 },
  ];
  for (const change of changes)
    for (const position of [0, pageSize])
      assert.deepEqual(decodeMeta(encoded({ ...plain, ...change }, position), position), { ...plain, ...change });
  assert.deepEqual([...encoded(plain, 200).subarray(199, 210)], [0xaa, 1, 0, 0, 0, 0, 0, 0, 0, 4, 0]);
});

test('a meta page with the right checksum and an impossible value is corrupt', () => {
  const changes: Partial<Meta>[] = [
    ...[256, 1000, 131_072].map((size) => ({ pageSize: size })),
    { highWaterMark: 2 ** 31 },
    ...[1, 9].flatMap((id) => [{ rootId: id }, { freelistId: id }]),
    { txid: 2 ** 60 },
    { rootSequence: 2 ** 60 },
  ];
  for (const change of changes)
    assert.throws(() => decodeMeta(encoded({ ...plain, ...change }), 0), { code: 'bbolt/corrupt' });
});

test('damage to a meta page gives the fault of its field, and damage to the stamp spares the rest', () => {
  const bytes = encoded({ ...plain, stamp });
  for (let at = 16; at < metaBytes; at++) {
    const fault = at < 20 ? 'invalid' : at < 24 ? 'version' : 'checksum';
    const found = decodeMeta(patched(bytes, at, (bytes[at] as number) ^ 1), 0);
    assert.deepEqual(found, at < 80 ? fault : { ...plain, hasBrokenStamp: true }, `byte ${at}`);
  }
  assert.deepEqual(decodeMeta(bytes.subarray(0, 80), 0), plain);
  assert.equal(decodeMeta(bytes.subarray(0, 79), 0), 'invalid');
});

test('a reader chooses the newer valid meta page, and otherwise reports the fault of the first', () => {
  const newer = { ...plain, txid: 6 };
  for (const other of [plain, 'checksum'] as const)
    assert.deepEqual([chooseMeta(newer, other), chooseMeta(other, newer)], [newer, newer]);
  for (const fault of ['invalid', 'version', 'checksum'] as const)
    assert.throws(() => chooseMeta(fault, 'invalid'), { code: `bbolt/${fault}` });
});

test('a list of free pages has the layout of bbolt, and an extra count from 65535 ids on', async () => {
  const short = new Uint8Array(pageSize).fill(0xaa);
  encodeFreelist([3, 300], 7, 1, short);
  assert.deepEqual([...short], [...freelist(7, 3, 300)]);
  for (const [name, count, size] of [
    ['a list that fills one page', 126, 1024],
    ['the longest list without an extra count', 65_534, 524_288],
    ['the shortest list with an extra count', 65_535, 524_304],
  ] as const) {
    assert.equal(freelistBytes(count), size, name);
    const [ids, slots] = [Array.from({ length: count }, (_, i) => i + 2), Math.ceil(size / pageSize)];
    const bytes = new Uint8Array(slots * pageSize);
    encodeFreelist(ids, 2, slots, bytes);
    const file = await new MemoryDisk().open('/db', { write: true, create: true });
    await file.write([bytes], 2 * pageSize);
    const found = await readFreelist(file, pageSize, 2, count + 2);
    assert.ok(found.slots === slots && found.ids.length === count && found.ids.every((id, i) => id === i + 2), name);
  }
});
