import assert from 'node:assert/strict';
import { test } from 'node:test';
import { services } from '@quorate/api';
import { track } from './testing/scripted-members.ts';
import { ScriptedStore } from './testing/scripted-store.ts';

const { Put } = services.KV.methods;
const { LeaseRevoke } = services.Lease.methods;

test('`close` lets a write finish before it revokes the leases, and sends no later call', async () => {
  const store = new ScriptedStore();
  await store.run(store.client.grantLease(60));
  store.delaysMs.set('a', 100);
  const outcomes = [store.client.put('early', '1'), store.client.close(), store.client.put('late', '2')].map((call) =>
    track<unknown>(call),
  );
  await store.advance(200);
  assert.deepEqual(
    [outcomes.map(({ state }) => state), store.values, store.sent(LeaseRevoke), store.clock.timerCount],
    [['resolved', 'resolved', 'ClosedError'], ['1'], ['a@100'], 0],
  );
});

test('`close` lets the first call of a client connect and finish', async () => {
  const store = new ScriptedStore();
  await store.run(Promise.all([store.client.put('k', '1'), store.client.close()]));
  assert.deepEqual(store.values, ['1']);
});

test('`close` waits only a second for a response', async () => {
  const store = new ScriptedStore();
  store.handle(Put, () => undefined);
  const [put, closing] = [track(store.client.put('k', '1')), track(store.client.close())];
  await store.advance(999);
  assert.deepEqual([put.state, closing.state], ['pending', 'pending']);
  await store.advance(1);
  assert.deepEqual([put.state, closing.state, store.connected], ['UnknownOutcomeError', 'resolved', []]);
});

test('the task of a lock may still write while the client closes', async () => {
  const store = new ScriptedStore();
  const running = track(
    store.client.withLock('job', async ({ signal }) => {
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
      await store.client.put('state', 'saved');
    }),
  );
  await store.advance();
  await store.run(store.client.close());
  assert.deepEqual([running.state, store.values], ['resolved', ['saved']]);
});
