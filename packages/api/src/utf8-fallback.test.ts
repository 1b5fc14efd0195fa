import assert from 'node:assert/strict';
import { test } from 'node:test';

test('text is converted although Buffer lacks its undocumented functions', async () => {
  const saved = Object.fromEntries(
    ['utf8Slice', 'utf8Write'].map((name) => [name, Reflect.get(Buffer.prototype, name)]),
  );
  // The module takes the functions when it is loaded.
  for (const name of Object.keys(saved)) Reflect.deleteProperty(Buffer.prototype, name);
  const { decodeUtf8, encodeUtf8Shared } = await import('./utf8.ts').finally(() =>
    Object.assign(Buffer.prototype, saved),
  );
  const text = 'größer als ein kurzer Text 🙂';
  const bytes = encodeUtf8Shared(text);
  assert.deepEqual([...bytes], [...Buffer.from(text)]);
  assert.equal(decodeUtf8(bytes, 0, bytes.length), text);
});
