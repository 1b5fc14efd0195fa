import assert from 'node:assert/strict';
import { test } from 'node:test';
import { z } from 'zod';
import { beginUpdate, json, storedJson, text } from './codecs.ts';

// biome-ignore lint/suspicious/noExplicitAny: the values of these tests have many shapes.
type Any = any;
const anything = { '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value }) } } as const;
const [first, second, likeFirst] = ['1152921504606846977', '2152921504606846978', '1152921504606846978'];

test('json refuses a value whose content it would lose, and names the place', () => {
  const lost = [new Map([[1, 2]]), new Set([1]), NaN, -Infinity, undefined, /a/, new Error('a'), new Date(NaN)];
  for (const value of [...lost, Uint8Array.of(1), new URLSearchParams('a=b'), Promise.resolve(), () => {}])
    assert.throws(() => json().encode({ list: [value] }), { name: 'InvalidValueError', message: /^value.list\[0\] / });
  const kept = {
    [Symbol.toStringTag]: 'Module',
    date: new Date(0),
    absent: undefined,
    method() {},
    url: new URL('http://a'),
    buffer: Buffer.of(1),
  };
  assert.equal(text.decode(json().encode(kept)), JSON.stringify(kept));
});

test('text keeps a byte order mark and a pair of surrogates, and refuses half of a pair', () => {
  assert.equal(text.decode(text.encode('\ufeff😀')), '\ufeff😀');
  assert.throws(() => text.encode('a😀'.slice(0, 2)), { name: 'InvalidValueError' });
});

for (const schema of [undefined, anything]) {
  test(`an update ${schema ? 'with' : 'without'} a schema keeps the text of each number that it does not change`, () => {
    const codec = { ...json<Any>(schema) };
    const update = (stored: string, change: (value: Any) => unknown) =>
      text.decode(((one) => one.encode(change(one.given)))(beginUpdate(codec, text.encode(stored))));
    const stored = `{"n":1.0,"a":${first},"ids":[${second},${first}],"f":[1.0,-0,1e3,0.12345678901234567890],"s":"\\"1.0"}`;
    assert.equal(
      update(stored, (value) => ({ ...value, n: 2 })),
      stored.replace('1.0', '2'),
    );
    assert.equal(
      update(`{"a":${first}}`, ({ a }) => ({ b: [a] })),
      `{"b":[${first}]}`,
    );
    const users = `[{"name":"a","id":${first}},{"name":"b","id":${second}}]`;
    assert.equal(
      update(users, (list) => list.slice(1)),
      `[{"name":"b","id":${second}}]`,
    );
    assert.equal(
      update(`[${first},${second}]`, (ids) => [7, ...ids]),
      `[7,${first},${second}]`,
    );
    const queue = `[{"id":${first},"n":1},{"id":${likeFirst},"n":2}]`;
    assert.equal(
      update(queue, ([, next]) => [{ ...next, n: 1 }]),
      `[{"id":${likeFirst},"n":1}]`,
    );
    assert.equal(
      update(queue, () => []),
      '[]',
    );
    for (const rate of ['1.000000000000000001', '1.000000000000000000', '0.99999999999999999999']) {
      for (const n of [0, 1])
        assert.equal(
          update(`{"rate":${rate},"n":${n}}`, (value) => ({ ...value, n: n + 1 })),
          `{"rate":${rate},"n":${n + 1}}`,
        );
    }
    for (const other of ['5.000000000000000002', '5'])
      assert.throws(() => update(`[5.000000000000000001,${other}]`, (list) => list.slice(1)), /cannot tell/);
    assert.throws(() => update('{"a":5.000000000000000001}', ({ a }) => ({ b: a })), /cannot tell/);
    assert.equal(
      update('{"a":1000000000000000001}', ({ a }) => ({ a, limit: 1e18 })),
      '{"a":1000000000000000001,"limit":1e+18}',
    );
  });
}

test('an integer beyond 2^53 reads as a bigint, and a write keeps its digits', () => {
  const stored = `{"ids":[${first},-9007199254740992,9007199254740991],"text":"${first}","n":0.30000000000000004}`;
  for (const codec of [json<Any>(), json<Any>(anything), storedJson<Any>(anything)]) {
    const value = codec.decode(text.encode(stored));
    assert.deepEqual(value.ids, [BigInt(first), -(2n ** 53n), Number.MAX_SAFE_INTEGER]);
    assert.equal(text.decode(codec.encode(value)), stored);
  }
});

test('a schema decides whether a large integer can be read', () => {
  const read = (id: z.ZodType) => json(z.object({ id })).decode(text.encode(`{"id":${first}}`)).id;
  assert.throws(() => read(z.number()), { name: 'InvalidValueError' });
  assert.deepEqual([read(z.coerce.bigint()), read(z.coerce.string())], [BigInt(first), first]);
});

test('a large number stays a number, and a small bigint needs a schema', () => {
  const numbers = [2 ** 53, -1e18, 1.5e300];
  assert.deepEqual(json().decode(json().encode(numbers)), numbers);
  assert.throws(() => json().encode({ id: 7n }), { name: 'InvalidValueError', message: /would read as a number/ });
  assert.equal(text.decode(json(z.coerce.bigint()).encode(7n)), '7');
});

test('an update keeps the digits of an integer that the schema does not know', () => {
  const update = beginUpdate(json(z.object({ n: z.number() })), text.encode(`{"id":${first},"n":1}`));
  assert.equal(text.decode(update.encode({ n: 2 })), `{"id":${first},"n":2}`);
});

test('storedJson reads and writes the input of a schema, and checks it', () => {
  const codec = storedJson(z.object({ cents: z.number().transform((cents) => cents / 100) }));
  const value = { cents: 1500, note: 'unknown' };
  assert.deepEqual(codec.decode(codec.encode(value)), value);
  const invalid = { name: 'InvalidValueError' };
  // @ts-expect-error
  assert.throws(() => codec.encode({}), invalid);
  assert.throws(() => codec.decode(text.encode('{}')), invalid);
  assert.throws(() => beginUpdate(codec, text.encode('{}')), invalid);
  // @ts-expect-error
  assert.throws(() => storedJson(undefined), { name: 'InvalidRequestError' });
});
