import assert from 'node:assert/strict';
import { test } from 'node:test';
import { json, op } from '../index.ts';
import { startClients } from '../testing/start-clients.ts';

test('each write stores an object as it was at the call', async (t) => {
  const values = (await startClients(t)).client.withValues(json());
  const leadership = await values.election('election').campaign({});
  const value = { n: 1 };
  const transaction = values.transaction().do(op.put('transaction', value));
  const writes = [values.put('ttl', value, { ttlSeconds: 600 }), leadership.proclaim(value)];
  value.n = 2;
  await Promise.all([...writes, transaction.commit()]);
  const entries = await values.range({ prefix: '' }).toArray();
  assert.deepEqual(
    entries.map((entry) => entry.value),
    Array(3).fill({ n: 1 }),
  );
});
