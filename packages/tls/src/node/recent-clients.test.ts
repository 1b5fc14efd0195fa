import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RecentClients } from './recent-clients.ts';

const memoryMs = 25 * 3_600_000;

test('a group counts for 25 hours after its last connection, unless it is replaced and does not return', () => {
  const clients = new RecentClients<string>();
  const [first, second] = [clients.add('a', 'old'), clients.add('a', 'new')];
  first(0);
  assert.deepEqual(clients.list(2 * memoryMs), ['new']);
  second(5);
  assert.deepEqual([clients.list(memoryMs + 4), clients.list(memoryMs + 5)], [['new'], []]);
  clients.replace('unknown');
  clients.replace('a');
  assert.deepEqual(clients.list(5), []);
  clients.add('a', 'again')(6);
  assert.deepEqual(clients.list(6), ['again']);
});

test('beyond 64 groups, the group whose last client has connected first is forgotten', () => {
  const clients = new RecentClients<number>();
  for (const i of [...Array(64).keys(), 0]) clients.add(String(i), i);
  assert.equal(clients.list(0).length, 64);
  clients.add('64', 64);
  assert.deepEqual(
    [0, 1, 2, 64].map((i) => clients.list(0).includes(i)),
    [true, false, true, true],
  );
});
