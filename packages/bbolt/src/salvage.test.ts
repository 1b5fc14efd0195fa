import assert from 'node:assert/strict';
import { test } from 'node:test';
import { latin1FromBytes, latin1ToBytes, MemoryDisk } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { Database } from './database.ts';
import { DamagedFile, type LeafElement } from './salvage-file.ts';
import { DamagedTree } from './salvage-tree.ts';
import {
  addChecksums,
  branch,
  bucketAt,
  diskWith,
  emptySlot,
  inlineBucket,
  leaf,
  pageSize,
  patched,
  samplePages,
} from './testing/raw-pages.ts';

const clock = new ManualClock({ turns: 'automatic' });
const whole = 'a b m n o t u';

/** A question mark stands where elements may be missing. */
const textOf = (elements: Iterable<LeafElement | undefined>) =>
  Array.from(elements, (element) => (element === undefined ? '?' : latin1FromBytes(element.key))).join(' ');

async function sample(hasChecksums: boolean, slots: Record<number, Uint8Array> = {}): Promise<MemoryDisk> {
  const disk = await diskWith(samplePages());
  if (hasChecksums) await addChecksums({ disk, clock });
  for (const [id, bytes] of Object.entries(slots)) disk.damage('/db', Number(id) * pageSize, bytes);
  return disk;
}

async function scan(disk: MemoryDisk, unreadableId = -1) {
  const isUnreadable = (position: number) => position === unreadableId * pageSize;
  const file = await DamagedFile.scan({ disk, clock }, await disk.open('/db'), isUnreadable);
  const tree = new DamagedTree(file, file.commits[0] ?? 2);
  return { file, tree, keys: textOf(tree.elements('b')) };
}

test('the salvage of an intact file finds all pages, parts and values', async () => {
  for (const hasChecksums of [false, true]) {
    const { file, tree, keys } = await scan(await sample(hasChecksums));
    assert.deepEqual([keys, textOf(tree.elements('i')), textOf(tree.elements('missing'))], [whole, 'x y', '?']);
    assert.deepEqual([[...file.leaves.ids()], [...file.branches.ids()]], [[2, 4, 5, 8], [3]]);
    assert.deepEqual(
      [4, 5, 10].map((id) => file.slotsOf(id)),
      [1, 3, 0],
    );
    assert.deepEqual(
      Array.from(tree.parts('b'), ({ id, low, high }) => [id, low?.[0], high?.[0]]),
      [
        [4, undefined, 0x6d],
        [5, 0x6d, 0x74],
        [8, 0x74, undefined],
      ],
    );
    const values = file.leaf(5).elements.map(({ value, isBucket }) => isBucket || latin1FromBytes(value));
    assert.deepEqual(values, ['m', 'n'.repeat(2100), 'o']);
    assert.deepEqual([file.hasChecksums, tree.matchesStamp(), file.isRecorded(5)], Array(3).fill(hasChecksums));
    assert.deepEqual([file.isRecorded(9), file.isRecorded(10), file.repaired.size], [false, false, 0]);
    assert.deepEqual(tree.detachedLeaves(), []);
  }
});

test('without checksums, the salvage shows each loss that the structure reveals', async () => {
  const first = leaf(4, 'a', 'b');
  const cases: [string, Record<number, Uint8Array>, string][] = [
    ['a zeroed leaf', { 4: emptySlot() }, '? m n o t u'],
    ['a zeroed branch', { 3: emptySlot() }, '?'],
    ['a zeroed root', { 2: emptySlot() }, '?'],
    ['zeros in a long value', { 6: emptySlot() }, 'a b ? m n o t u'],
    ['a leaf in a long value', { 6: leaf(6, 'z') }, 'a b ? m o t u'],
    ['a branch in a long value', { 6: branch(6, { z: 4 }) }, 'a b ? m o t u'],
    ['a key of the next leaf', { 4: leaf(4, 'a', 'm') }, 'a ? m n o t u'],
    ['a key of the leaf before', { 8: leaf(8, 's', 'u') }, 'a b m n o ? u'],
    ['the id of another leaf', { 4: patched(first, 0, 9) }, '? m n o t u'],
    ['the id of another branch', { 3: branch(9, { a: 4 }) }, '?'],
    ['a lower count', { 4: patched(first, 10, 1) }, '? a m n o t u'],
    ['a huge value', { 4: patched(first, 47, 0x7f) }, '? a m n o t u'],
    ['a huge overflow', { 4: patched(first, 15, 0x7f) }, whole],
    ['a branch out of order', { 3: branch(3, { a: 4, t: 8, m: 5 }) }, '?'],
    ['a branch without children', { 3: branch(3, {}) }, '?'],
    ['a loop', { 3: branch(3, { a: 3 }) }, '?'],
    ['a child after the end', { 3: branch(3, { a: 4, m: 10, t: 8 }) }, 'a b ? t u'],
    ['a branch below its bounds', { 3: branch(3, { a: 4, t: 9 }), 9: branch(9, { m: 5, t: 8 }) }, 'a b ?'],
    ['a branch above its bounds', { 3: branch(3, { a: 9, m: 8 }), 9: branch(9, { a: 4, m: 5 }) }, '? t u'],
    ['a short bucket header', { 2: leaf(2, ['b', bucketAt(3).subarray(0, 15)]) }, '?'],
    ['a value instead of the bucket', { 2: leaf(2, ['b', latin1FromBytes(bucketAt(3))]) }, '?'],
    ['a bucket without its inline page', { 2: leaf(2, ['b', bucketAt(0)]) }, '?'],
    ['an inline page with a short value', { 2: leaf(2, ['b', patched(inlineBucket('x'), 44, 0)]) }, '? x'],
    ['an empty inline page', { 2: leaf(2, ['b', inlineBucket()]) }, ''],
    ['an inline page without data', { 2: leaf(2, ['b', inlineBucket(['', ''])]) }, ''],
  ];
  for (const [name, slots, expected] of cases)
    assert.equal((await scan(await sample(false, slots))).keys, expected, name);
});

test('the salvage leaves out the elements in unreadable and missing slots', async () => {
  const disk = await sample(false);
  const keysWithout = async (id?: number) => (await scan(disk, id)).keys;
  assert.deepEqual(await Promise.all([5, 6, 7].map(keysWithout)), ['a b ? t u', 'a b ? m o t u', 'a b ? m t u']);
  disk.cut('/db', 7 * pageSize + 500);
  assert.equal(await keysWithout(), 'a b ? m ?');
});

test('a value counts as doubtful from 512 zeros in a later slot on', async () => {
  for (const zeros of [511, 512]) {
    const { file } = await scan(await diskWith([leaf(2, ['k', '\0'.repeat(pageSize - 33 + zeros)])]));
    assert.equal(file.leaf(2).isWhole, zeros === 511);
  }
  const disk = await diskWith([leaf(2, ['b', bucketAt(3)]), leaf(3, ['k', '\0'.repeat(3000)])]);
  await addChecksums({ disk, clock });
  assert.equal((await scan(disk)).keys, 'k');
});

test('checksums let the salvage restore a flipped bit, and find a page that was written to another place', async () => {
  const [, parent, first] = samplePages() as [Uint8Array, Uint8Array, Uint8Array];
  const cases: [string, number, Record<number, Uint8Array>][] = [
    ['a flipped bit in the flags', 4, { 4: patched(first, 8, 3) }],
    ['a flipped bit in a key', 4, { 4: patched(first, 48, 0x60) }],
    ['a misplaced leaf', 4, { 4: emptySlot(), 9: first }],
    ['a misplaced branch', 3, { 3: emptySlot(), 9: parent }],
  ];
  for (const [name, id, slots] of cases) {
    const { file, tree, keys } = await scan(await sample(true, slots));
    assert.deepEqual([keys, [...file.repaired.keys()], tree.matchesStamp()], [whole, [id], true], name);
  }
  const disk = await sample(true);
  for (const id of [4, 6, 8]) disk.rot('/db', id * pageSize + 48, 2);
  const { file, keys } = await scan(disk);
  assert.deepEqual([keys, file.leaf(5).elements[1]?.value.every((byte) => byte === 0x6e)], [whole, true]);
  assert.equal((await scan(await sample(true, { 4: emptySlot(), 9: leaf(4, 'a') }))).keys, '? m n o t u');
});

test('checksums reveal a plausible wrong page, and the intact elements of a damaged leaf', async () => {
  const { file, tree, keys } = await scan(await sample(true, { 4: leaf(4, 'a', 'c', 'd'), 6: latin1ToBytes('wrong') }));
  assert.deepEqual([keys, tree.matchesStamp()], ['? ? t u', false]);
  assert.deepEqual(
    [4, 5, 8].map((id) => [file.isRecorded(id), textOf(file.leaf(id).elements), file.leaf(id).isWhole]),
    [
      [false, '', false],
      [false, 'm o', false],
      [true, 't u', true],
    ],
  );
});

test('the leaves below a lost branch count only if all of them are intact', async () => {
  const detached = async (disk: MemoryDisk) => (await scan(disk)).tree.detachedLeaves();
  assert.deepEqual(await detached(await sample(true, { 3: emptySlot() })), [4, 5, 8]);
  assert.deepEqual(await detached(await sample(true, { 3: emptySlot(), 7: emptySlot() })), []);
  assert.deepEqual(await detached(await sample(false, { 3: emptySlot() })), []);
});

test('the salvage lists the two newest, the kept and the foreign commits from new to old', async () => {
  const disk = await sample(true);
  const commit = async (count: number, checksums: boolean) => {
    const database = await Database.open({ disk, clock }, '/db', { checksums });
    database.saveChecksums('/db', { ageMs: 1000, bytesMax: 1e6 });
    for (let i = 0; i < count; i++) await database.beginWrite().commit();
    await database.close();
  };
  const commits = async () =>
    (await scan(disk)).file.commits.map(({ meta, checksums }) => `${meta.txid}${checksums ? '' : ' foreign'}`);
  assert.deepEqual(await commits(), ['3', '2', '2 foreign']);
  await commit(3, true);
  assert.deepEqual(await commits(), ['6', '5', '2']);
  await commit(2, false);
  assert.deepEqual(await commits(), ['8 foreign', '7 foreign', '6', '5', '2']);
  for (const id of [0, 1]) disk.damage('/db', id * pageSize, emptySlot());
  assert.deepEqual([await commits(), (await scan(disk)).keys], [['6', '5', '2'], whole]);
});

test('the salvage finds the page size without the first meta page, and without both', async () => {
  for (const size of [1024, 4096, 16_384]) {
    const disk = new MemoryDisk();
    await (await Database.open({ disk, clock }, '/db', { pageSize: size })).close();
    for (const id of [0, 1]) {
      disk.damage('/db', id * size, emptySlot());
      const { file } = await scan(disk);
      assert.deepEqual([file.pageSize, file.commits.length], [size, 1 - id]);
    }
  }
});
