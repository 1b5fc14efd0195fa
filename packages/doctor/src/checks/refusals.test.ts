import assert from 'node:assert/strict';
import { test } from 'node:test';
import { codes, examine, withThird } from '../testing/examples.ts';

test('a recent refusal is a warning, or a note if etcd refuses the request too', () => {
  const nowMs = 1e12;
  const codesAfter = (limit: string, minutes: number) =>
    codes(examine(withThird({ refusedMs: new Map([[limit, nowMs - minutes * 60_000]]) }), { nowMs }));
  assert.deepEqual(codesAfter('watches', 9), ['warning clients-refused 3']);
  assert.deepEqual(codesAfter('of-a-newer-member', 9), ['warning clients-refused 3']);
  assert.deepEqual(codesAfter('request-size', 9), ['note clients-refused 3']);
  assert.deepEqual(codesAfter('watches', 11), []);
});
