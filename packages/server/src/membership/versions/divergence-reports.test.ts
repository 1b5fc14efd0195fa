import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type DifferenceId, divergentEntriesMetric } from '@quorate/api';
import { noMetrics } from '@quorate/base';
import { divergenceBy, encodeMember } from '@quorate/state-machine';
import { listed } from '../bootstrap/testing/peers.ts';
import { DivergenceReports, waitingReportsMax } from './divergence-reports.ts';
import { MemberReleases } from './member-releases.ts';
import { urlOf, VersionSetup } from './testing/version-setup.ts';

function start(
  clusterVersion: string,
  servers: Readonly<Record<string, string | undefined>>,
  caughtUp = Promise.resolve(),
) {
  const setup = new VersionSetup(2n, 3n);
  setup.cluster.setClusterVersion(clusterVersion);
  for (const id of [2n, 3n]) setup.cluster.setAttributes(id, 'm', []);
  setup.setPeerVersions(servers);
  const connections = new Map<bigint, number>();
  const counted: string[] = [];
  const reported: string[] = [];
  const releases = new MemberReleases({ ...setup, activeSince: (id) => connections.get(id) }, 1_000);
  const reports = new DivergenceReports({
    ...setup,
    caughtUp,
    releases,
    logger: {
      ...setup.logger,
      error: (_message, fields) => reported.push(`${fields?.difference}: ${fields?.members}`),
    },
    metrics: {
      ...noMetrics,
      counter: (name, _help, labels) => ({ add: () => counted.push(`${name} ${labels?.difference}`) }),
    },
  });
  /** Returns the reports about entries with these differences, without the names of the members. */
  const report = async (...ids: DifferenceId[]) => {
    await setup.clock.advanceAsync(0);
    for (const id of ids) reports.entryDiverged(divergenceBy(id, 'k'), 1);
    await setup.clock.advanceAsync(2_000);
    return reported.splice(0).map((line) => line.replace(/ m \(/g, '('));
  };
  return { setup, report, counted, connections, releases, reports, reported };
}

test('an entry is logged and counted only for the members whose patch has the difference', async () => {
  const { report, counted } = start('3.5.0', { 2: '3.5.21', 3: '3.5.37' });
  assert.deepEqual(await report('nested-permissions', 'invalid-grant'), ['nested-permissions:(2, etcd 3.5.21)']);
  assert.deepEqual(counted, [`${divergentEntriesMetric} nested-permissions`]);
});

test('a member that is down keeps its last release, and a member that has become Quorate is not reported', async () => {
  const { setup, report, connections } = start('3.5.0', { 2: '3.5.21', 3: '3.5.21' });
  await report('permission-order');
  setup.setPeerVersions({ 2: undefined });
  setup.peers.responses.set(urlOf(3n), { version: { server: '3.7.4', cluster: undefined, isQuorate: true } });
  for (const id of [2n, 3n]) connections.set(id, setup.clock.nowMs());
  assert.deepEqual(await report('permission-order'), ['permission-order:(2, etcd 3.5.21)']);
});

test('a member that has never responded is reported only in a cluster with an old version', async () => {
  assert.deepEqual(await start('3.6.0', { 2: '3.6.18' }).report('nested-cost'), ['nested-cost:(3, version unknown)']);
  assert.deepEqual(await start('3.7.0', { 2: '3.7.4' }).report('nested-cost'), []);
});

test('the release of a member is read when the member starts, and is known when it is down', async () => {
  const { setup, report, releases, connections } = start('3.7.0', { 2: '3.7.0' });
  connections.set(2n, setup.clock.nowMs());
  releases.attributesChanged();
  await setup.clock.advanceAsync(2_000);
  setup.setPeerVersions({ 2: undefined });
  assert.deepEqual(await report('nested-cost'), ['nested-cost:(2, etcd 3.7.0)']);
});

test('a member that has never started is not reported', async () => {
  const { setup, report } = start('3.5.0', { 2: '3.5.37', 3: '3.5.37' });
  setup.cluster.apply({
    type: 3,
    nodeId: 4n,
    context: encodeMember({ ...listed(4n, urlOf(4n)), name: '', isLearner: true }),
  });
  assert.deepEqual(await report('nested-cost'), []);
});

test('an entry from before the start is reported, because the members may have run an older patch', async () => {
  const { report } = start('3.5.0', { 2: '3.5.37', 3: '3.5.37' }, new Promise(() => {}));
  const lines = await report('put-permissions', 'auth-replay');
  assert.equal(lines.length, 1);
  assert.match(lines[0] ?? '', /^put-permissions:.*\(2, version at that time unknown\)/);
  assert.deepEqual(await start('3.7.0', {}, new Promise(() => {})).report('put-permissions'), []);
});

test('a member that stops reports the entries that wait for the releases', async () => {
  const { report, reports, reported } = start('3.5.0', { 2: '3.5.21', 3: '3.5.37' });
  await report('permission-order');
  reports.entryDiverged(divergenceBy('nested-permissions', 'k'), 1);
  reports.stop();
  assert.deepEqual(reported, ['nested-permissions: m (2, etcd 3.5.21)']);
});

test('a flood of one difference is cut off, and hides no other difference', async () => {
  const { report } = start('3.5.0', { 2: '3.5.21', 3: '3.5.37' });
  const lines = await report(...Array<DifferenceId>(5 * waitingReportsMax).fill('nested-cost'), 'nested-permissions');
  assert.deepEqual([lines.length, lines.at(-1)], [waitingReportsMax + 1, 'nested-permissions:(2, etcd 3.5.21)']);
});
