import assert from 'node:assert/strict';
import { test } from 'node:test';
import { double } from '@quorate/base/testing';
import { makeConfig } from '../../config/config.ts';
import { parseArguments } from '../../config/parse.ts';
import { ClusterVersions } from './cluster-versions.ts';
import { OldEntries } from './old-entries.ts';
import { passwordFormOf } from './password-form.ts';
import { VersionSetup } from './testing/version-setup.ts';

const config = { ...makeConfig(parseArguments(['--name=a'])), requestTimeoutMs: 7_000 };

function start(clusterVersion?: string) {
  const setup = new VersionSetup();
  if (clusterVersion !== undefined) setup.cluster.setClusterVersion(clusterVersion);
  const state = { mayPublish: false, snapshots: 0 };
  const snapshotter = { index: 0, force: () => void state.snapshots++ };
  const parts = {
    snapshotter,
    backend: () => setup.backend,
    mayPublish: () => state.mayPublish,
    appliedIndex: () => 1,
  };
  const versions = new ClusterVersions({ ...setup, ...parts, firstCandidate: () => undefined }, config);
  versions.start();
  return { setup, state, versions };
}

test('a member publishes at the first event at which it knows a leader and may publish', () => {
  for (const event of ['roleChanged', 'logCompleted', 'entriesApplied'] as const) {
    const { setup, state, versions } = start('3.7.0');
    const counts = (
      [
        [2n, false],
        [0n, true],
        [2n, true],
      ] as const
    ).map(([leader, mayPublish]) => {
      state.mayPublish = mayPublish;
      versions[event](double({ leader }), double({ leader }));
      return setup.proposed.length;
    });
    assert.deepEqual(counts, [0, 0, 1]);
    setup.applyLast();
    versions.proposeCandidate({ instance: { origin: 'upgraded', id: 'a'.repeat(16) }, afterIndex: 1 });
    assert.equal(setup.proposed.length, 2);
  }
});

test('a leader checks the cluster version once in each term, when it has applied an entry of that term', () => {
  const { setup, versions } = start();
  setup.rejection = 'ErrGRPCTimeout';
  const counts = (
    [
      [false, 2, 2],
      [true, 2, 3],
      [true, 3, 3],
      [true, 3, 3],
      [true, 5, 5],
    ] as const
  ).map(([isLeader, appliedTerm, term]) => {
    versions.entriesApplied(double({ appliedTerm }), double({ isLeader, term, leader: 1n }));
    return setup.proposed.length;
  });
  assert.deepEqual(counts, [0, 0, 1, 1, 2]);
});

test('the periodic checks run from the start until the stop', () => {
  const { setup, versions } = start();
  setup.clock.advance(7_000);
  assert.deepEqual([setup.proposed, setup.warnings.length], [['clusterVersionSet 3.7.0'], 1]);
  versions.stop();
  assert.equal(setup.clock.timerCount, 0);
});

test('the storage version follows the cluster version at once, and only a lower one forces a snapshot', () => {
  const { setup, state, versions } = start('3.5.0');
  const change = (version: string) => {
    const previous = setup.cluster.version;
    setup.cluster.setClusterVersion(version);
    versions.clusterVersionChanged(previous, version);
    return [versions.storageVersion, state.snapshots];
  };
  assert.deepEqual(['3.5.0', '3.4.0', '3.6.0'].map(change), [
    [undefined, 0],
    [undefined, 1],
    ['3.6.0', 1],
  ]);
  setup.cluster.setClusterVersion('3.7.0');
  versions.snapshotInstalled();
  assert.deepEqual([versions.storageVersion, start('3.6.0').versions.storageVersion], ['3.7.0', '3.6.0']);
  setup.cluster.setClusterVersion('3.8.0');
  assert.throws(() => versions.snapshotInstalled(), { code: 'member/version-too-high' });
});

test('a new member must get a snapshot once an old etcd may have applied entries, unless that would harm such an etcd', () => {
  const cases: [versions: string[], flags: string, expected: string][] = [
    [['3.7.0'], '', ''],
    [['3.0.0', '3.7.0'], '', ''],
    [['3.7.0'], 'invalid-text', 'drop 1'],
    [['3.6.0'], 'auth', 'drop 1'],
    [['3.6.0'], 'ahead', ''],
    [['3.0.0', '3.5.0'], '', 'drop 1'],
    [['3.5.0'], 'auth', ''],
    [['3.5.0', '3.6.0'], '', 'drop 1'],
    [['3.6.0', '3.7.0'], '', 'snapshot,drop 1'],
  ];
  for (const [[first, next], flags, expected] of cases) {
    const events: string[] = [];
    const snapshotter = {
      force: () => void events.push('snapshot'),
      dropThrough: (index: number) => void events.push(`drop ${index}`),
    };
    const cluster = { version: first };
    const old = new OldEntries({
      cluster,
      snapshotter,
      auth: { isEnabled: flags === 'auth' },
      canSave: () => flags !== 'ahead',
    });
    cluster.version = next ?? first;
    if (next !== undefined) old.clusterVersionChanged(first, next);
    if (flags === 'invalid-text') old.invalidTextApplied();
    old.entriesApplied(double({ appliedIndex: 9 }), double({}));
    assert.equal(events.join(), expected, `${first} ${next} ${flags}`);
  }
});

test('passwords are hashed from cluster version 3.5 on, and always by a single member', () => {
  const forms = (isSingle: boolean) =>
    [undefined, '3.0.0', '3.4.0', '3.5.0'].map((version) => passwordFormOf(version, isSingle));
  assert.deepEqual([forms(false), forms(true)], [['unknown', 'unknown', 'plain', 'hashed'], Array(4).fill('hashed')]);
});
