import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { etcdserverpb, services } from '@quorate/api';
import { SeededRandom, utf8ToBytes } from '@quorate/base';
import { startTimed, type TimedSettings } from '../../member/testing/timed-cluster.ts';
import type { CallSettings } from '../testing/scripted-call.ts';
import { keyOf } from './key-queue.ts';
import { checkedKeysMax } from './wait-queues.ts';

const { Lock, Unlock } = services.Lock.methods;
const { Range, Txn } = services.KV.methods;
const name = utf8ToBytes('a');

/** Starts a cluster with the leases from 1 to `leases`. */
async function start(t: TestContext, leases: number, settings?: TimedSettings) {
  const started = await startTimed(t, settings);
  const { leader, clock } = started;
  const settled = async <Result>(result: Result) => {
    await clock.advanceAsync(10);
    return result;
  };
  for (let id = 1n; id <= leases; id++) leader.server.open(services.Lease.methods.LeaseGrant, { id, ttl: 600 });
  await settled(undefined);
  const lock = (lease: number, how?: CallSettings, node = leader) =>
    settled(node.server.open(Lock, { name, lease: BigInt(lease) }, how));
  const release = (lease: number) => settled(leader.server.open(Unlock, { key: keyOf(name, BigInt(lease)) }));
  /** Adds a key as a client or another member does. */
  const addKey = (lease: number) => leader.put(`a/${lease.toString(16)}`);
  return { ...started, settled, lock, release, addKey };
}

test('the number of sorts of a queue does not grow with its waiters, also among the keys of others', async (t) => {
  const count = 90;
  const { leader, lock, release, addKey } = await start(t, count);
  const { mock } = t.mock.method(leader.server.grpc.local, 'unary');
  const calls = [];
  for (let lease = 1; lease <= count; lease++) {
    if (lease % 3 === 0) await addKey(lease);
    calls.push(lease % 3 === 0 ? undefined : await lock(lease));
  }
  for (let lease = 1; lease < count; lease++) {
    assert.deepEqual([calls[lease - 1]?.status ?? 'OK', calls[lease]?.status ?? 'open'], ['OK', 'open']);
    await release(lease);
  }
  const ranges = mock.calls.flatMap(({ arguments: [path, bytes] }) => {
    if (path === Range.path) return [etcdserverpb.RangeRequest.decode(bytes)];
    return path === Txn.path ? etcdserverpb.TxnRequest.decode(bytes).success.map((op) => op.requestRange) : [];
  });
  assert.equal(ranges.filter((range) => range?.sortTarget === etcdserverpb.SortTarget.CREATE).length, 2);
  assert.ok(ranges.length < 8 * count, `${ranges.length} ranges`);
});

test('a waiter succeeds as soon as its key is first, while keys come and go in a random order', async (t) => {
  for (const [seed, ownShare] of [
    [1, 80],
    [2, 30],
    [3, 4],
  ] as const) {
    const random = new SeededRandom(seed);
    const below = (limit: number) => random.nextUint32() % limit;
    const count = 3 * checkedKeysMax;
    const { settled, lock, release, addKey } = await start(t, count);
    const queue: { lease: number; call: Awaited<ReturnType<typeof lock>> | undefined }[] = [];
    for (let lease = 1; lease <= count || queue.length > 0;) {
      if (lease <= count && (queue.length === 0 || below(5) > 0)) {
        const isOwn = below(100) < ownShare;
        if (!isOwn) await addKey(lease);
        queue.push({ lease, call: isOwn ? await lock(lease) : undefined });
        lease++;
      } else {
        const [leaving] = queue.splice(below(2) * below(queue.length), 1);
        if (leaving?.call?.status === 'open' && below(2) === 0) await settled(leaving.call.cancel());
        else await release(leaving?.lease ?? 0);
      }
      for (const [place, { call }] of queue.entries())
        if (call !== undefined) assert.equal(call.status, place === 0 ? 'OK' : 'open', `seed ${seed}`);
    }
  }
});

test('a repeated call with an old key does not wait behind a newer waiter', async (t) => {
  const { lock, release, addKey } = await start(t, 3);
  for (const lease of [1, 2]) await addKey(lease);
  const [newer, older] = [await lock(3), await lock(2)];
  await release(1);
  assert.deepEqual([older.status, newer.status], ['OK', 'open']);
});

test('a waiter behind another one fails as soon as its user loses the permission', async (t) => {
  const { leader, settled, lock } = await start(t, 3);
  const { al, root } = await leader.enableAuth();
  const calls = [await lock(1, root), await lock(2, root), await lock(3, al)];
  await settled(await leader.call(services.Auth.methods.UserRevokeRole, { name: 'al', role: 'al' }, root));
  assert.deepEqual(
    [...calls.map(({ status }) => status), leader.has('a/3'), leader.member.streams.size],
    ['OK', 'open', 'ErrGRPCPermissionDenied', false, 1],
  );
});

test('waiters survive an outage in which the waiter before them leaves', async (t) => {
  const { cluster, clock, follower, settled, lock, release } = await start(t, 3, { size: 3 });
  await lock(1);
  const [leaving, staying] = [await lock(2, {}, follower), await lock(3, {}, follower)];
  follower.isCutOff = true;
  await settled(leaving.cancel());
  await clock.advanceAsync(10_000);
  for (const lease of [1, 2]) await release(lease);
  assert.equal(staying.status, 'open');
  follower.isCutOff = false;
  await cluster.until(() => staying.status !== 'open');
  assert.equal(staying.status, 'OK');
});
