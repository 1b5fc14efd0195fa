import assert from 'node:assert/strict';
import { test } from 'node:test';
import { services } from '@quorate/api';
import {
  type AtomicTransaction,
  bytes,
  ConflictError,
  InvalidValueError,
  json,
  type KeySpace,
  type StandardSchema,
} from '../index.ts';
import { recordRequests } from '../testing/record-requests.ts';
import { startClients } from '../testing/start-clients.ts';

const invalid = { name: 'InvalidRequestError' };

async function contents(space: KeySpace): Promise<Record<string, string>> {
  return Object.fromEntries((await space.range({ prefix: '' }).toArray()).map(({ key, value }) => [key, value]));
}

test('`atomically` commits keys of several namespaces and codecs at one revision, and returns the result', async (t) => {
  const { client, warnings } = await startClients(t);
  const { revision } = await client.put('shop/stock/pen', '5');
  const result = await client.namespace('shop/').atomically(async (tx) => {
    const stock = tx.namespace('stock/', json<number>());
    const left = ((await stock.get('pen'))?.value ?? 0) - 1;
    stock.put('pen', left);
    const buffer = Uint8Array.of(65);
    tx.namespace('log/').withValues(bytes).put('1', buffer);
    buffer.fill(0);
    return [left, (await tx.get('stock/pen'))?.value, (await tx.namespace('log/').get('1'))?.key];
  });
  assert.deepEqual(result, [4, '4', '1']);
  assert.deepEqual(await contents(client), { 'shop/log/1': 'A', 'shop/stock/pen': '4' });
  assert.deepEqual([(await client.put('end', '')).revision, warnings], [revision + 2, []]);
});

test('`tx.put` takes the input of a schema, and `tx.get` returns its output', async (t) => {
  const { client } = await startClients(t);
  const schema: StandardSchema<number, string> = {
    '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value: Number(value) }) },
  };
  const numbers: KeySpace<number> = client.withValues(json(schema));
  const sum = await client.withValues(json(schema)).atomically(async (tx) => {
    tx.put('a', '1');
    tx.withValues<number>(json(schema)).put('b', 2);
    return ((await tx.get('a'))?.value ?? 0) + ((await tx.namespace<number>('', json(schema)).get('b'))?.value ?? 0);
  });
  assert.deepEqual([sum, (await numbers.get('a'))?.value], [3, 1]);
});

test('the function runs again if a key that it has read is changed, deleted or created', async (t) => {
  const { client, other } = await startClients(t);
  const changes = [() => other.put('a', '1'), () => other.put('a', '2'), () => other.delete('a')];
  const seen: (string | undefined)[] = [];
  await client.atomically(async (tx) => {
    seen.push((await tx.get('a'))?.value);
    await changes.shift()?.();
    await other.put('b', 'a key that is only written causes no conflict');
    tx.put('b', `attempt ${seen.length}`);
  });
  assert.deepEqual([seen, await contents(client)], [[undefined, '1', '2', undefined], { b: 'attempt 4' }]);
});

test('later reads see the revision of the first, and a function without writes needs no commit', async (t) => {
  const { client, other } = await startClients(t);
  await other.put('b', 'old');
  const requests = recordRequests(t, client);
  const seen = await client.atomically(async (tx) => {
    await tx.get('a');
    await Promise.all(['a', 'b', 'c'].map((key) => other.put(key, 'new')));
    return await Promise.all(['a', 'b', 'c'].map(async (key) => (await tx.get(key))?.value));
  });
  assert.deepEqual([seen, requests.count()], [[undefined, 'old', undefined], 3]);
});

test('concurrent first reads see one revision, in each order of their responses', async (t) => {
  const { client, other } = await startClients(t);
  const changes = [() => other.put('b', 'new'), () => other.delete('b')];
  for (const delayed of ['request', 'response'] as const) {
    for (const change of changes) {
      await other.put('b', 'old');
      const requests = recordRequests(t, client);
      const seen = await client.atomically(async (tx) => {
        const held = requests.holdNext(delayed);
        const b = tx.get('b');
        await held.reached;
        if (delayed === 'response') await change();
        await tx.get('a');
        if (delayed === 'request') await change();
        held.resume();
        return (await b)?.value;
      });
      assert.equal(seen, delayed === 'request' ? 'old' : (await other.get('b'))?.value);
    }
  }
});

test('a compaction between two reads starts the function again, even if it catches the error', async (t) => {
  const { client, other } = await startClients(t);
  await other.put('b', '0');
  let attempts = 0;
  await client.atomically(async (tx) => {
    await tx.get('a');
    if (++attempts < 3) await other.compact((await other.put('b', String(attempts))).revision);
    const reading = tx.get('b');
    tx.put('c', (await (attempts === 1 ? reading : reading.catch(() => {})))?.value ?? 'missing');
  });
  assert.deepEqual([attempts, (await other.get('c'))?.value], [3, '2']);
});

test('a function that throws writes nothing, and does not run again', async (t) => {
  const { client } = await startClients(t);
  const error = new ConflictError('of the program', 1, 2);
  const task = t.mock.fn((tx: AtomicTransaction) => {
    tx.put('a', '1');
    throw error;
  });
  await assert.rejects(client.atomically(task), error);
  assert.deepEqual([task.mock.callCount(), await contents(client)], [1, {}]);
});

test('`tx` rejects calls after its end, and a read that nobody awaits prevents the commit', async (t) => {
  const { client } = await startClients(t);
  const ended = await client.atomically((tx) => tx.namespace('a/'));
  await assert.rejects(ended.get('a'), invalid);
  assert.throws(() => ended.put('a', '1'), invalid);
  assert.throws(() => ended.delete('a'), invalid);
  let late: Promise<void> | undefined;
  const running = client.atomically((tx) => {
    tx.put('first half', '');
    late = assert.rejects(
      tx.get('a').then(() => tx.put('second half', '')),
      invalid,
    );
  });
  await assert.rejects(running, { ...invalid, message: /await each tx.get/ });
  await late;
  assert.deepEqual(await contents(client), {});
});

test('`tx.put` takes a lease, a time to live and `keepLease`', async (t) => {
  const { client, other } = await startClients(t);
  const lease = await client.grantLease(60);
  await client.put('kept', '', { lease });
  let attempts = 0;
  await client.atomically(async (tx) => {
    tx.put('kept', '1', { keepLease: true });
    assert.equal((await tx.get('kept'))?.lease, lease.id);
    if (++attempts === 1) await other.put('kept', '', { lease });
    tx.put('twice', '1', { lease });
    tx.put('twice', '2', { keepLease: true });
    tx.put('ttl', '1', { ttlSeconds: 600 });
    tx.delete('gone');
    assert.throws(() => tx.put('gone', '1', { keepLease: true }), invalid);
  });
  const [kept, ttl, twice] = await client.range({ prefix: '' }).toArray();
  assert.deepEqual([kept?.lease, twice?.lease, twice?.value], [lease.id, lease.id, '2']);
  assert.equal((await client.leases.timeToLive(ttl?.lease ?? 0n)).grantedSeconds, 600);
  assert.equal((await client.leases.list()).length, 2, 'the lease of the first attempt is revoked');
});

test('`tx.put` with a wrong `ifRevision` fails the whole call', async (t) => {
  const { client } = await startClients(t);
  const { revision } = await client.put('a', '0');
  const write = (value: string) =>
    client.atomically((tx) => {
      tx.put('b', value);
      tx.put('a', value, { ifRevision: revision });
    });
  await write('1');
  await assert.rejects(write('2'), { name: 'ConflictError', actualRevision: revision + 1 });
  assert.deepEqual(await contents(client), { a: '1', b: '1' });
});

test('`atomically` rejects wrong arguments', async (t) => {
  const { client } = await startClients(t);
  // @ts-expect-error
  await assert.rejects(client.atomically(undefined), invalid);
  await client.atomically(async (tx) => {
    // @ts-expect-error
    await assert.rejects(tx.get('a', { revision: 1 }), invalid);
    // @ts-expect-error
    await assert.rejects(tx.get({ prefix: 'a' }), invalid);
    // @ts-expect-error
    assert.throws(() => tx.put('a', 1), InvalidValueError);
    assert.throws(() => tx.delete({ prefix: 'a', to: 'b' }), invalid);
    // @ts-expect-error
    assert.throws(() => tx.withValues({}), invalid);
    // @ts-expect-error
    assert.throws(() => tx.put('a', '1', { previous: true }), invalid);
  });
});

test('a commit beyond the limit of 128 operations fails as a whole', async (t) => {
  const { client } = await startClients(t);
  const copy = (count: number) =>
    client.atomically(async (tx) => {
      const keys = Array.from({ length: count }, (_, i) => `${count}/${i}`);
      await Promise.all(keys.map((key) => tx.get(key)));
      for (const key of [...keys, ...keys]) tx.put(key, '');
    });
  await copy(128);
  await assert.rejects(copy(129), { ...invalid, symbol: 'ErrGRPCTooManyOps' });
  assert.equal(await client.count({ prefix: '' }), 128);
});

test('conflicts end at the timeout, and a signal prevents the commit', async (t) => {
  const { client, other } = await startClients(t);
  const conflicting = async (tx: AtomicTransaction) => {
    await tx.get('a');
    await other.put('a', '');
    tx.put('b', '');
  };
  await assert.rejects(client.atomically(conflicting, { timeoutMs: 500 }), { name: 'ConflictError', message: /^"a"/ });
  const stop = new AbortController();
  const aborting = (tx: AtomicTransaction) => {
    tx.put('b', '');
    stop.abort();
  };
  await assert.rejects(client.atomically(aborting, { signal: stop.signal }), { name: 'AbortError' });
  await assert.rejects(
    client.atomically(() => assert.fail(), { signal: stop.signal }),
    { name: 'AbortError' },
  );
  assert.equal(await client.get('b'), undefined);
});

test('100 concurrent calls of a client on one key need at most three attempts each', async (t) => {
  const { client } = await startClients(t);
  const requests = recordRequests(t, client);
  const counters = client.withValues(json<number>());
  const add = () => counters.atomically(async (tx) => tx.put('n', ((await tx.get('n'))?.value ?? 0) + 1));
  await Promise.all(Array.from({ length: 100 }, add));
  assert.equal((await counters.get('n'))?.value, 100);
  assert.ok(requests.count(services.KV.methods.Txn) <= 300);
});
