import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { waitUntil } from '@quorate/testing/network';
import { type AtomicTransaction, type Client, UnknownOutcomeError } from '../index.ts';
import { connectLossy } from '../testing/connect-lossy.ts';
import { startClients } from '../testing/start-clients.ts';

/** The response to the first request with this value is lost. */
const marker = 'the committed value';

type Task = (tx: AtomicTransaction, other: Client) => unknown;

async function start(t: TestContext, task: Task) {
  const { member, client } = await startClients(t);
  await client.put('existing', '');
  await client.put('other', '');
  const { lossy, heal, dropping } = await connectLossy(t, member.endpoint, marker);
  const counted = t.mock.fn((tx: AtomicTransaction) => task(tx, client));
  const outcome = lossy.atomically(counted).catch((error: unknown) => error);
  await dropping;
  return { client, heal, outcome, calls: () => counted.mock.callCount() };
}

const applied: Readonly<Record<string, Task>> = {
  'reads nothing': () => {},
  'has found its key missing': (tx) => tx.get('job'),
  'does not write the key that it reads': (tx) => tx.get('existing'),
  'writes the key that it reads': async (tx) => tx.put('existing', `${(await tx.get('existing'))?.value}+`),
  'counts the range that it adds a key to': (tx) => tx.count({ prefix: 'job' }),
  'deletes the range that it counts': async (tx) => (await tx.count({ prefix: 'ex' })) && tx.delete({ prefix: 'ex' }),
  'deletes the key that it reads': async (tx) => (await tx.get('existing')) && tx.delete({ prefix: 'ex' }),
};

for (const [name, task] of Object.entries(applied)) {
  test(`a function that ${name} is not applied again after a lost response`, async (t) => {
    const { client, heal, outcome, calls } = await start(t, async (tx, other) => {
      await task(tx, other);
      tx.put('job', marker);
    });
    await waitUntil('the commit', 10_000, async () => (await client.get('job')) !== undefined);
    await client.delete('job');
    heal();
    assert.ok((await outcome) instanceof UnknownOutcomeError);
    assert.deepEqual([await client.get('job'), calls()], [undefined, 1]);
  });
}

/** Another client writes `key` during the first attempt. */
const conflictOn =
  (key: string): Task =>
  async (tx, other) => {
    const [existing, read] = await Promise.all([tx.get('existing'), tx.get(key)]);
    if (read?.value !== 'changed') await other.put(key, 'changed');
    tx.put('existing', existing?.value + marker);
  };

test('a function runs again after a lost response if its commit can never succeed', async (t) => {
  const { client, heal, outcome, calls } = await start(t, conflictOn('other'));
  heal();
  assert.deepEqual([await outcome, calls(), (await client.get('existing'))?.value], [undefined, 2, marker]);
});

test('a function does not run again after a lost response if a delete could let its commit succeed', async (t) => {
  const { heal, outcome, calls } = await start(t, conflictOn('missing'));
  heal();
  assert.deepEqual([(await outcome) instanceof UnknownOutcomeError, calls()], [true, 1]);
});
