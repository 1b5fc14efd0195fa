import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { verdict } from './verdict.ts';

const { ResponseHeader, StatusResponse } = etcdserverpb;
const gigabyte = 1e9;

function answer(id: bigint, status: Partial<etcdserverpb.StatusResponse> = {}) {
  const header = ResponseHeader.create({ memberId: id });
  const usual = { header, leader: 1n, raftTerm: 4, raftAppliedIndex: 5_000, dbSize: 100, dbSizeInUse: 90 };
  return {
    endpoint: `m${id}:2379`,
    response: StatusResponse.create({ ...usual, dbSizeQuota: 2 * gigabyte, ...status }),
  };
}

const members = [1n, 2n, 3n, 4n].map((id) => ({ id, name: `m${id}`, isLearner: id === 4n }));
const connectedTo = (...ids: bigint[]) => ({ members, connected: new Set(ids) });

test('a healthy cluster needs no attention', () => {
  assert.deepEqual(verdict([answer(1n), answer(2n)], [], connectedTo(3n, 4n)), [
    'Connected voting members: 3 of 3. The cluster tolerates 1 failure.',
    'm1:2379 leads, in term 4.',
    'Nothing needs attention.',
  ]);
});

test('a member that is not connected is named, and a learner does not replace it', () => {
  assert.deepEqual(verdict([answer(1n)], [], connectedTo(2n, 4n)), [
    'Connected voting members: 2 of 3. The next failure stops the cluster.',
    'm1:2379 leads, in term 4.',
    'Member m3 is not connected: check that it runs and that its peers can reach it.',
  ]);
  assert.match(verdict([answer(1n)], [], connectedTo(4n))[0] ?? '', /no quorum/);
});

test('members without a status or metrics do not count as healthy', () => {
  for (const membership of [undefined, { members }])
    assert.match(verdict([answer(1n)], [], membership).at(-1) ?? '', /is unknown/);
});

test('each problem is named with its remedy', () => {
  const full = answer(1n, { dbSize: 1.9 * gigabyte, dbSizeInUse: 0.5 * gigabyte });
  const lines = verdict(
    [full, answer(2n, { raftAppliedIndex: 100, errors: ['memberID:2 alarm:NOSPACE '] })],
    [],
    connectedTo(3n, 4n),
  );
  assert.deepEqual(lines.slice(2), [
    'm1:2379 has 1.9 GB of its quota of 2.0 GB (95%): run free-space, or raise --quota-backend-bytes.',
    '1.4 GB of the database of m1:2379 are unused: defrag releases them.',
    'm2:2379 is 4900 entries behind the leader.',
    'm2:2379 accepts no writes (NOSPACE): run free-space.',
  ]);
});

test('a cluster without a leader is told from one whose leader was not asked', () => {
  assert.match(verdict([answer(2n, { leader: 0n })])[0] ?? '', /^The cluster has no leader/);
  assert.match(verdict([answer(2n)])[0] ?? '', /^Member 1 leads, which is none of the endpoints/);
});

test('a member whose disk hangs, or that has lost its log, is named and tolerates no failure', () => {
  const summary = 'Connected voting members: 3 of 3, of which 1 does not work. The next failure stops the cluster.';
  const hanging = answer(3n, { errors: ['quorate: the member is unhealthy: a sync of the log hangs'] });
  assert.deepEqual(verdict([answer(1n), hanging], [], connectedTo(2n, 4n)), [
    summary,
    'm1:2379 leads, in term 4.',
    'm3:2379 fails its health checks: run doctor before you stop any member.',
  ]);
  assert.deepEqual(verdict([answer(1n)], [], { ...connectedTo(2n, 3n, 4n), notWorking: new Set([3n]) }), [
    summary,
    'm1:2379 leads, in term 4.',
    'Member m3 is connected, but does not work: run doctor before you stop any member.',
  ]);
});
