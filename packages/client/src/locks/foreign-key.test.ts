import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { startTestCluster, type TestCluster } from '@quorate/testing';
import { waitUntil } from '@quorate/testing/network';
import { type KeySpace, onForeignKey } from '../index.ts';

let cluster: TestCluster;
before(async () => {
  cluster = await startTestCluster();
});
after(() => cluster.stop());

function connect() {
  const warnings: string[] = [];
  return { warnings, client: cluster.connect({ onWarning: (message) => warnings.push(message) }) };
}

const timeout = (message: RegExp) => ({ name: 'LockTimeoutError', message });

const calls: Readonly<Record<string, (space: KeySpace) => Promise<unknown>>> = {
  lock: (space) => assert.rejects(space.lock('cron', { waitMs: 0 }), timeout(/"lock:cron\/last".*never expires/)),
  elect: (space) => assert.rejects(space.elect('cron', 'me', { waitMs: 0 }), timeout(/"elect:cron\/last"/)),
  tryLock: async (space) => assert.equal(await space.tryLock('cron'), undefined),
  leader: (space) => space.election('cron').leader(),
  observe: async (space) => {
    for await (const _leader of space.election('cron').observe()) break;
  },
};

for (const [name, call] of Object.entries(calls)) {
  test(`${name} names a key that a put has left in its queue, in one warning`, async () => {
    const { client, warnings } = connect();
    const space = client.namespace(`${name}:`);
    await space.put('cron/last', 'today');
    await call(space);
    await call(space);
    assert.equal(warnings.length, 1);
    assert.match(warnings[0] ?? '', new RegExp(`^the key "${name}:cron/last" blocks the lock or election "cron"`));
  });
}

test('a receiver of the warnings about foreign keys gets them in the place of onWarning, and no others', async () => {
  for (const [name, call] of Object.entries({ tryLock: calls.tryLock, leader: calls.leader })) {
    const received: string[] = [];
    const client = cluster.connect({
      onWarning: () => received.push('other'),
      [onForeignKey]: () => received.push('foreign'),
    });
    const space = client.namespace(`receiver-${name}:`);
    await space.put('cron/last', 'today', { unknown: true } as object);
    await call?.(space);
    assert.deepEqual(received, ['other', 'foreign']);
  }
});

test('clients that wait behind a foreign key name it, and get the lock when it is deleted', async () => {
  const [first, second] = [connect(), connect()];
  await first.client.put('wait/last', '', { ttlSeconds: 600 });
  const waiting = first.client.lock('wait');
  await waitUntil('the warning', 5_000, () => first.warnings.length > 0);
  assert.doesNotMatch(first.warnings.join(), /never expires/);
  await assert.rejects(second.client.lock('wait', { waitMs: 1_000 }), timeout(/"wait\/last"/));
  await second.client.delete('wait/last');
  assert.equal((await waiting).isHeld, true);
});

test('a lock that excludes etcd3 names a key without a lease that has its name', async () => {
  const { client, warnings } = connect();
  await client.put('plain', '');
  await assert.rejects(client.lock('plain', { etcd3: true, waitMs: 0 }), timeout(/the key "plain" blocks/));
  assert.equal(warnings.length, 1);
});

test('the keys of other owners cause no warning, and a timeout names them', async () => {
  const { client, warnings } = connect();
  const lease = await client.grantLease(60);
  const ofEtcd3 = `decimal/${lease.id}`;
  await client.put(ofEtcd3, '', { lease });
  const keys = { own: (await client.lock('own')).key, outer: (await client.lock('outer/inner')).key, decimal: ofEtcd3 };
  for (const [name, key] of Object.entries(keys)) {
    await assert.rejects(client.lock(name, { waitMs: 0 }), timeout(new RegExp(`waited for the key "${key}"$`)));
    await client.election(name).leader();
  }
  assert.deepEqual(warnings, []);
});
