import assert from 'node:assert/strict';
import { test } from 'node:test';
import { jsonCodec } from '../format/json-codec.ts';
import { loadResult, type StoredResult, storeResult } from '../format/values.ts';
import { ClientSessions, clientsMax } from './client-sessions.ts';
import { ClusterState } from './cluster-state.ts';

const never = () => assert.fail('the command is applied again');
const load = (result: StoredResult) => loadResult(jsonCodec, result);

function copyOf(state: ClusterState): Promise<ClusterState> {
  const items = state.toItems()[Symbol.iterator]();
  return ClusterState.fromItems(async () => items.next().value);
}

test('results of every type pass through a snapshot', async () => {
  const values = [undefined, null, true, -0, Number.NaN, 0.1, 2n ** 70n, '', '\ud800', { a: 1 }, Buffer.from('b')];
  const state = new ClusterState();
  for (const [i, value] of values.entries()) state.clients.applyOnce([`${i}`, 1], () => storeResult(jsonCodec, value));
  const { clients } = await copyOf(state);
  assert.deepEqual(
    values.map((_, i) => load(clients.applyOnce([`${i}`, 1], never))),
    values,
  );
});

test('the least recently used clients expire, alike with and without a snapshot', async () => {
  const state = new ClusterState();
  for (let i = 0; i < 3000; i++) state.clients.applyOnce([`${i}`, 1], () => i);
  state.clients.applyOnce(['0', 1], never);
  for (const { clients } of [state, await copyOf(state)]) {
    for (let i = 3000; i < clientsMax + 2000; i++) clients.applyOnce([`${i}`, 1], () => i);
    assert.equal(clients.size, clientsMax);
    assert.deepEqual(
      ['0', '2001'].map((id) => clients.applyOnce([id, 1], never)),
      [0, 2001],
    );
    assert.throws(() => load(clients.applyOnce(['2000', 2], never)), { code: 'replica/session-expired' });
  }
});

test('old large results are dropped, and their commands are still not repeated', () => {
  const clients = new ClientSessions();
  const large = 'x'.repeat(1024 * 1024);
  for (let i = 0; i < 65; i++) clients.applyOnce([`${i}`, 1], () => large);
  assert.throws(() => load(clients.applyOnce(['0', 1], never)), { code: 'replica/invalid-result' });
  assert.equal(clients.applyOnce(['40', 1], never), large);
});

test('only a snapshot of version 1 has the field without which a release without versions fails', async () => {
  for (const version of [1, 2]) {
    const state = Object.assign(new ClusterState(), { version });
    state.nodes.open(7, { member: '1', nonce: 'n', replaces: 0 });
    const [header] = state.toItems();
    assert.equal('nodes' in JSON.parse(String(Buffer.from(header?.bytes ?? []))), version === 1);
    assert.equal((await copyOf(state)).nodes.of('1')?.id, 7);
  }
});
