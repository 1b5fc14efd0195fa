import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GrpcStatus } from '@quorate/api';
import { ManualClock } from '@quorate/base/testing';
import { EtcdError } from '@quorate/client';
import { FakeCluster } from '../testing/fake-cluster.ts';
import { WallClock } from './clocks.ts';
import { ClusterCheck } from './cluster-check.ts';
import { ClusterReads } from './cluster-reads.ts';
import { compareHash } from './compare-hash.ts';
import { Scope } from './scope.ts';
import { readMembers, type Session } from './session.ts';

function newReads() {
  const clock = new ManualClock();
  const [cluster, scope] = [new FakeCluster(clock), new Scope(clock)];
  const wall = new WallClock(clock, 1, () => {});
  return { clock, cluster, scope, reads: new ClusterReads({ client: cluster.client, clock, wall }, scope.signal) };
}

test('a probe has the times before and after its read, both on the clock of its end', async () => {
  const { clock, cluster, reads } = newReads();
  const timesWith = async (errorMs: number) => {
    cluster.onCall = () => {
      clock.advance(30);
      clock.wallMs = () => clock.nowMs() + errorMs;
    };
    const { startMs, untilMs, byMs, job } = await reads.head();
    return [startMs, untilMs, byMs, Number(job)];
  };
  assert.deepEqual(await timesWith(5), [0, 0, 35, 1]);
  assert.deepEqual(await timesWith(9000), [30, 9030, 9060, 2]);
});

test('the status names the corrupt members, and the releases that lose deletes', async () => {
  const { cluster, reads } = newReads();
  cluster.errors = ['memberID:255 alarm:CORRUPT', 'memberID:2 alarm:NOSPACE', 'alarm:CORRUPT'];
  assert.deepEqual((await reads.status()).corrupt, ['ff', '0']);
  const versions = { '3.4.33': true, '3.4.34': false, '3.5.15': true, '3.5.16': false, '3.6.0': false };
  for (const [version, loses] of Object.entries(versions)) {
    cluster.version = version;
    assert.equal((await reads.status()).losesDeletes, loses, version);
  }
});

test('an endpoint is a proxy if it changes the status of an error, or lists a member without an id', async () => {
  const { cluster, reads } = newReads();
  for (const endpoint of ['namespace', 'proxy', 'member'] as const) {
    cluster.endpoint = endpoint;
    assert.equal(await reads.endpointKind(), endpoint);
  }
  cluster.onCall = () => Promise.reject(new EtcdError('key is not provided', { code: GrpcStatus.Unknown }));
  assert.equal(await reads.endpointKind(), 'proxy');
  cluster.onCall = () => Promise.reject(new Error('away'));
  for (const read of [() => reads.endpointKind(), () => reads.isCompacted(1), () => reads.users()])
    await assert.rejects(read, /away/);
});

test('the users are known by their count, or with etcd 3.4 by their roles and permissions', async () => {
  const { cluster, reads } = newReads();
  const checksums = new Set<string>();
  const flagsOf = async (responses: Record<string, object>, label = Object.keys(responses).join()) => {
    const unknown = new EtcdError('unknown', { code: GrpcStatus.Unimplemented });
    cluster.onCall = (name) => responses[name] ?? Promise.reject(unknown);
    const { checksum, calls, ...flags } = await reads.users();
    assert.ok(!checksums.has(checksum), label);
    checksums.add(checksum);
    return [calls, ...Object.entries(flags).flatMap(([name, isSet]) => (isSet ? [name] : []))].join(' ');
  };
  assert.equal(await flagsOf({ AuthStatus: { enabled: false, authRevision: 1 } }), '1 isUntouched');
  assert.equal(await flagsOf({ AuthStatus: { enabled: true, authRevision: 1 } }), '1');
  assert.equal(await flagsOf({ AuthStatus: { enabled: false, authRevision: 2 } }), '1 areCounted');
  assert.equal(await flagsOf({ UserList: { users: [] }, RoleList: { roles: [] } }), '2');
  const old = { UserList: { users: ['a'] }, RoleList: { roles: ['r'] }, UserGet: { roles: [] }, RoleGet: { perm: [] } };
  const perm = [{ permType: 0, key: [1], rangeEnd: [] }];
  for (const [name, change] of [
    ['no role or permission granted', {}],
    ['a user with a role', { UserGet: { roles: ['r'] } }],
    ['a role with a permission', { RoleGet: { perm } }],
  ] as const)
    assert.equal(await flagsOf({ ...old, ...change }, name), '4 isPartial', name);
});

test('a saved hash is compared only while the cluster has the same compaction', async () => {
  const { cluster, reads } = newReads();
  const first = { ...(await reads.hash()), timeMs: 0 };
  assert.deepEqual([first.revision, first.compactRevision, await compareHash(reads, first)], [1, 0, false]);
  cluster.write('a=1');
  const second = { ...(await reads.hash()), timeMs: 0 };
  assert.equal(await compareHash(reads, second), true);
  await assert.rejects(compareHash(reads, { ...second, hash: 1 }), { data: 'differs' });
  cluster.compactRevision = 1;
  assert.equal(await compareHash(reads, second), false);
  cluster.compactRevision = 2;
  assert.equal(await compareHash(reads, { ...second, compactRevision: 2 }), false);
});

test('a raft index that is too low counts only if three reads show it', async () => {
  for (const lowReads of [3, 4]) {
    const { clock, cluster, reads, scope } = newReads();
    const position = { revision: 1, sum: 0, raftTerm: 2, indexLead: 9 };
    const known = () => ({ clusterId: 'aa', instance: 'one', position, revision: 1 });
    cluster.onCall = () => {
      cluster.raftIndex = cluster.count('Status') > lowReads ? 10 : 9;
    };
    const outcome = new ClusterCheck({ reads, scope, known }).checkAll().then(
      () => 'same',
      (error) => error.data,
    );
    await clock.advanceAsync(200);
    assert.equal(await outcome, lowReads === 3 ? 'same' : 'restored');
  }
});

test('the search for the members behind a connection ends after several reads without a new one', async () => {
  const members = [...'111111112222222311111111114'];
  let revision = 4;
  const checkHead = async () => ({ member: members.shift(), revision: ++revision });
  assert.deepEqual(await readMembers({ checkHead } as Session), { revision: 5, members: new Set('123') });
});
