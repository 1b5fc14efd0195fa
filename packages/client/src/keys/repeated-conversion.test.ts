import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type } from 'arktype';
import * as v from 'valibot';
import { z } from 'zod';
import type { Any } from '../testing/random-schemas.ts';
import { ScriptedStore } from '../testing/scripted-store.ts';
import { json, storedJson, text } from './codecs.ts';
import { op } from './transaction.ts';

const toEuros = (cents: number) => cents / 100;
const euros = z.number().transform(toEuros);
const integerEuros = z.int().transform(toEuros);
const list = z.string().transform((tags) => tags.split(','));
const circular: Any = {};
circular.self = circular;
const refused = { name: 'InvalidValueError', message: /storedJson\(schema\)/ };

const ambiguous: [name: string, schema: Any, value: unknown][] = [
  ['a division', z.object({ price: euros }), { price: 15 }],
  ['a division of Valibot', v.pipe(v.number(), v.transform(toEuros)), 15],
  ['a division of ArkType', type({ price: ['number.integer', '=>', toEuros] }), { price: 15 }],
  ['a division of an integer', integerEuros, 15],
  ['a division beside a date', z.object({ at: z.coerce.date(), price: integerEuros }), { at: '2030', price: 15 }],
  ['a division beside a text that becomes a list', z.object({ tags: list, price: euros }), { tags: 'a', price: 15 }],
  ['a rounded division', z.number().transform((ms) => Math.floor(ms / 1000)), 15],
  ['a limited multiplication', z.number().transform((seconds) => Math.min(seconds * 1000, 30_000)), 2000],
  ['a prefix', z.string().transform((host) => `http://${host}`), 'http://a'],
  ['a reversal', z.array(z.number()).transform((items) => items.toReversed()), [1, 2]],
  ['a new name with a default', z.object({ n: z.number().default(3) }).transform(({ n }) => ({ m: n })), { m: 5 }],
  ['an optional new name', z.object({ n: z.number().optional() }).transform(({ n }) => ({ m: n })), { m: 5 }],
];

for (const [name, schema, value] of ambiguous)
  test(`a write refuses a value that a read may convert a second time: ${name}`, () => {
    assert.throws(() => json(schema).encode(value), refused);
    assert.equal(text.decode(storedJson(schema).encode(value)), JSON.stringify(value));
  });

const clear: [name: string, schema: Any, value: unknown][] = [
  ['a trimmed text', z.string().trim(), ' a '],
  ['a text that becomes its default', z.object({ level: z.string().toLowerCase().default('info') }), { level: 'INFO' }],
  ['a default and an unknown field', z.object({ n: z.number().default(3) }), { other: 1 }],
  ['a limit', z.object({ n: z.number().transform((n) => Math.min(n, 9)) }), { n: 12 }],
  ['a sorted list', z.array(z.number()).transform((items) => items.toSorted()), [2, 1]],
  ['a date', z.coerce.date(), new Date(0)],
  ['the text of a date', z.coerce.date(), '2030-01-01'],
  ['the text of a number', z.string().transform(Number), '7'],
  [
    'a trimmed text beside a text that becomes a list',
    z.object({ a: list, b: z.string().trim() }),
    { a: 'a', b: ' b' },
  ],
  ['a list that becomes a set', z.array(z.number()).transform((items) => new Set(items)), [1]],
  ['an old name', z.object({ cents: z.number() }).transform(({ cents }) => ({ euros: cents / 100 })), { cents: 1 }],
  ['an old name with a default', z.object({ n: z.number().default(3) }).transform(({ n }) => ({ m: n })), { n: 5 }],
  ['a text that becomes a circular object', z.string().transform(() => circular), 'a'],
  ['a value that the conversion keeps', euros, 0],
];

for (const [name, schema, value] of clear)
  test(`a write stores a value that a read converts at most once: ${name}`, () => {
    assert.equal(text.decode(json(schema).encode(value)), JSON.stringify(value));
  });

test('no call writes the result of a get back if the schema divides it', async () => {
  const store = new ScriptedStore();
  const prices = store.client.withValues(json(euros));
  await store.run(prices.withValues(storedJson(euros)).put('tea', 1500));
  const price = (await store.run(prices.get('tea')))?.value as number;
  const writes = [
    () => prices.put('tea', price),
    () => prices.put('tea', price, { ttlSeconds: 5 }),
    () => prices.transaction().do(op.put('tea', price)).commit(),
    () => prices.atomically((tx) => tx.put('tea', price)),
    () => prices.register('tea', price),
    () => prices.elect('election', price),
    async () => prices.lead('election', () => {}, { value: price }),
  ];
  for (const write of writes) await assert.rejects(store.run<unknown>(write()), refused);
  assert.deepEqual([price, store.values], [15, ['1500']]);
  const leadership = await store.run(prices.elect('election', 0));
  await assert.rejects(store.run(leadership.proclaim(price)), refused);
});
