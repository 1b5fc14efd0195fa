import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { services } from '@quorate/api';
import { startTestCluster } from '@quorate/testing';
import { reusablePorts, waitUntil } from '@quorate/testing/network';
import { startQuorate } from 'quorate';
import { type Client, type ConnectOptions, connect, op } from './index.ts';

const waitMs = 10_000;
const limit = { timeout: 2 * waitMs };

async function start(t: TestContext, options?: ConnectOptions) {
  const cluster = await startTestCluster();
  t.after(() => cluster.stop());
  return { cluster, member: await cluster.leader(), client: cluster.connect(options) };
}

const putMany = (client: Client, count: number, value = '') =>
  Promise.all(Array.from({ length: count }, (_, i) => client.put(`k${i}`, value)));

test('the revision of a watch is that of the last complete change that the program has taken', limit, async (t) => {
  const { client } = await start(t);
  await putMany(client, 2);
  await client.transaction().do(op.put('k1', ''), op.put('k2', '')).commit();
  await putMany(client, 9);
  const watch = client.watch({ prefix: 'k' }, { fromRevision: 2 });
  const revisions = [watch.revision];
  for await (const _event of watch) if (revisions.push(watch.revision) === 5) break;
  assert.deepEqual([...revisions, watch.revision], [1, 2, 3, 3, 4, 4]);
});

test('an ended watch or range delivers nothing more', limit, async (t) => {
  const { client } = await start(t);
  await putMany(client, 9);
  for (const how of ['abort', 'range', 'close', 'client']) {
    const controller = new AbortController();
    const { signal } = controller;
    const watch = client.watch({ prefix: 'k' }, { fromRevision: 1, signal });
    const items = (how === 'range' ? client.range({ prefix: 'k' }, { signal }) : watch)[Symbol.asyncIterator]();
    await items.next();
    if (how === 'close' || how === 'client') {
      void (how === 'close' ? watch : client).close();
      assert.equal((await items.next()).done, true, how);
    } else {
      controller.abort();
      await assert.rejects(items.next(), { name: 'AbortError' });
    }
  }
});

for (const writes of [1, 3, 6]) {
  test(
    `a mirror lists again and a watch fails in a new cluster with ${writes} writes instead of 3`,
    limit,
    async (t) => {
      const open = async (count: number, value: string) => {
        const member = await startQuorate({ inMemory: true, clientUrls: ['http://127.0.0.1:0'] });
        const client = connect(member.clientUrls);
        t.after(() => client.close().then(() => member.stop()));
        await putMany(client, count, value);
        return client;
      };
      const [client, other] = await Promise.all([open(3, 'old'), open(writes, 'new')]);
      const mirror = await client.mirror('k');
      const batches = client.watch({ prefix: 'k' }, { fromRevision: 1 }).batches();
      await batches.next();
      client.setEndpoints(other.endpoints);
      await mirror.waitFor((await client.put('other', '')).revision);
      assert.deepEqual([...mirror], await other.range({ prefix: 'k' }).toArray());
      await assert.rejects(batches.next(), { name: 'ClusterReplacedError' });
    },
  );
}

test('a lock and a leadership end when their keys are deleted', limit, async (t) => {
  const { client } = await start(t);
  for (const take of [() => client.lock('a'), () => client.elect('e', 'me')]) {
    const first = await take();
    await client.delete(first.key);
    const second = await take();
    assert.deepEqual([first.isHeld, first.signal.reason?.name, second.isHeld], [false, 'LeaseLostError', true]);
  }
});

test('a mirror confirms a revision in a quiet cluster after a second mirror has opened', limit, async (t) => {
  const { client } = await start(t);
  const mirror = await client.mirror('a');
  const { revision } = await client.put('b', '');
  await client.mirror('c');
  await mirror.waitFor(revision);
});

test('a mirror continues after failures of the token function', limit, async (t) => {
  const { cluster, member, client: root } = await start(t, { credentials: { user: 'root', password: 'a' } });
  await root.auth.addUser('root', 'a');
  await root.auth.grantRole('root', 'root');
  let failures = 0;
  const token = async () => {
    if (failures-- > 0) throw Object.assign(new Error('reset'), { code: 'ECONNRESET' });
    return (await root.auth.status()).isEnabled
      ? (await root.call(services.Auth.methods.Authenticate, { name: 'root', password: 'a' })).token
      : '';
  };
  const mirror = await cluster.connect({ credentials: { token } }).mirror('a');
  await root.auth.enable();
  failures = 4;
  member.resetClients();
  await root.get('a');
  await root.put('a', '1');
  await waitUntil('the change', waitMs, () => mirror.has('a') || mirror.signal.aborted);
  assert.equal(mirror.signal.reason, undefined);
});

test('a lost lease is revoked, so the client does not wait behind itself', limit, async (t) => {
  const { client, member } = await start(t);
  const lock = await client.lock('a', { ttlSeconds: 2 });
  await member.kill();
  await waitUntil('the loss', waitMs, () => lock.signal.aborted);
  await member.start();
  assert.notEqual(await client.tryLock('a', { ttlSeconds: 60 }), undefined);
});

test('a watch that cannot connect warns, and fails after its timeout', limit, async (t) => {
  const warnings: string[] = [];
  const { client, member } = await start(t, { onWarning: (text) => warnings.push(text) });
  await member.kill();
  const patient = client.watch('a');
  await waitUntil('the warning', waitMs, () => warnings.length > 0);
  assert.match(warnings.join(), /a watch cannot connect.*127\.0\.0\.1/);
  assert.equal(patient.isInterrupted, true);
  await assert.rejects(client.watch('a', { timeoutMs: 20 }).created, { name: 'UnavailableError' });
  await assert.rejects(client.put('a', '1'), /no endpoint can be reached/);
  await member.start();
  await patient.created;
});

test('a grant during close fails', limit, async (t) => {
  const { client } = await start(t);
  await client.grantLease(3);
  await Promise.all([assert.rejects(client.grantLease(3), { name: 'ClosedError' }), client.close()]);
});

test('a client logs in again when its token is from a cluster with a longer log', limit, async (t) => {
  const clientUrls = (await reusablePorts(1)).map((port) => `http://127.0.0.1:${port}`);
  const startWithRoot = async (puts: number) => {
    const member = await startQuorate({ inMemory: true, clientUrls, flags: { 'bcrypt-cost': '4' } });
    t.after(() => member.stop());
    const admin = member.client();
    await putMany(admin, puts);
    await admin.auth.addUser('root', 'secret');
    await admin.auth.grantRole('root', 'root');
    await admin.auth.enable();
    return member;
  };
  const first = await startWithRoot(100);
  await using client = connect(clientUrls, { credentials: { user: 'root', password: 'secret' } });
  assert.equal((await client.get('k1'))?.value, '');
  await first.stop();
  await startWithRoot(0);
  assert.equal(await client.get('k1'), undefined);
});

test('return and throw end an iteration that waits', limit, async (t) => {
  const { client, member } = await start(t, { onWarning() {} });
  const done = { done: true, value: undefined };
  const mirror = await client.mirror('k');
  const idle = [client.election('e').observe(), mirror.updates()];
  for (const iterator of idle) await iterator.next();
  await member.stop();
  const range = client.range({ prefix: 'k' });
  const unanswered = [
    client.election('e').observe(),
    client.watch('k'),
    range,
    range.pages(),
    client.maintenance.snapshot(),
    client.stream(services.Maintenance.methods.Snapshot, {}),
  ];
  for (const iterable of [...idle, ...unanswered]) {
    const iterator: AsyncIterator<unknown> = iterable[Symbol.asyncIterator]();
    assert.deepEqual(await Promise.all([iterator.next(), iterator.return?.()]), [done, done]);
  }
  const updates = mirror.updates();
  await updates.next();
  const next = updates.next();
  await assert.rejects(updates.throw(new Error('over')), /over/);
  assert.deepEqual([await next, mirror.signal.aborted], [done, false]);
});
