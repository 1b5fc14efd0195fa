// Lets member 1 ask scripted members for their instance, and answer their questions.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk, noMetrics, SeededRandom } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { ConfChangeKind } from '@quorate/state-machine';
import { type Instance, type InstanceRecord, instanceText, layoutOf } from '@quorate/storage';
import { listed } from '../bootstrap/testing/peers.ts';
import { urlOf, VersionSetup } from '../versions/testing/version-setup.ts';
import type { Candidate } from './candidate.ts';
import { ClusterInstance } from './cluster-instance.ts';
import { InstanceHandler } from './instance-handler.ts';
import { InstanceMonitor } from './instance-monitor.ts';
import {
  decodeInstanceReport,
  decodeInstanceRequest,
  encodeInstanceMessage,
  type InstanceReport,
} from './instance-protocol.ts';
import { OtherHistories } from './other-histories.ts';

const [a, b] = ['a', 'b'].map((digit) => ({ origin: 'founded', id: digit.repeat(16) }) as const) as [
  Instance,
  Instance,
];
const [unknown, joined, founded] = [{ origin: 'unknown' }, { origin: 'joined' }, { origin: 'founded' }] as const;
const usual = {
  clusterId: 9n,
  standing: 'served',
  log: 'unknown',
  hasCaughtUp: true,
  appliedIndex: 10,
  revision: 1,
  objects: false,
} as const;
type Reports = Record<number, Partial<InstanceReport>>;

/** Member 1 has applied entry 10. It lists the members 2 and 3, and member 4 is removed. Member 2 leads. */
async function setUp(own: Instance, reports: Reports = {}, more: Partial<InstanceRecord> = {}) {
  const { cluster, logger, warnings } = new VersionSetup(2n, 3n, 4n);
  cluster.apply({ type: ConfChangeKind.removeNode, nodeId: 4n, context: new Uint8Array(0) });
  const [clock, disk, layout] = [new ManualClock(), new MemoryDisk(), layoutOf('/data')];
  await disk.makeDirectory(layout.member);
  const common = { clock, disk, logger, metrics: noMetrics, random: new SeededRandom(1), onFatal: assert.ifError };
  const record = { clusterId: 9n, memberId: 1n, instance: own, confirmedIds: [], formerIds: [], ...more };
  const isMember = (id: bigint) => cluster.member(id) !== undefined;
  const instance = new ClusterInstance({ ...common, isMember }, { layout, record, watchedIndex: 5 });
  const [questions, proposed] = [[] as string[], [] as Candidate[]];
  const state = { isConnected: true, forgottenId: 0n, catchUp: async () => true, onAsked: () => {} };
  const raft = {
    leader: 2n,
    isLeader: false,
    hasForgotten: (id: bigint) => id === state.forgottenId,
    matchOf: (id: bigint) => Number(id),
  };
  const respond = async (url: string, text: string) => {
    const id = Number(/\d+/.exec(url)?.[0]);
    questions.push(`${id}${decodeInstanceRequest(text).catchesUp ? '!' : ''}`);
    state.onAsked();
    const report = reports[id] ?? assert.fail('no response');
    return encodeInstanceMessage({ ...usual, memberId: BigInt(id), instance: unknown, ...report });
  };
  const others = new OtherHistories(common);
  const deps = {
    ...{ clock, cluster, raft, instance, others, memberId: 1n, clusterId: 9n, firstPeers: [listed(5n, urlOf(5n))] },
    peerClient: { instance: respond },
    successors: { heard() {}, met() {} },
    formerMembers: { notice: () => ({}), tellSender: () => false },
    raftStorage: { firstIndex: () => 11, entries: () => [] },
    appliedIndex: () => 10,
    revision: () => 4,
    lastEntry: () => ({ index: 12, term: 3 }),
    catchUp: () => state.catchUp(),
    hasFollowed: () => true,
    isConnected: () => state.isConnected,
    propose: (candidate: Candidate) => void proposed.push(candidate),
  };
  const monitor = new InstanceMonitor(deps, { electionMs: 1_000 });
  const copyCheck = { processId: 77n, knownUrls: (id: bigint) => [urlOf(id)], hasStreamTo: (id: bigint) => id === 2n };
  const handler = new InstanceHandler({ ...deps, monitor, copyCheck }, { electionMs: 1_000 });
  /** Lets the time pass, and returns the members that were asked. A question with `!` makes them catch up. */
  const after = async (durationMs: number) => {
    await clock.advanceAsync(durationMs);
    await instance.whenSaved();
    await clock.settleAsync();
    return questions.splice(0).join(' ');
  };
  const firstRound = () => {
    monitor.start();
    return after(0);
  };
  const foreignIds = () => others.members.map(({ memberId }) => Number(memberId));
  return { clock, cluster, instance, raft, state, warnings, proposed, monitor, handler, after, firstRound, foreignIds };
}

test('a member adopts the id of the others after they have caught up, and soon lets them confirm it', async () => {
  const { instance, firstRound, after } = await setUp(joined, { 2: { instance: a }, 3: {} });
  assert.equal(await firstRound(), '2 3 2! 3!');
  assert.deepEqual([instance.current, instance.record.confirmedIds], [a, [2n]]);
  assert.deepEqual([await after(99), await after(1), await after(2_999), await after(1)], ['', '3', '', '3']);
});

test('a confirmed member is asked again only without a connection or without a leader', async () => {
  const { raft, state, cluster, firstRound, after } = await setUp(a, {}, { confirmedIds: [2n, 3n] });
  assert.equal(await firstRound(), '');
  state.isConnected = false;
  assert.equal(await after(3_000), '2 3');
  state.isConnected = true;
  raft.leader = 0n;
  assert.equal(await after(3_000), '2 3');
  cluster.apply({ type: ConfChangeKind.removeNode, nodeId: 1n, context: new Uint8Array(0) });
  assert.equal(await after(3_000), '5 2 3');
});

test('a member adopts no id against which any member has evidence, and none of two ids', async () => {
  const cases: [Reports, Instance, foreignIds: number[]][] = [
    [{ 2: { instance: a }, 3: { instance: a, standing: 'removed' } }, unknown, [3]],
    [{ 2: { instance: a }, 3: { instance: b } }, unknown, [2, 3]],
    [{ 2: { instance: a, log: 'different' }, 3: { instance: b } }, b, [2]],
    [{ 2: { instance: a, clusterId: 8n } }, unknown, []],
    // The common entries of one member count for its whole instance, and for no other.
    [{ 2: { instance: a, standing: 'confirmed' }, 3: { instance: a, log: 'same' } }, a, []],
    [{ 2: { instance: a, standing: 'confirmed' }, 3: { instance: a } }, unknown, [2]],
    [{ 2: { instance: a, standing: 'confirmed' }, 3: { instance: b, log: 'same' } }, b, [2]],
    [{ 2: { instance: a, log: 'different' }, 3: { instance: a, log: 'same' } }, unknown, [2]],
  ];
  for (const [i, [reports, expected, foreign]] of cases.entries()) {
    const { instance, firstRound, foreignIds, monitor } = await setUp(unknown, reports);
    await firstRound();
    assert.deepEqual([instance.current, foreignIds()], [expected, foreign], `case ${i}`);
    assert.deepEqual([monitor.objectsTo(a), monitor.objectsTo(joined)], [foreign.length > 0, false]);
  }
});

test('a founder ignores only an unlisted member without a majority that knows an earlier directory', async () => {
  const behind = { instance: a, hasCaughtUp: false, standing: 'confirmed' } as const;
  for (const [name, own, id, report, isAdopted] of [
    ['a founder asks an unlisted member', founded, 6, behind, false],
    ['a founder asks a listed member', founded, 2, behind, true],
    ['a member that has joined asks', joined, 6, behind, true],
    ['the other member has caught up', founded, 6, { ...behind, hasCaughtUp: true }, true],
    ['the other member knows no earlier directory', founded, 6, { ...behind, standing: 'served' }, true],
  ] as const) {
    const { instance, monitor, firstRound } = await setUp(own, { [id]: report });
    monitor.refused([urlOf(6n)]);
    await firstRound();
    assert.deepEqual(instance.current, isAdopted ? a : own, name);
  }
});

test('a member that raft has forgotten counts as another history, but only once this member leads', async () => {
  for (const isLeader of [true, false]) {
    const { instance, raft, state, firstRound, foreignIds } = await setUp(joined, { 2: { instance: a }, 3: {} });
    Object.assign(raft, { isLeader });
    state.forgottenId = 2n;
    await firstRound();
    assert.deepEqual([instance.current, foreignIds()], [joined, isLeader ? [2] : []]);
  }
});

test('the leader proposes an id only if all members have caught up with it and have none', async () => {
  const cases: [Instance, isLeader: boolean, Reports, isProposed: boolean][] = [
    [unknown, true, { 2: {}, 3: {} }, true],
    [unknown, false, { 2: {}, 3: {} }, false],
    [a, true, { 2: { instance: a }, 3: { instance: a } }, false],
    [unknown, true, { 2: {} }, false],
    [unknown, true, { 2: {}, 3: { instance: a } }, false],
    [unknown, true, { 2: {}, 3: { hasCaughtUp: false } }, false],
    [unknown, true, { 2: {}, 3: { appliedIndex: 9 } }, false],
  ];
  for (const [i, [own, isLeader, reports, isProposed]] of cases.entries()) {
    const { raft, proposed, firstRound } = await setUp(own, reports);
    raft.isLeader = isLeader;
    const questions = await firstRound();
    assert.deepEqual(
      proposed.map(({ instance, afterIndex }) => [instance.origin, afterIndex]),
      isProposed ? [['upgraded', 10]] : [],
      `case ${i}`,
    );
    assert.equal(questions, [1, 2, 3].includes(i) ? '2 3' : '2 3 2! 3!');
  }
});

test('a round has no result if the member stops or gets an id meanwhile', async () => {
  const stopping = await setUp(joined, { 2: { instance: a } });
  stopping.state.onAsked = () => stopping.monitor.stop();
  await stopping.firstRound();
  assert.deepEqual([stopping.instance.current, stopping.clock.timerCount], [joined, 0]);

  const { instance, state, clock, monitor, firstRound, foreignIds } = await setUp(joined, { 2: { instance: a } });
  state.onAsked = () => Object.assign(instance.record, { instance: b });
  await firstRound();
  assert.deepEqual([foreignIds(), clock.nextTimerMs()], [[], 100]);
  monitor.stop();
  assert.equal(clock.timerCount, 0);
});

test('at most 32 refused senders are asked soon and once, and a known history does not hurry a round', async () => {
  const { monitor, warnings, firstRound, after } = await setUp(a, { 100: { instance: b } }, { confirmedIds: [2n, 3n] });
  await firstRound();
  const ids = Array.from({ length: 33 }, (_, i) => BigInt(100 + i));
  monitor.refused(ids.map(urlOf));
  await after(50);
  monitor.hurry();
  assert.deepEqual([await after(50), warnings.length], [ids.slice(0, 32).join(' '), 1]);
  for (const urls of [[urlOf(100n)], ['no URL'], []]) monitor.refused(urls);
  assert.deepEqual([await after(2_999), await after(1)], ['', '100']);
  for (const count of [1, 1, 2, 2]) {
    await after(3_000);
    assert.equal(warnings.length, count);
  }
});

test('a member has forked if a member of its instance lacks its committed entries', async () => {
  for (const [name, report, hasForked] of [
    ['the same instance with fewer entries', { instance: a, appliedIndex: 9 }, true],
    ['the same instance with all entries', { instance: a }, false],
    ['another instance with fewer entries', { instance: b, appliedIndex: 9 }, false],
  ] as const) {
    const { monitor, after } = await setUp(a, { 2: report, 3: { instance: a } });
    assert.deepEqual([await monitor.hasForked([2n, 3n].map(urlOf)), await after(0)], [hasForked, '2! 3!'], name);
  }
});

test('a member admits its own instance and its removed members, and delays one that may adopt an id', async () => {
  const former = { origin: 'founded', id: 'f'.repeat(16) } as const;
  const restored = { origin: 'restored', revision: 3 } as const;
  for (const [name, own, other, id, expected] of [
    ['the same instance', a, a, 2n, 'admitted'],
    ['another instance', a, b, 2n, 'refused'],
    ['a sender without an instance id', a, joined, 2n, 'later'],
    ['a receiver without an instance id', joined, a, 2n, 'later'],
    ['a restored sender at a founder', founded, restored, 2n, 'refused'],
    ['a listed member of a former instance', a, former, 2n, 'refused'],
    ['an unknown sender of a former instance', a, former, undefined, 'refused'],
    ['a removed member of a former instance', a, former, 4n, 'admitted'],
    ['a removed member of another instance', a, b, 4n, 'refused'],
    ['a removed member without an instance id', a, unknown, 4n, 'admitted'],
    ['a removed member that was restored', a, restored, 4n, 'later'],
  ] as const) {
    const { handler, firstRound } = await setUp(own, {}, { formerIds: [former.id], confirmedIds: [2n, 3n] });
    const sender = id === undefined ? undefined : { id, urls: [urlOf(6n)] };
    assert.deepEqual(
      [handler.check(instanceText(other), sender), handler.check('?', sender)],
      [expected, 'refused'],
      name,
    );
    assert.equal(await firstRound(), expected === 'admitted' || sender === undefined ? '' : '6', name);
  }
  const { handler, firstRound } = await setUp(joined, { 2: { instance: a, standing: 'removed' } });
  await firstRound();
  assert.equal(handler.check(instanceText(a), undefined), 'refused');
});

const question = (memberId: bigint, instance: Instance, catchesUp = false) =>
  encodeInstanceMessage({ clusterId: 9n, memberId, instance, catchesUp, samples: [] });

test('a report tells what the member knows of the sender, and confirms a member with the same id', async () => {
  const { handler, cluster, instance } = await setUp(a, {}, { formerIds: [b.id ?? ''], confirmedIds: [7n] });
  cluster.setAttributes(2n, 'm2', ['http://m2:2']);
  const ask = async (id: bigint, other: Instance) => decodeInstanceReport(await handler.handle(question(id, other)));
  assert.deepEqual(await ask(2n, b), {
    ...{ ...usual, memberId: 1n, instance: a, hasCaughtUp: false, revision: 4, last: { index: 12, term: 3 } },
    ...{
      isSuccessor: true,
      isConnected: true,
      acknowledgedIndex: 2,
      processId: 77n,
      clientUrls: ['http://m2:2'],
      knownUrls: [urlOf(2n)],
    },
  });
  const standings = [];
  for (const id of [3n, 3n, 3n, 4n, 6n]) {
    const { standing, isSuccessor, isConnected } = await ask(id, a);
    assert.deepEqual([isSuccessor, isConnected], [undefined, undefined]);
    standings.push(standing);
    await instance.whenSaved();
  }
  assert.deepEqual(
    [standings, instance.record.confirmedIds],
    [['unserved', 'confirmed', 'confirmed', 'removed', 'unlisted'], [3n]],
  );
});

test('a report has an id that is being saved, and two members without an id confirm nothing', async () => {
  const { handler, instance } = await setUp(joined);
  await handler.handle(question(2n, joined));
  instance.adopt(a);
  assert.deepEqual(decodeInstanceReport(await handler.handle(question(3n, joined))).instance, a);
  await instance.stop();
  instance.confirm(2n);
  await instance.whenSaved();
  assert.deepEqual(instance.record.confirmedIds, []);
  assert.deepEqual(
    [a, b].map((one) => instance.differsFrom(instanceText(one))).concat(instance.differsFrom(undefined)),
    [false, true, false],
  );
});

test('a member has caught up only if it has a leader, and its read ends within an election timeout', async () => {
  for (const [name, leader, hangs, expected] of [
    ['a leader and a read that ends', 2n, false, true],
    ['no leader', 0n, false, false],
    ['a read that hangs', 2n, true, false],
  ] as const) {
    const { handler, raft, state, clock } = await setUp(a);
    raft.leader = leader;
    if (hangs) state.catchUp = () => new Promise(() => {});
    const report = handler.handle(question(2n, b, true));
    await clock.advanceAsync(1_000);
    assert.equal(decodeInstanceReport(await report).hasCaughtUp, expected, name);
  }
});

test('a request needs its ids and at most 64 samples of three integers, and a report needs a known standing', () => {
  const decode = (fields: object) =>
    decodeInstanceRequest(JSON.stringify({ ...JSON.parse(question(2n, a)), ...fields }));
  const sample = [1, 2, 3];
  assert.equal(decode({ samples: Array(64).fill(sample) }).samples.length, 64);
  for (const [name, samples] of [
    ['65 samples', Array(65).fill(sample)],
    ['samples that are not a list', {}],
    ['a sample of two integers', [sample, [1, 2]]],
    ['a fraction', [[1, 2, 0.5]]],
    ['a sample that is a text', ['abc']],
  ] as const)
    assert.throws(() => decode({ samples }), { code: 'peer/bad-message' }, name);
  for (const [name, fields] of [
    ['a cluster id that is a number', { clusterId: 9 }],
    ['a member id that is not hexadecimal', { memberId: 'x' }],
    ['an invalid instance', { instance: '?' }],
  ] as const)
    assert.throws(() => decode(fields), { code: 'peer/bad-message' }, name);
  const report = { ...usual, memberId: 2n, instance: a, objects: true };
  const decodeReport = (fields: object) => decodeInstanceReport(encodeInstanceMessage({ ...report, ...fields }));
  assert.deepEqual(decodeReport({ last: { index: 1 }, log: 'other' }), report);
  assert.throws(() => decodeReport({ standing: 'other' }), { code: 'peer/bad-message' });
});
