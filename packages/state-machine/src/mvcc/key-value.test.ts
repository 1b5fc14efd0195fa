import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mvccpb } from '@quorate/api';
import { joined } from '@quorate/base';
import { isWorthSharing, KeyValueEncoder, KeyValueFields, recordLengthOf } from './key-value.ts';

const source = Uint8Array.from({ length: 20_000 }, (_, i) => i % 251);
const encode = (init: Partial<mvccpb.KeyValue>) => mvccpb.KeyValue.encode(mvccpb.KeyValue.create(init));

test('records of all sizes have the bytes of the generated codec, and later records do not change them', () => {
  const encoder = new KeyValueEncoder();
  const pairs: [Uint8Array, Uint8Array][] = [];
  for (const keyLength of [1, 64, 65, 127, 128, 17_000]) {
    for (const [i, valueLength] of [0, 1, 64, 65, 127, 128, 16_000, 17_000].entries()) {
      // A part of an array may begin at its start, or end at its end.
      const [keyStart, valueStart] = [(i % 2) * 100, i % 3 === 0 ? 0 : source.length - valueLength];
      const [keyEnd, valueEnd] = [keyStart + keyLength, valueStart + valueLength];
      const [key, value] = [source.subarray(keyStart, keyEnd), source.subarray(valueStart, valueEnd)];
      const [createRevision, modRevision, version] = [1 + 127 * i, 2 ** (6 * i), 1 + 100 * i];
      const numbers = [createRevision, modRevision, version] as const;
      const lease = [0n, 5n, -1n][i % 3] as bigint;
      const fields = { key, value, createRevision, modRevision, version };
      const expected = encode({ ...fields, lease });
      assert.equal(recordLengthOf(keyLength, ...numbers, valueLength, lease), expected.length);
      pairs.push(
        [encoder.put(source, keyStart, keyEnd, ...numbers, source, valueStart, valueEnd, lease), expected],
        [encoder.tombstone(source, keyStart, keyEnd), encode({ key })],
        [encoder.deletion(source, keyStart, keyEnd, modRevision), encode({ key, modRevision })],
      );
      if (valueLength > 0) pairs.push([joined(encoder.putShared(key, ...numbers, value)), encode(fields)]);
    }
  }
  for (const [i, [actual, expected]] of pairs.entries())
    assert.equal(Buffer.compare(actual, expected), 0, `record ${i}`);
});

test('records up to 16 KiB fill a shared slab to its last byte, and a longer record has memory of its own', () => {
  const encoder = new KeyValueEncoder();
  const ofLength = (length: number) => encoder.tombstone(source, 7, 7 + length - 3).buffer;
  const slab = ofLength(16_384);
  assert.equal(ofLength(16_385).byteLength, 16_385);
  for (let i = 1; i < 4; i++) assert.ok(ofLength(16_384) === slab);
  assert.ok(ofLength(200) !== slab);
});

test('the decoder reads a record inside an array, skips unknown fields, and forgets the previous record', () => {
  const init = { key: Uint8Array.of(1, 2), value: Uint8Array.of(3), createRevision: 4, modRevision: 5, version: 6 };
  const [shortTag, longTag] = [
    [0x38, 1],
    [0x80, 0x01, 0x10],
  ];
  const bytes = Uint8Array.of(9, ...longTag, ...encode({ ...init, lease: -7n }), ...shortTag, 0x10, 9);
  const { keyStart, keyEnd, valueStart, valueEnd, ...numbers } = new KeyValueFields().read(bytes, 1, bytes.length - 2);
  assert.deepEqual(numbers, { create: 4, mod: 5, version: 6, lease: -7n });
  assert.equal(`${bytes.slice(keyStart, keyEnd).toHex()} ${bytes.slice(valueStart, valueEnd).toHex()}`, '0102 03');
  assert.deepEqual(new KeyValueFields().read(bytes, 1).read(bytes, 0, 0), new KeyValueFields());
});

test('a value is shared if it is longer than 16 KiB and fills more than nine tenths of its memory', () => {
  const isShared = (memory: number, length: number) => isWorthSharing(new Uint8Array(memory), length);
  assert.deepEqual([isShared(16_400, 16_384), isShared(16_400, 16_385)], [false, true]);
  assert.deepEqual([isShared(20_000, 18_000), isShared(20_000, 18_001)], [false, true]);
});
