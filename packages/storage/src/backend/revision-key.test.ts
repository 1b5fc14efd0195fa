import assert from 'node:assert/strict';
import { test } from 'node:test';
import { confirmedUnsafeRevision, encodeRevisionKey } from './revision-key.ts';

function keyOf(main: bigint): Uint8Array {
  const key = encodeRevisionKey(0, 0, false);
  new DataView(key.buffer, key.byteOffset).setBigUint64(0, main);
  return key;
}

test('a revision from 9 × 10^15 on counts only if a second key confirms it', () => {
  const [limit, high] = [9n * 10n ** 15n, 2n ** 56n + 7n];
  for (const [revisions, expected] of [
    [[high, high], high],
    [[5n, high + 1n, high], high + 1n],
    [[limit - 1n, limit], limit],
    [[limit - 1n, limit - 1n], undefined],
    [[7n, high], undefined],
    [[high, high + 2n], undefined],
  ] as const)
    assert.equal(confirmedUnsafeRevision(revisions.map(keyOf)), expected, String(revisions));
  const filled = new Uint8Array(17).fill(0xff);
  assert.equal(confirmedUnsafeRevision([filled, filled]), undefined);
  const users = ['accounts_reader01', 'accounts_reader02'].map((name) => Buffer.from(name));
  assert.equal(confirmedUnsafeRevision(users), undefined);
});
