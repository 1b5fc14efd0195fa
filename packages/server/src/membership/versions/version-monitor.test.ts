import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { VersionSetup } from './testing/version-setup.ts';
import { VersionMonitor } from './version-monitor.ts';

/** Starts the monitor of member 1. `servers` has the versions of the other members, by their ids. */
function start(t: TestContext, servers: Record<string, string | undefined> = {}) {
  const setup = new VersionSetup(...Object.keys(servers).map(BigInt));
  setup.setPeerVersions(servers);
  const monitor = new VersionMonitor(setup, { pollTimeoutMs: 2_000, downgradeCheckMs: 5_000 });
  monitor.start();
  t.after(() => monitor.stop());
  return { setup, monitor };
}

test('a single member decides the version in the turn in which it becomes the leader', (t) => {
  const { setup, monitor } = start(t);
  monitor.firstCommitInTerm();
  assert.deepEqual(setup.proposed, ['clusterVersionSet 3.7.0']);
  monitor.stop();
  assert.equal(setup.clock.timerCount, 0);
});

test('the cluster version is that of the oldest member and is proposed in a format that this member understands', async (t) => {
  const { setup, monitor } = start(t, { 2: '3.4.23', 3: '3.7.1' });
  monitor.firstCommitInTerm();
  await setup.clock.advanceAsync(0);
  assert.deepEqual(setup.proposed, ['PUT /0/version 3.4.0']);
  setup.applyLast('3.4.0');
  await setup.clock.advanceAsync(8_000);
  assert.equal(setup.proposed.length, 1);

  setup.setPeerVersions({ 2: undefined });
  await setup.clock.advanceAsync(4_000);
  assert.equal(setup.proposed.length, 1);
  setup.setPeerVersions({ 2: '3.7.1' });
  await setup.clock.advanceAsync(4_000);
  assert.deepEqual(setup.proposed.slice(1), ['clusterVersionSet 3.7.0']);
});

test('a new cluster waits for members that do not respond before it gets a version without them', async (t) => {
  const { setup, monitor } = start(t, { 2: '3.7.1', 3: undefined });
  monitor.firstCommitInTerm();
  await setup.clock.advanceAsync(2_900);
  assert.deepEqual(setup.proposed, []);
  await setup.clock.advanceAsync(500);
  assert.deepEqual(setup.proposed, ['clusterVersionSet 3.0.0']);
  setup.applyLast('3.0.0');
  setup.setPeerVersions({ 3: '3.7.1' });
  await setup.clock.advanceAsync(4_000);
  assert.deepEqual(setup.proposed.slice(1), ['clusterVersionSet 3.7.0']);
});

test('a 3.4 member that responds late still gets the format that it understands', async (t) => {
  const { setup, monitor } = start(t, { 2: '3.7.1', 3: undefined });
  monitor.firstCommitInTerm();
  await setup.clock.advanceAsync(2_000);
  setup.setPeerVersions({ 3: '3.4.23' });
  await setup.clock.advanceAsync(500);
  assert.deepEqual(setup.proposed, ['PUT /0/version 3.4.0']);
});

test('only a leader decides, even if it loses the leadership during the check, and it retries a rejected proposal', async (t) => {
  const { setup, monitor } = start(t, { 2: '3.7.1' });
  setup.leads = false;
  await setup.clock.advanceAsync(4_000);
  assert.deepEqual(setup.peers.requests, []);
  setup.leads = true;
  monitor.firstCommitInTerm();
  setup.leads = false;
  await setup.clock.advanceAsync(3_000);
  assert.deepEqual([setup.peers.requests.length, setup.proposed], [1, []]);
  setup.leads = true;
  setup.rejection = 'ErrGRPCTimeout';
  await setup.clock.advanceAsync(4_000);
  await setup.clock.advanceAsync(4_000);
  assert.deepEqual(setup.proposed, ['clusterVersionSet 3.7.0', 'clusterVersionSet 3.7.0']);
});

test('a downgrade lowers the version and continues until all members run its target', async (t) => {
  const { setup } = start(t, { 2: '3.7.1' });
  setup.cluster.setClusterVersion('3.7.0');
  setup.cluster.setDowngrade(true, '3.6.0');
  await setup.clock.advanceAsync(4_000);
  assert.deepEqual(setup.proposed, ['clusterVersionSet 3.6.0']);
  setup.applyLast('3.6.0');
  setup.setPeerVersions({ 2: '3.6.5' });
  await setup.clock.advanceAsync(20_000);
  // This member still runs 3.7.
  assert.equal(setup.proposed.length, 1);
});

test('a downgrade whose target all members run is cancelled', async (t) => {
  const { setup } = start(t, { 2: '3.7.0' });
  setup.cluster.setClusterVersion('3.7.0');
  setup.cluster.setDowngrade(true, '3.7.0');
  await setup.clock.advanceAsync(5_000);
  assert.deepEqual(setup.proposed, ['downgradeInfoSet false']);
});
