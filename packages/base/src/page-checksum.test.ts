import assert from 'node:assert/strict';
import { test } from 'node:test';
import { flipBack, isCompiled, pageChecksum, pageChecksums, plainPageChecksum, plainParity } from './page-checksum.ts';
import { SeededRandom } from './random.ts';

const random = new SeededRandom(1);
const bytes = Uint8Array.from({ length: 65_536 + 7 }, () => random.nextUint32());

test('the checksum of a page is the same with and without WebAssembly', () => {
  assert.ok(isCompiled);
  for (const size of [512, 4096, 65_536]) {
    for (const start of [0, 7]) assert.equal(pageChecksum(bytes, start, size), plainPageChecksum(bytes, start, size));
  }
});

test('each of many pages gets its own checksum', () => {
  const pages = Uint8Array.from({ length: 3 * 65_536 }, () => random.nextUint32());
  for (const size of [512, 1536, 4096, 65_536]) {
    const wanted = Array.from({ length: pages.length / size }, (_, i) => plainPageChecksum(pages, i * size, size));
    const found = new Uint32Array(wanted.length + 2);
    const parities = new Uint8Array(wanted.length + 1);
    pageChecksums(pages, size, found, 1, parities);
    assert.deepEqual(
      [...parities],
      [0, ...wanted.map((_, i) => plainParity(pages.subarray(i * size, (i + 1) * size)))],
    );
    assert.deepEqual([...found], [0, ...wanted, 0]);
  }
});

test('the checksum of a page keeps its stored values', () => {
  assert.deepEqual(
    [pageChecksum(new Uint8Array(4096), 0, 4096), pageChecksum(bytes, 0, 4096)],
    [4_078_361_805, 2_521_095_175],
  );
});

test('each flipped bit and each exchange of two sectors changes the checksum', () => {
  const page = bytes.slice(0, 4096);
  const right = pageChecksum(page, 0, 4096);
  for (let bit = 0; bit < 8 * 4096; bit++) {
    page[bit >>> 3] = (page[bit >>> 3] as number) ^ (1 << (bit & 7));
    assert.notEqual(pageChecksum(page, 0, 4096), right);
    page[bit >>> 3] = bytes[bit >>> 3] as number;
  }
  for (let sector = 512; sector < 4096; sector += 512) {
    const changed = page.slice().copyWithin(0, sector, sector + 512);
    changed.set(page.subarray(0, 512), sector);
    assert.notEqual(pageChecksum(changed, 0, 4096), right);
  }
});

test('the checksum finds a flipped bit at any place, and leaves a page with two flipped bits unchanged', () => {
  const right = bytes.slice(0, 4096);
  const checksum = pageChecksum(right, 0, 4096);
  const flipped = (...bits: number[]) => {
    const page = right.slice();
    for (const bit of bits) page[bit >>> 3] = (page[bit >>> 3] as number) ^ (1 << (bit & 7));
    return page;
  };
  for (let bit = 0; bit < 8 * 4096; bit += 151) {
    const [once, twice] = [flipped(bit), flipped(bit, bit ^ 1)];
    assert.deepEqual(
      [once, twice].map((page) => flipBack(page, checksum, plainParity(right))),
      [true, false],
    );
    assert.ok(Buffer.from(once).equals(right) && Buffer.from(twice).equals(flipped(bit, bit ^ 1)));
  }
});
