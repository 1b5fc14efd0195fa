import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mvccpb } from '@quorate/api';
import { KeyValueReader } from '../keys/key-value.ts';
import { rootNamespace } from '../keys/namespace.ts';
import { copyEntry } from './own-copy.ts';

const entryOf = <Value>(decode: () => Value, key = Uint8Array.of(97)) =>
  new KeyValueReader(rootNamespace, { decode, encode: () => key }).read(mvccpb.KeyValue.create({ key, lease: 7n }));

test('a reader can change every part of its copy, and the entry stays as it was', () => {
  const make = () => ({
    list: [{ a: 1 }],
    date: new Date(5),
    map: new Map([['a', [1]]]),
    set: new Set([[1]]),
    bytes: Buffer.from('ab'),
    floats: Float64Array.of(0.5),
    bare: Object.assign(Object.create(null), { list: [1] }),
    odd: JSON.parse('{"__proto__":[1]}'),
  });
  const entry = entryOf(make, Uint8Array.of(0xff));
  const copy = copyEntry(entry);
  assert.deepEqual(copy, entry);
  const { list, date, map, set, bytes, floats, bare, odd } = copy.value;
  for (const item of list) item.a++;
  date.setTime(6);
  for (const inner of [...map.values(), ...set, bare.list, ...Object.values(odd)]) inner.push(2);
  for (const array of [bytes, floats, copy.keyBytes]) array?.fill(0);
  assert.deepEqual(entry, entryOf(make, Uint8Array.of(0xff)));
});

test('a copy keeps cycles, frozen objects, instances and the form in JSON', () => {
  const url = new URL('http://a');
  const cycle: unknown[] = [];
  cycle.push(cycle);
  const { value } = copyEntry(entryOf(() => Object.freeze({ url, cycle })));
  assert.ok(Object.isFrozen(value) && value.url === url && value.cycle !== cycle && value.cycle[0] === value.cycle);
  const entry = entryOf(() => [1]);
  assert.equal(JSON.stringify(copyEntry(entry)), JSON.stringify(entry));
});

test('a value may be nested more deeply than the stack', () => {
  const entry = entryOf(() => JSON.parse(`${'['.repeat(50_000)}${']'.repeat(50_000)}`));
  assert.ok(copyEntry(entry).value[0] !== entry.value[0]);
});

test('an invalid value throws only when it is read', () => {
  const copy = copyEntry(entryOf(() => assert.fail('invalid')));
  assert.throws(() => copy.value, /invalid/);
});
