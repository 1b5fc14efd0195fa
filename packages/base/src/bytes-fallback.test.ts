import assert from 'node:assert/strict';
import { test } from 'node:test';

test('text is converted although Buffer lacks its undocumented functions', async () => {
  const names = ['latin1Slice', 'latin1Write'];
  const saved = Object.fromEntries(names.map((name) => [name, Reflect.get(Buffer.prototype, name)]));
  for (const name of names) Reflect.deleteProperty(Buffer.prototype, name);
  const { latin1FromBytes, latin1ToBytes } = await import('./bytes.ts');
  Object.assign(Buffer.prototype, saved);
  assert.deepEqual([...latin1ToBytes('aÿ')], [0x61, 0xff]);
  assert.equal(latin1FromBytes(Uint8Array.of(0x61, 0xff)), 'aÿ');
});
