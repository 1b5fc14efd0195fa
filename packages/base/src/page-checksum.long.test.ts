import assert from 'node:assert/strict';
import { test } from 'node:test';
import { flipBack, Parity, pageChecksum, plainParity } from './page-checksum.ts';
import { nextBelow, SeededRandom } from './random.ts';

const random = new SeededRandom(1);
const page = Uint8Array.from({ length: 4096 }, () => random.nextUint32());
const [checksum, parity] = [pageChecksum(page, 0, 4096), plainParity(page)];
const randomPairs = Number(process.env.QUORATE_ROUNDS ?? 20_000);

function flip(bit: number): void {
  page[bit >>> 3] = (page[bit >>> 3] as number) ^ (1 << (bit & 7));
}

function assertRefused(first: number, second: number, known = parity): void {
  flip(first);
  flip(second);
  if (pageChecksum(page, 0, 4096) === checksum || flipBack(page, checksum, known))
    assert.fail(`the bits ${first} and ${second} give a wrong page`);
  flip(first);
  flip(second);
}

/** Returns the position of a bit of the first column. */
const inColumn = (index: number): number => 1024 * (index >>> 5) + (index & 31);

function assertPairsRefused(known: number): void {
  const step = randomPairs >= 1_000_000 ? 1 : 31;
  for (let first = 0; first < 1024; first += step)
    for (let second = first + 1; second < 1024; second++) assertRefused(inColumn(first), inColumn(second), known);
}

test('two flipped bits are detected, and never repaired', () => {
  assertPairsRefused(parity);
  for (let i = 0; i < randomPairs; i++) {
    const first = nextBelow(random, 32_768);
    assertRefused(first, (first + 1 + nextBelow(random, 32_767)) % 32_768);
  }
});

test('without a parity, two flipped bits of a column are never repaired', () => assertPairsRefused(Parity.unknown));

test('without a parity, most bits are repaired, and the ambiguous ones only on request', () => {
  const right = page.slice();
  let ambiguous = 0;
  for (let i = 0; i < 1024; i++) {
    const bit = inColumn(i) + 32 * (i % 31);
    flip(bit);
    if (!flipBack(page, checksum, Parity.unknown)) flipBack(page, checksum, Parity.unknown, () => ambiguous++);
    assert.deepEqual(page, right, `bit ${bit}`);
  }
  assert.ok(ambiguous > 1024 / 7 && ambiguous < 1024 / 5, `${ambiguous} ambiguous bits`);
});
