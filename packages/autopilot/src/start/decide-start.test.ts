import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Damage } from '@quorate/base';
import { recoverAdvice } from '@quorate/recovery';
import type { Instance } from '@quorate/storage';
import type { MemberStatus } from '../protocol.ts';
import { decideStart, newestOf, type StartView } from './decide-start.ts';
import type { MemberPeer, Peer } from './survey.ts';

const listOf = (count: number, servedCount = count) =>
  Array.from({ length: count }, (_, i) => ({
    id: BigInt(i + 1),
    name: `m${i + 1}`,
    peerUrls: [`u${i + 1}`],
    isLearner: false,
    clientUrls: i >= count - servedCount ? ['c'] : [],
  }));

function running(id: number, leader: number, members = listOf(3), revision = 1): MemberPeer {
  const status = { kind: 'member', id: BigInt(id), leader: BigInt(leader), appliedIndex: 9, revision } as const;
  return { kind: 'member', url: `u${id}`, clusterId: 7n, members, status };
}

const plain = (id: number): MemberPeer => ({ ...running(id, 0), status: undefined });
const empty: Peer = { kind: 'empty', url: 'u2', id: 2n };
const silent: Peer = { kind: 'silent', url: 'u3', problem: 'refused' };
const flags = { name: 'm1', clusterId: 7n, clusterToken: 'ours', hasDefaultToken: false, joins: false };
const damage = { kind: 'unusable', text: 'damaged' } as const;
const decide = (peers: Peer[], view: Partial<StartView> = {}) =>
  decideStart({
    flags,
    ownUrls: ['u1'],
    namedUrls: ['u2', 'u3'],
    isFounder: true,
    hasPast: false,
    peers,
    own: undefined,
    damage: undefined,
    obstacle: undefined,
    ...view,
  });

test('a cluster is formed only by a founder without files, when every peer says that it has no data', () => {
  assert.equal(decide([empty, empty]).kind, 'form');
  assert.equal(decide([empty, silent]).kind, 'wait');
  for (const kind of ['damaged', 'starting'] as const)
    assert.equal(decide([empty, { kind, url: 'u3', id: 3n }]).kind, 'wait');
  for (const [name, view] of [
    ['a member that is no founder', { isFounder: false }],
    ['a member with damaged files', { damage }],
    ['a member that has run before', { hasPast: true }],
  ] as const)
    assert.equal(decide([empty], view).kind, 'wait', name);
});

test('a member that has served asks the leader for a new id, and waits without one', () => {
  const leader = running(3, 3);
  assert.deepEqual(decide([running(2, 3), leader]), { kind: 'ask', leader, replaces: 1n });
  assert.deepEqual(decide([leader], { ownUrls: ['u4'] }), { kind: 'ask', leader, replaces: 0n });
  assert.deepEqual(decide([running(2, 0), silent]), {
    kind: 'wait',
    reason: `the cluster has no leader; u2 runs at entry 9; u3 does not respond (refused). ${recoverAdvice.lostMajority}`,
  });
  assert.equal(decide([leader, { ...running(2, 0), clusterId: 8n }]).kind, 'wait');
});

test('a member keeps its id where no leader can replace it, and a new one then waits', () => {
  const cases: [string, Peer[], Partial<StartView>][] = [
    ['peers without the autopilot', [plain(2), plain(3)], {}],
    ['a leader without the autopilot', [running(2, 3), plain(3)], {}],
    ['an obstacle to the replacement', [running(3, 3)], { obstacle: 'no token' }],
  ];
  for (const [name, peers, view] of cases) {
    assert.equal(decide(peers, view).kind, 'resume', name);
    assert.equal(decide(peers, { ...view, ownUrls: ['u4'] }).kind, 'wait', name);
  }
  assert.equal(decide([running(2, 0, listOf(2))]).kind, 'resume');
  assert.equal(decide([running(1, 0, listOf(2)), running(2, 0, listOf(2))]).kind, 'wait', 'the member runs elsewhere');
  assert.equal(decide([running(2, 0, listOf(2))], { damage }).kind, 'wait');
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

const instanceOf = (digit: string) => ({ origin: 'founded', id: digit.repeat(16) }) as const;
const withStatus = (peer: MemberPeer, status: Partial<MemberStatus>): MemberPeer => ({
  ...peer,
  status: { ...(peer.status as MemberStatus), ...status },
});

test('a directory is replaced only from its own instance, or without any instance if its files are unusable', () => {
  const [a, b] = [instanceOf('a'), instanceOf('b')];
  const different = { kind: 'different', text: '' } as const;
  const cases: [own: Instance | undefined, theirs: Instance | undefined, Damage | undefined, string][] = [
    [a, a, different, 'ask'],
    [a, a, undefined, 'ask'],
    [a, a, { kind: 'ahead', text: '' }, 'wait'],
    [a, b, damage, 'wait'],
    [a, b, undefined, 'wait'],
    [a, { origin: 'founded' }, damage, 'wait'],
    [undefined, b, damage, 'wait'],
    [undefined, b, undefined, 'ask'],
    [undefined, undefined, damage, 'ask'],
    [undefined, { origin: 'unknown' }, different, 'wait'],
    [a, undefined, different, 'wait'],
  ];
  for (const [i, [ours, instance, damage, kind]] of cases.entries()) {
    const own = ours && { clusterId: 7n, instance: ours };
    assert.equal(decide([{ ...running(3, 3), instance }], { own, damage }).kind, kind, `case ${i}`);
  }
  assert.equal(decide([running(3, 3)], { own: { clusterId: 8n, instance: a }, damage }).kind, 'wait');
});

test('beside two instances an empty member waits, and a damaged one asks its own', () => {
  const leader = { ...running(2, 2), instance: instanceOf('a') };
  const peers = [{ ...withStatus(running(3, 3), { appliedIndex: 99 }), instance: instanceOf('b') }, leader];
  assert.equal(decide(peers).kind, 'wait');
  const own = { clusterId: 7n, instance: leader.instance };
  assert.deepEqual(decide(peers, { own, damage }), { kind: 'ask', leader, replaces: 1n });
});

test('a process that differs from the former member in its name or in a token neither takes its id nor replaces it', () => {
  const leader = withStatus(running(3, 3), { clusterToken: 'theirs' });
  const other = { ...flags, clusterId: 8n };
  const strangers: [Peer, Partial<StartView>][] = [
    [leader, { flags: { ...flags, name: 'other' } }],
    [leader, { flags: other }],
    [leader, { flags: { ...other, hasDefaultToken: true } }],
    [leader, { flags: { ...other, joins: true }, ownUrls: ['u4'] }],
    [leader, { flags: { ...other, clusterToken: 'theirs' }, namedUrls: [] }],
    [leader, { namedUrls: [], ownUrls: ['u4'] }],
    [withStatus(leader, { refusesJoinToken: true }), {}],
    [withStatus(running(2, 0, listOf(2)), { refusesJoinToken: true }), {}],
    [plain(2), { flags: other }],
    [plain(2), { flags: { ...flags, name: 'other', joins: true } }],
  ];
  for (const [i, [peer, view]] of strangers.entries()) {
    const decision = decide([peer], view);
    assert.ok(decision.kind === 'wait', `case ${i}: ${decision.kind}`);
    assert.match(decision.reason, /not the one that the flags describe/, `case ${i}`);
  }
  const members: Partial<StartView>[] = [
    { namedUrls: [] },
    { flags: { ...other, clusterToken: 'theirs' } },
    { flags: { ...other, name: 'other', joins: true, hasDefaultToken: true } },
  ];
  for (const [i, view] of members.entries()) assert.equal(decide([leader], view).kind, 'ask', `case ${i}`);
});

test('the files of a member prove that it belongs to the cluster, whatever its flags are', () => {
  const instance = instanceOf('a');
  const leader = { ...running(3, 3), instance };
  const renamed = { flags: { ...flags, name: 'other' } };
  assert.equal(decide([leader], { ...renamed, own: { clusterId: 7n, instance } }).kind, 'ask');
  const withoutId = { ...renamed, own: { clusterId: 7n, instance: { origin: 'unknown' } } } as const;
  assert.equal(decide([running(3, 3)], { ...withoutId, damage }).kind, 'ask');
  assert.equal(decide([running(3, 3)], withoutId).kind, 'wait');
});

test('a member that waits tells the state of each peer', () => {
  const decision = decide([empty, { kind: 'damaged', url: 'u3', id: 3n }]);
  assert.match(decision.kind === 'wait' ? decision.reason : '', /; u3 has damaged data/);
});

test('a leader with the autopilot counts, although another member still follows one without it', () => {
  const members = listOf(4);
  assert.equal(decide([running(2, 4, members), running(3, 3, members), { ...plain(4), members }]).kind, 'ask');
});

test('one peer is enough to tell the instance of a cluster, and that it was restored', () => {
  const [members, instance] = [listOf(3, 0), instanceOf('a')];
  const decision = decide([running(2, 0, members), { ...running(3, 0, members, 32), instance }]);
  assert.deepEqual(decision.kind === 'resume' && [decision.isForming, decision.instance], [false, instance]);
});

test('a member that waits remembers its cluster only if no flag leads to that cluster', () => {
  const remembered = (view: Partial<StartView>) => {
    const decision = decide([running(2, 0), silent], view);
    assert.ok(decision.kind === 'wait');
    return decision.clusterUrls;
  };
  assert.deepEqual([remembered({}), remembered({ namedUrls: [] })], [undefined, ['u1', 'u2', 'u3']]);
  const instance = instanceOf('a');
  const unlisted = { namedUrls: [], ownUrls: ['u4'], own: { clusterId: 7n, instance } };
  assert.equal(remembered(unlisted), undefined, 'the cluster does not list the member');
});

test('the leader has the newest list, or else the member with more entries, or with more members that have served', () => {
  const ahead = withStatus(running(2, 0, listOf(3, 1)), { appliedIndex: 10 });
  const pairs = [
    ['the leader', [running(3, 3), ahead]],
    ['the member with more entries', [ahead, running(3, 0)]],
    ['the list with more members that have served', [plain(2), { ...plain(3), members: listOf(3, 2) }]],
  ] as const;
  for (const [name, pair] of pairs)
    for (const peers of [pair, pair.toReversed()]) assert.equal(newestOf(peers), pair[0], name);
});

test('a member keeps its id beside a peer without the autopilot only if that peer leads, at any of its URLs', () => {
  const members = listOf(4).map((one) => ({ ...one, peerUrls: [`second${one.id}`, ...one.peerUrls] }));
  const kindUnder = (leader: number) =>
    decide([running(2, leader, members), { ...plain(3), members }], { ownUrls: ['second1', 'u1'] }).kind;
  assert.deepEqual([3, 4, 0].map(kindUnder), ['resume', 'wait', 'wait']);
});
