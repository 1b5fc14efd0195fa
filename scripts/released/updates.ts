// A program for the release 928fac0a, which edits values that have a schema. It must compile and run unchanged.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { json, type StandardSchema } from '@quorate/client';
import { startQuorate } from 'quorate';

const member = await startQuorate({ inMemory: true });
const client = member.client();
after(() => member.stop());

/** Stores a value, edits it through a schema that reads it with `read`, and returns what is stored afterwards. */
async function edit<Stored, Value>(stored: Stored, read: (stored: Stored) => Value, change: (value: Value) => Value) {
  const schema: StandardSchema<Value> = {
    '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value: read(value as Stored) }) },
  };
  await client.put('key', JSON.stringify(stored));
  await client.withValues(json(schema)).update('key', (value) => change(value as Value));
  return JSON.parse((await client.get('key'))?.value ?? '');
}

const counter = { count: 1, by: 'ann' };
const readCounter = ({ count }: typeof counter) => ({ count });

test('a new object keeps the unknown field of the old value', async () => {
  const stored = await edit(counter, readCounter, ({ count }) => ({ count: count + 1 }));
  assert.deepEqual(stored, { count: 2, by: 'ann' });
});

test('an edited clone keeps the unknown field of the old value', async () => {
  const stored = await edit(counter, readCounter, (value) => Object.assign(structuredClone(value), { count: 2 }));
  assert.deepEqual(stored, { count: 2, by: 'ann' });
});

test('an update appends to a list of dates', async () => {
  const days = ['2024-01-01T00:00:00Z', '2024-01-02T00:00:00Z'];
  const stored = await edit(
    days,
    (list) => list.map((day) => new Date(day)),
    (list) => [...list, new Date(0)],
  );
  assert.deepEqual(stored, [...days, '1970-01-01T00:00:00.000Z']);
});

test('a spread does not store a computed field', async () => {
  const stored = await edit(
    { host: 'a' },
    ({ host }) => ({ host, url: `http://${host}` }),
    (value) => ({ ...value, host: 'b' }),
  );
  assert.deepEqual(stored, { host: 'b' });
});

test('a change of a field does not store the default that the schema takes from this field', async () => {
  const before: { primary: string; reader?: string } = { primary: 'a' };
  const stored = await edit(
    before,
    ({ primary, reader }) => ({ primary, reader: reader ?? primary }),
    (value) => ({ ...value, primary: 'b' }),
  );
  assert.deepEqual(stored, { primary: 'b' });
});

test('a filter removes the list item that equals a plain object', async () => {
  const grants = [{ user: 'bob' }, { user: 'ann', note: 'unknown' }];
  const stored = await edit(
    grants,
    (list) => list.map(({ user }) => ({ user })),
    (list) => list.filter((grant) => !isDeepStrictEqual(grant, { user: 'bob' })),
  );
  assert.deepEqual(stored, [{ user: 'ann', note: 'unknown' }]);
});
