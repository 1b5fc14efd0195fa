import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Deferred } from '@quorate/base';
import { LeaseLostError } from '../index.ts';
import { startClients } from '../testing/start-clients.ts';

test('`withLock` returns the result of a task that ends under its lock after `close`', async (t) => {
  const { cluster, other } = await startClients(t);
  for (const isReleasing of [false, true]) {
    const client = cluster.connect({ onWarning: assert.fail });
    const result = await client.withLock('job', async (lock) => {
      void client.close();
      assert.equal(lock.signal.aborted, true);
      assert.equal((await other.get(lock.key))?.createRevision, lock.token);
      if (isReleasing) await lock.release();
      return 'done';
    });
    await client.close();
    assert.deepEqual([result, await other.count({ prefix: 'job/' })], ['done', 0]);
  }
});

test('`withLock` rejects a task whose key was deleted after `close`', async (t) => {
  const { client, other } = await startClients(t);
  const running = client.withLock('job', async (lock) => {
    void client.close();
    await other.delete(lock.key);
  });
  await assert.rejects(running, LeaseLostError);
});

test('the task of a leader ends under its leadership after `close`, without a warning', async (t) => {
  const { client, other, warnings } = await startClients(t);
  const ended = new Deferred();
  let isKept = false;
  const candidate = client.lead('job', async ({ key }) => {
    void client.close();
    isKept = (await other.get(key)) !== undefined;
    ended.resolve();
  });
  await ended.promise;
  assert.equal(isKept, true);
  await Promise.all([candidate.close(), client.close()]);
  assert.deepEqual([warnings, await other.count({ prefix: 'job/' })], [[], 0]);
});
