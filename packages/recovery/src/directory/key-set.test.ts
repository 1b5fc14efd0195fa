import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KeySet } from './key-set.ts';

test('a set of keys has the same size as a set of texts', () => {
  const [keys, texts] = [new KeySet(), new Set<string>()];
  let random = 1;
  for (let i = 0; i < 60_000; i++) {
    random = (random * 48_271) % 0x7fff_ffff;
    const text = `key ${random % 20_000}`;
    const bytes = Buffer.from(text);
    if (random % 3 === 0) {
      keys.delete(bytes, 0, bytes.length);
      texts.delete(text);
    } else {
      keys.add(bytes, 0, bytes.length);
      texts.add(text);
    }
    assert.equal(keys.size, texts.size);
  }
});
