import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { concatBytes, equalBytes, nextBelow, SeededRandom } from '@quorate/base';
import { EncodedKeyValues } from './range-response.ts';

/** Creates key-values of random sizes. Their content does not matter. */
function keyValues(count: number, bytesMax: number): Uint8Array[] {
  const random = new SeededRandom(count + bytesMax);
  return Array.from({ length: count }, (_, i) => new Uint8Array(nextBelow(random, bytesMax + 1)).fill(i));
}

const cases: { name: string; kvs: Uint8Array[]; chunkBytesMax: number }[] = [
  { name: 'none', kvs: [], chunkBytesMax: 0 },
  { name: 'a thousand small ones', kvs: keyValues(1000, 512), chunkBytesMax: 32 * 1024 },
  { name: 'empty ones', kvs: keyValues(300, 0), chunkBytesMax: 600 },
  { name: 'some that fill half a chunk', kvs: keyValues(100, 16_383), chunkBytesMax: 32 * 1024 },
  { name: 'some that are larger than a chunk', kvs: keyValues(20, 100_000), chunkBytesMax: 100_000 },
];
for (const { name, kvs, chunkBytesMax } of cases) {
  test(`a long response with key-values (${name}) has the bytes of the codec, in chunks that are mostly full`, () => {
    const encoded = new EncodedKeyValues();
    for (let start = 0; start < kvs.length; start += 256) {
      encoded.add(kvs.slice(start, start + 256));
    }
    const expected = etcdserverpb.RangeResponseRaw.encode({ header: undefined, kvs, more: false, count: 0 });
    assert.ok(equalBytes(concatBytes(encoded.chunks), expected));
    for (const chunk of encoded.chunks) {
      assert.ok(chunk.buffer.byteLength < 2 * chunk.length || chunk.length === 0, `${chunk.length} bytes used`);
      assert.ok(chunk.length <= chunkBytesMax, `${chunk.length} bytes in one chunk`);
    }
  });
}

test('a response uses the memory of one that was sent', () => {
  const encode = (): EncodedKeyValues => {
    const encoded = new EncodedKeyValues();
    encoded.add(keyValues(200, 1000));
    return encoded;
  };
  const memoryOf = (encoded: EncodedKeyValues) => new Set(encoded.chunks.map(({ buffer }) => buffer));
  const [first, second] = [encode(), encode()];
  const used = memoryOf(first);
  assert.ok([...memoryOf(second)].every((buffer) => !used.has(buffer)));
  first.release();
  assert.ok([...memoryOf(encode())].filter((buffer) => used.has(buffer)).length >= 2);
});

test('long key-values are sent from their own memory', () => {
  const kvs = [10, 20_000, 300, 16_384, 16_383].map((size) => new Uint8Array(size).fill(1));
  const encoded = new EncodedKeyValues();
  encoded.add(kvs);
  assert.deepEqual(
    kvs.filter((kv) => encoded.chunks.includes(kv)).map((kv) => kv.length),
    [20_000, 16_384],
  );
});
