import assert from 'node:assert/strict';
import { test } from 'node:test';

test('text is converted although Buffer lacks its undocumented functions', async () => {
  const saved = Object.fromEntries(
    ['utf8Slice', 'utf8Write'].map((name) => [name, Reflect.get(Buffer.prototype, name)]),
  );
  const text = 'größer als ein kurzer Text 🙂';
  for (const name of Object.keys(saved)) Reflect.deleteProperty(Buffer.prototype, name);
  const { decodeUtf8, encodeUtf8Shared } = await import('./utf8.ts');
  const bytes = encodeUtf8Shared(text);
  const decoded = decodeUtf8(bytes, 0, bytes.length);
  Object.assign(Buffer.prototype, saved);
  assert.deepEqual([[...bytes], decoded], [[...Buffer.from(text)], text]);
});
