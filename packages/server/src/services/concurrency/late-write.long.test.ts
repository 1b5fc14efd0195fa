import assert from 'node:assert/strict';
import { test } from 'node:test';
import { services } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import { type Client, errorOf, start } from '../../testing/queue-client.ts';

test('a member removes a key that commits after its call has timed out, unless the lease held the lock before', async (t) => {
  const { cluster, clients } = await start(t);
  const [client] = clients as [Client];
  const lock = (name: string) => client.call(services.Lock.methods.Lock, { name: utf8ToBytes(name), lease: 1n });
  await client.lease(1n);
  const { header } = await lock('q/held');
  let resume = () => {};
  const hanging = new Promise<void>((resolve) => {
    resume = resolve;
  });
  cluster.settle = () => hanging;
  const errors = await Promise.all([lock('q/held'), lock('q/free')].map(errorOf)).finally(resume);
  for (const error of errors) assert.match(error, /^Unavailable: etcdserver: request timed out/);
  await client.lease(2n);
  await client.queued(1);
  assert.deepEqual(await client.keys(), ['q/held/1']);
  assert.equal(cluster.members[0]?.revision(), (header?.revision ?? 0) + 2);
});
