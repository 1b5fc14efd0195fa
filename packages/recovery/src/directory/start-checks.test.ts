import assert from 'node:assert/strict';
import { test } from 'node:test';
import { membershippb } from '@quorate/api';
import { clusterVersion } from '@quorate/api/version';
import { CodedError, latin1ToBytes } from '@quorate/base';
import { ConfChangeType, createEntry, EntryType } from '@quorate/raft';
import { Cluster, encodeConfStateJson } from '@quorate/state-machine';
import { BucketId, createMemoryBackend, MetaKey } from '@quorate/storage';
import { confEntry, memberOf, newDeps, requestEntry } from '../testing/member-files.ts';
import { recoverAdvice, withAdvice } from './advice.ts';
import { checkClusterVersion } from './cluster-version-check.ts';
import { checkDatabaseVersion, checkLogVersion } from './newer-data.ts';
import { replayMembership, simpleChangeOf, storedConfState } from './replay-membership.ts';
import { storageVersion } from './storage-version.ts';

const tooHigh = { code: 'member/version-too-high' };
const versionEntry = (index: number, ver: string) =>
  requestEntry(index, { clusterVersionSet: membershippb.ClusterVersionSetRequest.create({ ver }) });

test('data of a newer release is rejected, in the database and in the entries that it lacks', () => {
  const check = (bucket: BucketId, version: string, unsafe?: bigint) =>
    checkDatabaseVersion({
      get: (id) => (id === bucket ? latin1ToBytes(version) : undefined),
      unsafeRevision: () => unsafe,
    });
  for (const bucket of [BucketId.cluster, BucketId.meta]) {
    check(bucket, clusterVersion);
    assert.throws(() => check(bucket, '9.0.0'), {
      ...tooHigh,
      message: /lower than 9.0.0\. The data is from etcd 9\.0,/,
    });
  }
  assert.throws(() => check(BucketId.meta, clusterVersion, 2n ** 60n), { code: 'member/revision-too-high' });
  const entries = [createEntry(2, 6, EntryType.Normal, Uint8Array.of(0xff)), versionEntry(7, '9.0.0')];
  checkLogVersion([...entries, versionEntry(8, clusterVersion)], 7);
  checkLogVersion([{ ...versionEntry(7, '9.0.0'), type: EntryType.ConfChange }], 5);
  assert.throws(() => checkLogVersion(entries, 5), tooHigh);
  for (const version of [undefined, clusterVersion]) checkClusterVersion(version);
  assert.throws(() => checkClusterVersion('9.0.0'), { ...tooHigh, message: /lower than 9.0.0$/ });
  assert.deepEqual(
    ['3.6.0', 'x'].map((text) => storageVersion({ get: () => latin1ToBytes(text) })),
    ['3.6.0', ''],
  );
});

test('a replay of the membership makes the changes that the cluster has accepted', () => {
  const { AddNode, AddLearnerNode, RemoveNode, UpdateNode } = ConfChangeType;
  const backend = createMemoryBackend(newDeps());
  const cluster = new Cluster({ backend });
  const changes = [
    [AddNode, 3n],
    [AddNode, 1n],
    [AddLearnerNode, 2n],
    [AddLearnerNode, 4n],
    [UpdateNode, 2n],
    [AddNode, 5n],
    [RemoveNode, 5n],
    [AddNode, 5n],
  ] as const;
  const entries = changes.map(([type, id], i) => confEntry(i + 1, type, memberOf(id)));
  const empty = { state: cluster.state, confState: storedConfState(backend, cluster) };
  const { state, confState } = replayMembership(empty, [...entries, versionEntry(9, '3.6.0')], 1);
  assert.deepEqual(
    [confState.voters, confState.learners, state.removedIds, state.version],
    [[1n, 3n], [2n], [5n], '3.6.0'],
  );
  assert.deepEqual(replayMembership({ state, confState }, [], 1).state, state);
  cluster.replaceWith(state);
  for (const [name, voters, isOfMembers] of [
    ['the ids of the members', [1n, 2n, 3n], true],
    ['an id of no member', [1n, 2n, 4n], false],
    ['a missing member', [1n, 2n], false],
  ] as const) {
    const stored = { ...confState, voters: [...voters], learners: [] };
    backend.put(BucketId.meta, latin1ToBytes(MetaKey.confState), encodeConfStateJson(stored));
    assert.deepEqual(storedConfState(backend, cluster), isOfMembers ? stored : confState, name);
  }
  const joint = createEntry(2, 1, EntryType.ConfChangeV2, new Uint8Array(0));
  assert.throws(() => simpleChangeOf(joint), { code: 'member/conf-change-v2' });
});

test('an error about damage gets the advice once, and keeps its finding', () => {
  for (const message of ['bad', 'bad.']) {
    const advised = withAdvice(
      new CodedError('code', message, { data: 1, damage: { kind: 'unusable' } }),
    ) as CodedError;
    assert.deepEqual(
      [advised.message, advised.data, advised.damage?.text],
      [`bad. ${recoverAdvice.repair}`, 1, message],
    );
    assert.equal(withAdvice(advised), advised);
  }
  for (const error of [new Error('other'), new CodedError('code', 'other')]) assert.equal(withAdvice(error), error);
  assert.match(recoverAdvice.rejoin('http://a'), /`quorate recover --keep=http:\/\/a`/);
  assert.match(recoverAdvice.repair, /`quorate recover`/);
});
