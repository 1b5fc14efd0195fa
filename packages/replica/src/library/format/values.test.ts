import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Codec } from '../api.ts';
import { jsonCodec } from './json-codec.ts';
import { decodeValue, encodeValue, loadResult, resultBytes, storeResult } from './values.ts';

test('byte arrays keep their class, and share no memory with their copies', () => {
  for (const use of ['command', 'result'] as const) {
    for (const make of [() => Uint8Array.of(1, 2), () => Buffer.of(1, 2)]) {
      const value = make();
      const item = encodeValue(jsonCodec, value, use);
      value.fill(0);
      (decodeValue(jsonCodec, item, use) as Uint8Array).fill(0);
      assert.deepEqual(decodeValue(jsonCodec, item, use), make());
    }
  }
  assert.throws(() => encodeValue(jsonCodec, Uint16Array.of(1), 'command'), /use the codec structuredCodec/);
});

test('a codec gets bytes of its own, and must return bytes', () => {
  const codec: Codec = { encode: () => Uint8Array.of(1), decode: (bytes) => bytes.fill(0) };
  const item = encodeValue(codec, {}, 'command');
  decodeValue(codec, item, 'command');
  assert.deepEqual([...item.bytes], [1]);
  // @ts-expect-error
  assert.throws(() => encodeValue({ ...codec, encode: () => 'text' }, {}, 'command'), /must return a Uint8Array/);
});

test('a result that cannot be copied fails its call, although the command is applied', () => {
  const error = { code: 'replica/invalid-result', mayBeApplied: true, message: /the command was applied/ };
  for (const value of [new Map(), () => {}, Symbol('a')])
    assert.throws(() => loadResult(jsonCodec, storeResult(jsonCodec, value)), error);
  const codec: Codec = { encode: jsonCodec.encode, decode: () => assert.fail() };
  assert.throws(() => loadResult(codec, storeResult(codec, {})), error);
  const primitives = [null, 'abc', 7];
  assert.deepEqual(
    primitives.map((value) => loadResult(codec, storeResult(codec, value))),
    primitives,
  );
  assert.deepEqual(
    [...primitives, [1, 2]].map((value) => resultBytes(storeResult(codec, value))),
    [0, 3, 0, 5],
  );
});
