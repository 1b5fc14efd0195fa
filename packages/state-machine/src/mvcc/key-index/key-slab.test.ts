import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compareBytes, latin1ToBytes } from '@quorate/base';
import { headOf, KeySlab } from './key-slab.ts';

const mebibyte = 1 << 20;
const source = Uint8Array.from({ length: 70_000 }, (_, i) => (i * 7) % 251);

test('keys of any length keep their bytes beside each other, and are copied to any position', () => {
  const slab = new KeySlab();
  const lengths = [0, 1, 8, 9, 64, 65, 255, 256, 257, 512, 513, 65_535, 65_536, 65_537].flatMap((one) => [one, one]);
  const refs = lengths.map((length, i) => slab.allocate(source, i, i + length));
  assert.equal(new Set(refs).size, refs.length);
  for (const [i, length] of lengths.entries()) {
    for (const ref of [refs[i] as number, slab.duplicate(refs[i] as number, length)]) {
      const [target, expected] = [new Uint8Array(length + 6).fill(255), new Uint8Array(length + 6).fill(255)];
      expected.set(source.subarray(i, i + length), 3);
      assert.equal(slab.copyTo(ref, length, target, 3), 3 + length);
      assert.equal(Buffer.compare(target, expected), 0, `length ${length}`);
    }
  }
});

test('a key takes the next multiple of 8 bytes up to 256 bytes, and then the next power of two', () => {
  const sizes = { 0: 8, 1: 8, 8: 8, 9: 16, 248: 248, 249: 256, 256: 256, 257: 512, 512: 512, 513: 1024, 65536: 65_536 };
  const slab = new KeySlab();
  for (const [length, size] of Object.entries(sizes)) {
    const [first, second] = [slab.allocate(source, 5, 5 + Number(length)), slab.allocate(source, 0, 1)];
    assert.equal(slab.positionOf(second) - slab.positionOf(first), size, `length ${length}`);
    slab.release(first, Number(length));
    assert.equal(slab.allocate(source, 0, size), first, 'a key of the same class reuses the place');
  }
});

test('the slab fills a chunk before it adds one, and frees the chunk of a very long key', () => {
  const slab = new KeySlab();
  for (let i = 0; i < 16; i++) slab.allocate(source, 0, 65_536);
  assert.equal(slab.bytes, mebibyte);
  slab.allocate(source, 0, 1);
  const long = slab.allocate(source, 0, 65_537);
  assert.equal(slab.bytes, 2 * mebibyte + 65_537);
  assert.doesNotThrow(() => slab.views[2]?.getInt32(65_537), 'a head can be read at the end of a key');
  slab.release(long, 65_537);
  assert.deepEqual([slab.bytes, slab.chunkOf(long).length], [2 * mebibyte, 0]);
  assert.equal(slab.allocate(source, 0, 70_000), long);
});

test('comparisons and heads follow the byte order, and read nothing beside the keys', () => {
  const short = ['', '\0', 'a', 'a\0', 'ab', 'abc', 'abcd', 'abcde', 'abcdf', 'abd', 'b\xff\xff\xff\xff', '\xffa'];
  // Native code compares long keys.
  const texts = [...short, ...short.map((text) => 'k'.repeat(126) + text)];
  const slab = new KeySlab();
  for (const stored of texts) {
    const framedStored = latin1ToBytes(`..${stored}!!!!`);
    const ref = slab.allocate(framedStored, 2, 2 + stored.length);
    for (let prefix = 0; prefix <= stored.length; prefix++) {
      const head = Buffer.from(stored.slice(prefix).padEnd(4, '\0'), 'latin1').readUint32BE();
      assert.equal(slab.headOf(ref, stored.length, prefix), head);
      assert.equal(headOf(framedStored, 2, 2 + stored.length, prefix), head);
    }
    for (const other of texts) {
      const part = [latin1ToBytes(`..${other}c`), 2, 2 + other.length] as const;
      const orderOf = (a: string, b: string) => Math.sign(compareBytes(latin1ToBytes(a), latin1ToBytes(b)));
      assert.equal(Math.sign(slab.compare(ref, stored.length, ...part, 0)), orderOf(stored, other));
      const shared = [...stored, 'end'].findIndex((character, i) => character !== other[i]);
      assert.equal(slab.sharedLength(ref, stored.length, slab.allocate(...part), other.length), shared);
      assert.equal(Math.sign(slab.compare(ref, stored.length, ...part, shared)), orderOf(stored, other));
      assert.equal(slab.equals(ref, stored.length, ...part), stored === other);
      const prefixOrder = orderOf(stored, other.slice(0, stored.length));
      assert.equal(Math.sign(slab.comparePrefix(ref, stored.length, ...part)), prefixOrder);
    }
  }
});
