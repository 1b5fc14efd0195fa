import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decideStart, lostMajorityAdvice, type StartView } from './decide-start.ts';
import type { MemberPeer, Peer } from './survey.ts';

const listOf = (count: number, servedCount = count) =>
  Array.from({ length: count }, (_, i) => ({
    ...{ id: BigInt(i + 1), name: `m${i + 1}`, peerUrls: [`u${i + 1}`], isLearner: false },
    clientUrls: i >= count - servedCount ? ['c'] : [],
  }));

function running(id: number, leader: number, members = listOf(3), revision = 1): MemberPeer {
  const status = { kind: 'member', id: BigInt(id), leader: BigInt(leader), appliedIndex: 9, revision } as const;
  return { kind: 'member', url: `u${id}`, clusterId: 7n, members, status };
}

const plain = (id: number): MemberPeer => ({ ...running(id, 0), status: undefined });
const empty: Peer = { kind: 'empty', url: 'u2', id: 2n };
const silent: Peer = { kind: 'silent', url: 'u3', problem: 'refused' };
const decide = (peers: Peer[], view: Partial<StartView> = {}) =>
  decideStart({ ownUrls: ['u1'], isFounder: true, isDamaged: false, forbidden: undefined, peers, ...view });

test('a cluster is formed only by a founder without files, when every peer says that it has no data', () => {
  assert.equal(decide([empty, empty]).kind, 'form');
  for (const other of [
    silent,
    { kind: 'damaged', url: 'u3', id: 3n },
    { kind: 'starting', url: 'u3', id: 3n },
  ] as const)
    assert.equal(decide([empty, other]).kind, 'wait');
  for (const view of [{ isFounder: false }, { isDamaged: true }]) assert.equal(decide([empty], view).kind, 'wait');
});

test('a member that has served asks the leader for a new id, and waits without one', () => {
  const leader = running(3, 3);
  assert.deepEqual(decide([running(2, 3), leader]), { kind: 'ask', leader, replaces: 1n });
  assert.deepEqual(decide([leader], { ownUrls: ['u4'] }), { kind: 'ask', leader, replaces: 0n });
  assert.deepEqual(decide([running(2, 0), silent]), {
    kind: 'wait',
    reason: `the cluster has no leader; u2 runs at entry 9; u3 does not respond (refused). ${lostMajorityAdvice}`,
  });
  assert.equal(decide([leader, { ...running(2, 0), clusterId: 8n }]).kind, 'wait');
});

test('a member keeps its id where no leader can replace it, and a new one then waits', () => {
  const cases: [Peer[], Partial<StartView>][] = [
    [[plain(2), plain(3)], {}],
    [[running(2, 3), plain(3)], {}],
    [[running(3, 3)], { forbidden: 'no token' }],
  ];
  for (const [peers, view] of cases) {
    assert.equal(decide(peers, view).kind, 'resume');
    assert.equal(decide(peers, { ...view, ownUrls: ['u4'] }).kind, 'wait');
  }
  assert.equal(decide([running(2, 0, listOf(2))]).kind, 'resume');
  assert.equal(decide([running(1, 0, listOf(2)), running(2, 0, listOf(2))]).kind, 'wait', 'the member runs elsewhere');
  assert.equal(decide([running(2, 0, listOf(2))], { isDamaged: true }).kind, 'wait');
});

test('a late founder writes the first entries only if no other member has served or was restored', () => {
  const isForming = (peer: Peer) => {
    const decision = decide([peer]);
    return decision.kind === 'resume' && [decision.id, decision.isForming];
  };
  assert.deepEqual(isForming(running(2, 0, listOf(3, 0))), [1n, true]);
  assert.deepEqual(isForming(running(2, 0, listOf(3, 2))), [1n, false]);
  assert.deepEqual(isForming(running(2, 0, listOf(3, 0), 32)), [1n, false]);
});
