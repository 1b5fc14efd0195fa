import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HeldResponses } from './held-responses.ts';
import type { Watcher } from './watcher.ts';

test('a watcher that falls behind loses its held events, except those before a response without events', () => {
  const budget = { bytes: 0, bytesMax: 1000 };
  const held = new HeldResponses(budget);
  const [behind, other] = [{ heldResponses: 0 }, { heldResponses: 0 }] as [Watcher, Watcher];
  for (const [i, watcher] of [behind, undefined, behind, other, behind].entries())
    held.push({ watcher, parts: [[Uint8Array.of(i), new Uint8Array(0)]] });
  held.removeEventsOf(behind);
  assert.equal(budget.bytes, 2);
  const left = Array.from({ length: 4 }, () => held.shift()?.parts[0]?.[0][0]);
  assert.deepEqual(left, [0, 1, 3, undefined]);
});
