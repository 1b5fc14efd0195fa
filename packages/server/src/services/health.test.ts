import assert from 'node:assert/strict';
import { test } from 'node:test';
import { services } from '@quorate/api';
import { type Client, start } from '../testing/queue-client.ts';

test('a health watch that requires a leader ends with Canceled when the leader is lost, as in etcd', async (t) => {
  const { cluster, clients } = await start(t);
  const [{ server }] = clients as [Client];
  const stream = server.local.stream(services.Health.methods.Watch.path, { metadata: [['hasleader', 'true']] });
  const ended = new Promise((resolve) => stream.onEnd(({ code, message }) => resolve([code, message])));
  stream.onMessage(() => cluster.members[0]?.streams.leaderLost());
  stream.write(new Uint8Array());
  assert.deepEqual(await ended, [1, 'Stream has ended.']);
});
