import assert from 'node:assert/strict';
import { test } from 'node:test';
import { waitUntil } from '@quorate/testing/network';
import type { Applied } from '../index.ts';
import { listCluster } from './testing/list-cluster.ts';

test('a listener gets each later command with its result, and a snapshot in place of those that it has missed', async (t) => {
  const { start, peers, spareUrl } = await listCluster(t, 1);
  const earlier = await start(1);
  await earlier.propose('old');
  await earlier.stop();
  const first = await start(1);
  await first.list();
  const second = await start(2, { join: true, peers: { ...peers, 2: spareUrl } });
  const [atFirst, atSecond]: [Applied[], Applied[]] = [[], []];
  const stopListening = first.on('applied', (applied) => atFirst.push(applied));
  second.on('applied', (applied) => atSecond.push(applied));
  await first.addMember(2, spareUrl);
  await first.propose({ text: 'new' }, { clientId: 'key' });
  await second.propose({ text: 'new' }, { clientId: 'key' });
  stopListening();
  await second.propose('last');
  const event = { kind: 'command', position: 2, command: { text: 'new' }, result: 2 };
  assert.deepEqual(atFirst, [event]);
  assert.deepEqual(atSecond.slice(0, 2), [{ kind: 'snapshot', position: 1 }, event]);
});

test('the error of a listener is an unhandled rejection, and the replica and its listeners continue', async (t) => {
  const { start } = await listCluster(t, 1);
  const node = await start(1);
  // The test runner fails a test that causes an unhandled rejection.
  const runnerListeners = process.listeners('unhandledRejection');
  const errors: unknown[] = [];
  process.removeAllListeners('unhandledRejection').on('unhandledRejection', (error) => errors.push(error));
  t.after(() => {
    process.removeAllListeners('unhandledRejection');
    for (const listener of runnerListeners) process.on('unhandledRejection', listener);
  });
  const positions: number[] = [];
  node.on('applied', () => assert.fail('broken'));
  node.on('applied', ({ position }) => positions.push(position));
  for (const command of ['a', 'b']) await node.propose(command);
  await waitUntil('the rejections', 10_000, () => errors.length === 2);
  assert.deepEqual(positions, [1, 2]);
});
