import assert from 'node:assert/strict';
import { test } from 'node:test';

test('text is converted although Buffer lacks its undocumented functions', async () => {
  const names = ['latin1Slice', 'latin1Write'];
  const saved = Object.fromEntries(names.map((name) => [name, Reflect.get(Buffer.prototype, name)]));
  for (const name of names) Reflect.deleteProperty(Buffer.prototype, name);
  const { latin1FromBytes, latin1ToBytes } = await import('./bytes.ts');
  const [bytes, text] = [latin1ToBytes('aÿ'), latin1FromBytes(Uint8Array.of(0x61, 0xff))];
  Object.assign(Buffer.prototype, saved);
  assert.deepEqual([[...bytes], text], [[0x61, 0xff], 'aÿ']);
});
