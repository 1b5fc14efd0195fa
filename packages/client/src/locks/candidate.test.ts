import assert from 'node:assert/strict';
import { getEventListeners, once } from 'node:events';
import { test } from 'node:test';
import { services } from '@quorate/api';
import { delay } from '@quorate/base';
import { lost, statusOf, track } from '../testing/scripted-members.ts';
import { onlyOnce, ScriptedStore } from '../testing/scripted-store.ts';

const { LeaseGrant, LeaseRevoke } = services.Lease.methods;

test('a candidate leads after its predecessor, keeps leading after its task, and resigns at its signal', async () => {
  const store = new ScriptedStore();
  store.put('job/a', 'other', 0xan);
  const controller = new AbortController();
  let runs = 0;
  const candidate = store.client.lead('job', () => runs++, { value: 'me', ttlSeconds: 4, signal: controller.signal });
  await store.advance();
  assert.deepEqual([candidate.isLeader, runs, [...store.leases.values()]], [false, 0, [4]]);
  store.delete('job/a');
  await store.advance(5_000);
  assert.deepEqual([candidate.isLeader, runs, store.values], [true, 1, ['me']]);
  controller.abort();
  await store.advance(1_000);
  assert.deepEqual([candidate.isLeader, runs, store.values, store.warnings], [false, 1, [], []]);
});

test('a failed task runs again after growing pauses, which begin anew after a task that has not failed', async () => {
  for (const ending of ['returns', 'throws the reason', 'throws an AbortError']) {
    const store = new ScriptedStore();
    const startsMs: number[] = [];
    store.client.lead('job', async (leadership) => {
      if (startsMs.push(store.clock.nowMs()) !== 3) throw Object.assign(new Error('broken'), { name: 'AbortError' });
      await leadership.resign();
      if (ending === 'throws the reason') throw leadership.signal.reason;
      if (ending === 'throws an AbortError') await once(new EventTarget(), 'never', { signal: leadership.signal });
    });
    await store.advance(600);
    assert.deepEqual([startsMs, store.warnings.length], [[0, 100, 300, 400, 600], 4], ending);
    assert.match(store.warnings[0] ?? '', /^the task of the leader of "job" has failed: .*broken/);
  }
});

test('a candidate warns once of each problem of its campaigns, and not of its own end', async () => {
  const store = new ScriptedStore();
  const { signal } = new AbortController();
  store.beforeWrite = () => statusOf('ErrGRPCPermissionDenied');
  const candidate = store.client.lead('job', (leadership) => leadership.resign(), { signal });
  await store.advance(1_000);
  assert.match(store.warnings.splice(0).join('\n'), /^the campaign for "job" fails, .*permission denied$/);
  let writes = 0;
  store.beforeWrite = () => (++writes === 1 ? undefined : statusOf('ErrGRPCPermissionDenied'));
  await store.advance(2_000);
  assert.equal(store.warnings.splice(0).length, 1, 'the problem has returned after a leadership');
  store.handle(LeaseGrant, () => undefined);
  await store.advance(30_000);
  assert.match(store.warnings.splice(0).join('\n'), /^the campaign for "job" fails, .*within 10000 ms.*$/);
  await store.run(candidate.close());
  assert.deepEqual([store.warnings, getEventListeners(signal, 'abort')], [[], []]);
});

test('a closed candidate resigns after its task has ended, and waits two seconds for the cluster', async () => {
  const store = new ScriptedStore();
  const candidate = store.client.lead('job', ({ signal }) => once(signal, 'abort').then(() => delay(store.clock, 500)));
  await store.advance();
  store.handle(LeaseRevoke, () => undefined);
  const closed = track(candidate[Symbol.asyncDispose]());
  await store.advance(2_499);
  assert.deepEqual([closed.state, store.sent(LeaseRevoke)[0], store.values], ['pending', 'a@500', ['']]);
  await store.advance(1);
  assert.equal(closed.state, 'resolved');
});

test('proclamations take effect once and in their order, and fail when the leadership is lost', async () => {
  const store = new ScriptedStore();
  const leadership = await store.run(store.client.elect('job', 'first'));
  store.beforeWrite = onlyOnce(() => lost);
  const both = track(Promise.all([leadership.proclaim('second'), leadership.proclaim('third')]));
  await store.advance(100);
  assert.deepEqual([both.state, store.values, store.revision], ['resolved', ['third'], 4]);
  const calls = store.exchanges.length;
  await store.run(leadership.proclaim('fourth'));
  assert.equal(store.exchanges.length, calls + 1);
  store.delete(leadership.key);
  await assert.rejects(store.run(leadership.proclaim('fifth')), { message: 'this client is no longer the leader' });
});

test('an observer reports the oldest key and its values, and no change of another candidate', async () => {
  const store = new ScriptedStore();
  const election = store.client.election('job');
  const [observer, seen] = [election.observe(), [] as unknown[]];
  const follow = async () => {
    for await (const leader of observer) seen.push(leader?.value);
  };
  const end = track(follow());
  for (const change of [
    () => store.put('job/b', 'b1', 0xbn),
    () => store.put('job/a', 'a1', 0xan),
    () => store.put('job/c', 'c1'),
    () => store.put('job/b', 'b2', 0xbn),
    () => store.delete('job/b'),
  ]) {
    await store.advance();
    change();
  }
  assert.deepEqual([(await store.run(election.leader()))?.value, store.warnings], ['a1', []]);
  store.delete('job/a');
  await store.advance();
  await store.run(observer.return());
  assert.deepEqual([seen, end.state, store.watched], [[undefined, 'b1', 'b2', 'a1', undefined], 'resolved', []]);
});
