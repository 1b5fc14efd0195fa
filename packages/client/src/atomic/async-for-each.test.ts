import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rejectAsyncForEach } from './async-for-each.ts';

test('a `forEach(async …)` whose result nobody uses is rejected', () => {
  for (const source of [
    '(tx) => items.forEach(async (item) => {})',
    'async t=>{const a=await t.get("a");a.value.forEach(async e=>{})}',
    'async (tx) => {\nconst a = await tx.get("a")\na.value.forEach(async (item) => {})\n}',
    'async (tx) => {\nawait tx.get("a")\nitems\n.filter(Boolean)\n.forEach(async (item) => {})\n}',
    'async (tx) => { /* each */ if (n === 1) items\n.forEach(\nasync function (item) {}); }',
  ])
    assert.throws(() => rejectAsyncForEach(source), { name: 'InvalidRequestError' }, source);
});

test('other uses of `forEach` are accepted', () => {
  for (const source of [
    '(tx) => items.forEach((item) => tx.put(item, ""))',
    '(tx) => items.forEach(asyncLogger.add)',
    'async (tx) => { await cursor\n.limit(3)\n.forEach(async (item) => {}); }',
    'async (tx) => {\nconst done =\nfind(\na,\nb\n).forEach(async (item) => {})\nawait done\n}',
    '(tx) => { return stream.forEach(async (item) => {}); }',
    'async (tx) => { const done = stream.forEach(async (item) => {}); await done; }',
    '(tx) => {\n// not items.forEach(async (item) => {})\n}',
    '(tx) => { /* not\nitems.forEach(async (item) => {}) */ }',
  ])
    assert.doesNotThrow(() => rejectAsyncForEach(source), source);
});
