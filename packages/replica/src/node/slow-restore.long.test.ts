import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { Machine, Replica } from '../index.ts';
import { listCluster } from './testing/list-cluster.ts';

const timeout = 30_000;
/** These commands are larger than the log that a leader keeps for a node that is down. */
const largeCommands = 16;

function counter(beforeRestore: (saved: number) => Promise<void> | undefined = () => undefined): Machine {
  let count = 0;
  return {
    apply: () => ++count,
    snapshot: () => count,
    async restore(saved) {
      await beforeRestore(saved as number);
      count = saved as number;
    },
  };
}

async function untilSnapshot(node: Replica): Promise<void> {
  const { appliedIndex } = node.status();
  do await node.propose(0);
  while (node.status().snapshotIndex <= appliedIndex);
}

/** Returns a cluster in which node 3 leads, and node 1 restores a snapshot until `finish` is called. */
async function clusterWithRestore(t: TestContext) {
  const { start } = await listCluster(t, 3, { snapshotEvery: 1 });
  const startNode = (id: number) => start(id, { machine: counter() });
  const [first, follower, leader] = await Promise.all([startNode(1), startNode(2), startNode(3)]);
  await first.propose(0);
  await leader.transferLeadership(3);
  await first.stop();
  do await leader.propose(0);
  while (leader.status().members.every(({ isConnected }) => isConnected));
  const { position } = leader.status();
  // A leader drops entries only between two of its snapshots.
  await untilSnapshot(leader);
  for (let i = 0; i < largeCommands; i++) await leader.propose(new Uint8Array(1_000_000));
  await untilSnapshot(leader);
  let finish = () => {};
  // A second snapshot may follow the first one.
  const finished = new Promise<void>((resolve) => {
    finish = resolve;
  });
  await new Promise<void>((began, failed) => {
    const machine = counter((saved) => {
      if (saved <= position) return undefined;
      began();
      return finished;
    });
    start(1, { machine }).catch(failed);
  });
  return { leader, follower, finish };
}

const roleOf = (node: Replica) => node.status().role;

test('a leader that stops hands over to the follower that does not restore', { timeout }, async (t) => {
  const { leader, follower, finish } = await clusterWithRestore(t);
  const { term } = leader.status();
  await leader.stop({ timeoutMs: 5000 });
  assert.deepEqual([follower.status().leader, follower.status().term], ['2', term + 1]);
  await follower.propose(0);
  finish();
});

test('the others elect a leader and commit while a node restores', { timeout }, async (t) => {
  const { leader, follower, finish } = await clusterWithRestore(t);
  await follower.propose(0);
  await leader.stop({ signal: AbortSignal.abort() });
  await follower.propose(0, { timeoutMs: 5000 });
  assert.equal(roleOf(follower), 'leader');
  finish();
});

test('a transfer to a restoring node waits for the end of the restore, and says so', { timeout }, async (t) => {
  const { leader, finish } = await clusterWithRestore(t);
  await assert.rejects(leader.transferLeadership(1, { timeoutMs: 300 }), /node 1 restores a snapshot/);
  finish();
  await leader.transferLeadership(1);
});

test('a transfer to the own node resolves when it has applied all entries of earlier leaders', {
  timeout,
}, async (t) => {
  const nodes = await (await listCluster(t, 3)).startThree();
  for (const node of nodes) await node.propose(0);
  for (const node of nodes.filter((each) => roleOf(each) !== 'leader')) {
    const before = await node.read(() => node.status());
    await node.transferLeadership(before.id);
    assert.ok(node.status().appliedIndex > before.appliedIndex, 'the node has applied the first entry of its term');
  }
});
