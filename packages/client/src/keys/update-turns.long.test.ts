import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startClients } from '../testing/start-clients.ts';

const increment = (value = '0') => String(Number(value) + 1);

test('200 updates of one key take one attempt each, in their order, through any namespace', async (t) => {
  const { client } = await startClients(t);
  const change = t.mock.fn(increment);
  const update = (i: number) => (i % 2 ? client.update('a/b', change) : client.namespace('a/').update('b', change));
  const results = await Promise.all(Array.from({ length: 200 }, (_, i) => update(i)));
  assert.ok(results.every(({ value }, i) => value === String(i + 1)));
  assert.equal(change.mock.callCount(), 200);
});

test('an update that fails, is aborted or never returns does not block the later ones', async (t) => {
  const { client } = await startClients(t);
  const failed = assert.rejects(
    client.update('k', () => Promise.reject(new Error('no'))),
    /no/,
  );
  void client.update('k', () => new Promise(() => {}));
  await assert.rejects(client.update('k', increment, { signal: AbortSignal.abort() }), { name: 'AbortError' });
  const change = t.mock.fn(increment);
  await Promise.all([failed, ...Array.from({ length: 20 }, () => client.update('k', change))]);
  assert.deepEqual([(await client.get('k'))?.value, change.mock.callCount()], ['20', 20]);
});

test('the waiting updates time out together during an outage', { timeout: 30_000 }, async (t) => {
  const { client, member } = await startClients(t);
  await client.put('k', '0');
  member.cutOff();
  const fails = () => assert.rejects(client.update('k', increment, { timeoutMs: 300 }), { name: 'UnavailableError' });
  await Promise.all(Array.from({ length: 500 }, fails));
});
