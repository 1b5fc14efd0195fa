import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { startTestCluster } from '@quorate/testing';
import { waitUntil } from '@quorate/testing/network';
import { Etcd3, EtcdLockFailedError } from 'etcd3';

async function start(t: TestContext) {
  const cluster = await startTestCluster();
  const theirs = new Etcd3({ hosts: [...cluster.endpoints] });
  t.after(() => {
    theirs.close();
    return cluster.stop();
  });
  return { ours: cluster.connect(), theirs };
}

test('a lock with the option etcd3 excludes the locks of etcd3 and those without the option', async (t) => {
  const { ours, theirs } = await start(t);
  const first = await theirs.lock('a').acquire();
  assert.equal(await ours.tryLock('a', { etcd3: true }), undefined);
  const [second] = await Promise.all([ours.lock('a', { etcd3: true }), first.release()]);
  await assert.rejects(theirs.lock('a').acquire(), EtcdLockFailedError);
  assert.equal(await ours.tryLock('a'), undefined);
  await ours.delete('a');
  assert.equal((await ours.transaction().if(second.condition).commit()).succeeded, false);
  await waitUntil('the loss', 10_000, () => !second.isHeld);
  await ours.withLock('a', () => {}, { etcd3: true });
  await theirs.lock('a').do(() => {});
});

test('an election under election/ has one leader together with that of etcd3', async (t) => {
  const { ours, theirs } = await start(t);
  const election = theirs.election('e');
  const first = await election.campaign('first').wait();
  await assert.rejects(ours.elect('election/e', 'second', { waitMs: 0 }), { name: 'LockTimeoutError' });
  assert.equal((await ours.election('election/e').leader())?.value, 'first');
  const [second] = await Promise.all([ours.elect('election/e', 'second'), first.resign()]);
  const third = election.campaign('third');
  const overlaps = third.wait().then(() => second.isHeld);
  await waitUntil('the candidate', 10_000, async () => (await ours.count({ prefix: 'election/e/' })) === 2);
  assert.equal(await election.leader(), 'second');
  await second.resign();
  assert.equal(await overlaps, false);
  await third.resign();
});
