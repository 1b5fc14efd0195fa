import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { after, before, test } from 'node:test';
import { runInNewContext } from 'node:vm';
import { services } from '@quorate/api';
import { startTestCluster, type TestCluster } from '@quorate/testing';
import { bytes, type Client, compare, json, op } from './index.ts';

let cluster: TestCluster;
let client: Client;
const invalid = { name: 'InvalidRequestError' };

before(async () => {
  cluster = await startTestCluster();
  client = cluster.connect({ onWarning: assert.fail });
});

after(() => cluster.stop());

test('results have a form in JSON and remain plain objects', async () => {
  const lease = await client.grantLease(60);
  await using watch = client.watch('json');
  await using lock = await client.lock('json');
  await client.put('json', '1', { lease });
  const entry = await client.get('json');
  assert.deepEqual(structuredClone(entry), entry);
  assert.deepEqual(JSON.parse(JSON.stringify(entry)), { ...entry, lease: String(lease.id) });
  const results = await Promise.all([
    // @ts-expect-error
    client.put('json', '2', { lease: String(lease.id), previous: true }),
    watch.batches().next(),
    client.cluster.members(),
    client.maintenance.status(),
    client.leases.list(),
    client.leases.timeToLive(lease.id),
    client.call(services.Maintenance.methods.Status, {}),
  ]);
  assert.doesNotThrow(() => JSON.stringify([lease, lock, results]));
  assert.equal((await client.get('json'))?.lease, lease.id);
});

test('do and else add operations', async () => {
  const transaction = client
    .transaction()
    .if(compare.missing('do'))
    .do(op.put('do', '1'))
    .do(op.get('do'))
    .else(op.get('do'))
    .else(op.delete('do'));
  const [first, second] = [await transaction.commit(), await transaction.commit()];
  assert.ok(first.succeeded && !second.succeeded);
  assert.deepEqual([first.results[1]?.value, second.results[1].deleted], ['1', 1]);
});

test('operators mean what they say', async () => {
  await client.put('operator', '1');
  for (const [operator, expected] of Object.entries({ '>=': '110', '<=': '011', '==': '010', '!==': '101' })) {
    // @ts-expect-error
    const conditions = [0, 1, 2].map((version) => compare.version('operator', operator, version));
    const results = await Promise.all(conditions.map((condition) => client.transaction().if(condition).commit()));
    assert.equal(results.map(({ succeeded }) => Number(succeeded)).join(''), expected, operator);
  }
});

test('a put in a transaction has a time to live', async () => {
  await client
    .transaction()
    .do(op.put('ttl', '1', { ttlSeconds: 60 }))
    .commit();
  assert.equal((await client.leases.timeToLive((await client.get('ttl'))?.lease ?? 0n)).grantedSeconds, 60);
});

test('the condition of a lock holds in every namespace', async () => {
  const lock = await client.namespace('locks/').lock('a');
  const transaction = client.namespace('other/').transaction().if(lock.condition);
  assert.equal((await transaction.commit()).succeeded, true);
  await lock.release();
  assert.equal((await transaction.commit()).succeeded, false);
});

test('concurrent updates of a missing key lose nothing, and keep its lease', async () => {
  const numbers = client.withValues(json<number>());
  await Promise.all([1, 2, 3, 4].map(() => numbers.update('count', (count = 0) => count + 1, { ttlSeconds: 60 })));
  assert.equal((await numbers.update('count', async (count = 0) => count + 1)).value, 5);
  assert.notEqual((await numbers.get('count'))?.lease, 0n);
});

test('the first page of large values is small, too', async () => {
  await Promise.all(Array.from({ length: 40 }, (_, i) => client.put(`page/${i}`, 'x'.repeat(80_000))));
  for await (const page of client.range({ prefix: 'page/' }).pages()) assert.ok(page.length <= 14, `${page.length}`);
});

test('the stack of an error names the caller', async () => {
  await client.put('stack', '1');
  await client.compact((await client.put('stack', '2')).revision);
  await using _held = await client.lock('stack');
  async function namedCaller(call: () => Promise<unknown>) {
    await call();
  }
  for (const call of [
    () => client.get('stack', { revision: 1 }),
    () => client.put('stack', '3', { lease: 1n }),
    () => client.range('stack', { revision: 1 }).toArray(),
    () => client.range('stack', { revision: 1 })[Symbol.asyncIterator]().next(),
    () => client.watch('stack', { fromRevision: 1 }).forEach(() => {}),
    () => client.lock('stack', { waitMs: 1 }),
    () => client.auth.deleteUser('nobody'),
  ])
    await assert.rejects(namedCaller(call), { stack: /namedCaller/ }, String(call));
});

test('forEach waits for the promises of another realm', async () => {
  const watch = client.watch('realm');
  await client.put('realm', '1');
  const onEvent = () => {
    void watch.close();
    return runInNewContext('const failure = Promise.reject(new Error("foreign")); failure.catch(() => {}); failure');
  };
  await assert.rejects(watch.forEach(onEvent), /foreign/);
});

test('arguments that would do harm if ignored are rejected', async () => {
  const ifRevision = { ifRevision: 1 };
  // @ts-expect-error
  await assert.rejects(client.delete({ from: 'x', end: 'y' }), invalid);
  await assert.rejects(client.delete({ prefix: 'x', to: 'xa' }), invalid);
  // @ts-expect-error
  await assert.rejects(client.delete('harm', ifRevision), invalid);
  for (const transaction of [
    // @ts-expect-error
    client.transaction().do(op.put('harm', '1', ifRevision)),
    // @ts-expect-error
    client.transaction().do([op.get('harm')]),
    client.transaction().if(compare.value('harm', '>=', '1')),
  ])
    await assert.rejects(transaction.commit(), invalid);
  // @ts-expect-error
  await assert.rejects(client.put('harm', '1', { lease: Promise.resolve() }), invalid);
  // @ts-expect-error
  await assert.rejects(client.auth.grantPermission('role', 'rw', 'harm'), invalid);
  await assert.rejects(client.withValues(json()).put('harm', Promise.resolve(1)), { name: 'InvalidValueError' });
  // @ts-expect-error
  assert.throws(() => client.watch('harm', { only: 'puts' }), invalid);
});

test('a wide typed array is written with all its bytes', async () => {
  // @ts-expect-error
  await client.withValues(bytes).put('wide', Uint16Array.of(0x6161));
  assert.equal((await client.get('wide'))?.value, 'aa');
});

test('a task may release its lock early', async () => {
  assert.equal(await client.withLock('early', (lock) => lock.release().then(() => 1)), 1);
});

test('calls that share a signal add one listener to it, and remove it', async () => {
  const { signal } = new AbortController();
  const calls = Array.from({ length: 30 }, () => client.get('shared', { signal }));
  assert.equal(getEventListeners(signal, 'abort').length, 1);
  await Promise.all(calls);
  assert.equal(getEventListeners(signal, 'abort').length, 0);
});

test('an intended open end, a null signal and null credentials are accepted', async () => {
  // @ts-expect-error
  await client.delete({ from: 'z' }, { signal: null });
  // @ts-expect-error
  await cluster.connect({ credentials: null, onWarning: assert.fail }).get('z');
});

test('the objects that calls return check their options too', async () => {
  await using mirror = await client.mirror('x');
  await using leadership = await client.elect('checked', '');
  await using lease = await client.grantLease(60);
  const calls: ((options: never) => Promise<unknown>)[] = [
    (options) => mirror.waitFor(1, options),
    (options) => leadership.proclaim('', options),
    (options) => leadership.resign(options),
    (options) => lease.revoke(options),
  ];
  for (const call of calls) {
    for (const options of [null, { signal: new AbortController() }, { timeout: 1 }, { timeoutMs: Number.NaN }]) {
      // @ts-expect-error
      await assert.rejects(call(options), invalid, String(call));
    }
  }
  // @ts-expect-error
  await assert.rejects(mirror.waitFor(await client.put('x', '1')), invalid);
  assert.deepEqual([leadership.isHeld, lease.isAlive], [true, true]);
});

test('arguments of a wrong type fail with an error of the client', async () => {
  await using mirror = await client.mirror('x');
  const calls: ((wrong: never) => unknown)[] = [
    (wrong) => client.transaction().if(wrong).commit(),
    (wrong) => client.transaction().else(wrong).commit(),
    // @ts-expect-error
    (wrong) => client.withLock('x', wrong, () => {}),
    (wrong) => client.update('x', wrong),
    (wrong) => client.watch('x').forEach(wrong),
    (wrong) => client.withValues(wrong),
    (wrong) => client.setEndpoints(wrong),
    (wrong) => client.call(wrong, {}),
    (wrong) => client.stream(wrong, {}),
    (wrong) => client.cluster.add(wrong),
    (wrong) => client.maintenance.disarm(wrong),
    (wrong) => client.auth.addRole(wrong),
    (wrong) => cluster.connect({ credentials: { token: wrong } }),
    (wrong) => mirror.subscribe(wrong),
    (wrong) => mirror.get(wrong),
  ];
  for (const call of calls) {
    for (const wrong of [undefined, null, {}]) {
      // @ts-expect-error
      await assert.rejects(async () => call(wrong), invalid, `${call} with ${wrong}`);
    }
  }
  // @ts-expect-error
  assert.throws(() => json({}), invalid);
  await assert.rejects(client.withValues(json()).put('x', 1n), { name: 'InvalidValueError' });
});

test('the signal of a lock does not cancel its own release', async () => {
  const lock = await client.lock('own-signal');
  await lock.release({ signal: lock.signal });
  assert.equal(await client.count({ prefix: 'own-signal/' }), 0);
});
