import assert from 'node:assert/strict';
import { test } from 'node:test';
import { allocate as allocateWithBuffer } from './allocate.ts';
import * as withBuffer from './utf8.ts';

// Loads the modules that use functions of Node once more without `Buffer`, as a browser does. They import no other
// modules of this package.
const keptBuffer = globalThis.Buffer;
Reflect.deleteProperty(globalThis, 'Buffer');
const utf8 = (await import(`./utf8.ts${'?browser'}`)) as typeof import('./utf8.ts');
const memory = (await import(`./allocate.ts${'?browser'}`)) as typeof import('./allocate.ts');
globalThis.Buffer = keptBuffer;

test('text is encoded and decoded in the same way without Buffer', () => {
  assert.notEqual(utf8.decodeUtf8, withBuffer.decodeUtf8);
  const valid = ['', 'a', 'é', 'x'.repeat(60), 'é한😀'.repeat(20), '\ufeffbom', '\ufffd'];
  const withLoneSurrogates = ['a\ud800b', '\ud800'.repeat(30)];
  for (const text of [...valid, ...withLoneSurrogates]) {
    const expected = Buffer.from(text);
    assert.equal(utf8.utf8Length(text), expected.length);
    const target = new Uint8Array(expected.length + 1);
    assert.equal(utf8.writeUtf8(text, expected.length, target, 1), expected.length + 1);
    assert.deepEqual(Buffer.from(target.subarray(1)), expected);
    assert.equal(utf8.decodeUtf8(target, 1, target.length), expected.toString());
  }
  for (const [name, broken] of [
    ['a byte that UTF-8 never uses', [0xff]],
    ['a truncated sequence', [0x61, 0xc3]],
    ['a surrogate', [0xed, 0xa0, 0x80]],
  ] as const) {
    assert.equal(utf8.decodeUtf8(Uint8Array.from(broken), 0, broken.length), undefined, name);
    assert.ok(utf8.decodeUtf8Lossy(Uint8Array.from(broken), 0, broken.length).includes('\ufffd'), name);
  }
});

test('allocate() never returns the same memory twice', () => {
  for (const allocate of [memory.allocate, allocateWithBuffer]) {
    const parts = Array.from({ length: 300 }, (_, i) => allocate(i % 7 === 0 ? 1500 : i));
    for (const [i, part] of parts.entries()) part.fill(i);
    for (const [i, part] of parts.entries()) {
      assert.equal(part.length, i % 7 === 0 ? 1500 : i);
      assert.ok(part.every((byte) => byte === (i & 255)));
    }
  }
});
