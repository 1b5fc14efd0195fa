import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { SeededRandom, silentLogger } from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import { createMessage, MessageType } from '@quorate/raft';
import type { MemberInfo } from '@quorate/state-machine';
import { encodeInstanceMessage, type InstanceReport } from '../instance/instance-protocol.ts';
import { CopyCheck } from './copy-check.ts';

const instance = { origin: 'founded', id: '00000000000000a1' } as const;
const [listed, other, elsewhere] = ['http://listed:1', 'http://other:1', 'http://elsewhere:1'];
/** The list has moved the member away from this URL. */
const former = 'http://former:1';
const electionMs = 100;
const heartbeat = createMessage({ type: MessageType.MsgHeartbeat, from: 2n });

type Process = Partial<InstanceReport> | 'etcd' | 'silent' | 'this-process';
const twin = (index: number): Process => ({ memberId: 1n, last: { index, term: 3 } });

interface Listed {
  /** The URLs of the members 3, 4 and so on. */
  readonly urls?: readonly string[];
  readonly learnerIds?: readonly bigint[];
}

/** Starts member 1, whose log ends with entry 10 of term 3. Its list has member 2 at `other`. */
async function start(
  advertised: string,
  processes: Record<string, Process>,
  listenUrl = advertised,
  more: Listed = {},
) {
  const clock = new ManualClock();
  const members = [listed, other, ...(more.urls ?? [])].map((url, i) => {
    const id = BigInt(i + 1);
    return double<MemberInfo>({ id, peerUrls: [url], isLearner: more.learnerIds?.includes(id) === true });
  });
  const [failures, streams, raft] = [[] as unknown[], new Set<bigint>(), { leader: 0n }];
  const instanceAt = async (url: string) => {
    const process = processes[url];
    if (process === undefined) throw new Error('refused');
    if (process === 'silent') return new Promise<never>(() => {});
    if (process === 'etcd') return undefined;
    return encodeInstanceMessage({
      ...{ clusterId: 7n, memberId: 2n, instance, standing: 'served', log: 'unknown', objects: false },
      ...{ hasCaughtUp: false, appliedIndex: 9, revision: 5 },
      ...(process === 'this-process' ? { memberId: 1n, processId: check.processId } : process),
    });
  };
  const check: CopyCheck = new CopyCheck(
    {
      ...{ clock, raft, logger: silentLogger, random: new SeededRandom(1), memberId: 1n, clusterId: 7n },
      instance: { current: instance },
      cluster: { members, member: (id) => members.find((member) => member.id === id) },
      peerClient: { instance: instanceAt, members: async () => ({ clusterId: 7n, members: [] }) },
      lastEntry: () => ({ index: 10, term: 3 }),
      formerUrls: { hasAdvertisedUrls: async () => advertised === former },
      onFatal: (error) => failures.push(error),
    },
    { electionMs, advertisedUrls: [advertised], listenUrls: [listenUrl], clientUrls: ['http://own:2'] },
  );
  let sentCount = 0;
  const network = check.guard({
    send: () => void sentCount++,
    setPeer: (id) => void streams.add(id),
    removePeer: (id) => void streams.delete(id),
    addRemote() {},
    activeSince: () => undefined,
    announcedUrls: () => [elsewhere],
    stop: async () => {},
  });
  network.setPeer(2n, [other]);
  check.start();
  /** Lets the check repeat, and returns its result. */
  const outcome = async () => {
    await nextTurn();
    clock.advance(electionMs);
    await nextTurn();
    sentCount = 0;
    network.send([createMessage({ type: MessageType.MsgPreVote, to: 2n })]);
    assert.equal(streams.size, sentCount);
    return failures.length > 0 && sentCount === 0 ? 'stops' : sentCount === 0 ? 'waits' : 'continues';
  };
  return { check, raft, outcome, failures };
}

test('a member at an address that its list lacks continues only if its id is free', async () => {
  const witness = { isConnected: true };
  for (const [processes, expected] of [
    [{ [other]: {} }, 'continues'],
    [{ [other]: 'etcd' }, 'continues'],
    [{ [listed]: 'this-process' }, 'continues'],
    [{ [other]: {}, [listed]: { ...(twin(10) as object), clusterId: 8n } }, 'continues'],
    [{ [other]: {}, [listed]: 'silent' }, 'continues'],
    [{ [other]: 'etcd', [listed]: 'silent' }, 'waits'],
    [{}, 'waits'],
    [{ [other]: witness }, 'waits'],
    [{ [other]: {}, [listed]: 'etcd' }, 'waits'],
    [{ [listed]: twin(10) }, 'stops'],
    [{ [other]: {}, [listed]: twin(9) }, 'waits'],
    [{ [other]: { knownUrls: [elsewhere] }, [elsewhere]: twin(10) }, 'stops'],
  ] as const) {
    const { outcome } = await start('http://new:1', processes);
    assert.equal(await outcome(), expected, Object.keys(processes).join());
  }
});

test('a clone with unchanged flags stops, and a member that cannot reach its own address continues', async () => {
  for (const [name, processes, expected] of [
    ['a twin with the same log', { [listed]: twin(10) }, 'stops'],
    ['a twin with a shorter log', { [listed]: twin(9) }, 'waits'],
    ['this process at the listed address', { [listed]: 'this-process' }, 'continues'],
    ['no response at the listed address', { [other]: { isConnected: true } }, 'continues'],
  ] as const)
    assert.equal(await (await start(listed, processes, 'http://0.0.0.0:1')).outcome(), expected, name);
});

test('a copy prints both logs, and is to be kept if the other log may lack its entries', async () => {
  for (const term of [3, 4]) {
    const { outcome, failures } = await start('http://new:1', {
      [listed]: { memberId: 1n, last: { index: 12, term } },
    });
    await outcome();
    assert.match(failures.join(), new RegExp(`entry 12 of term ${term}, and this log with entry 10 of term 3`));
    assert.equal(/keep it/.test(failures.join()), term === 4);
  }
});

test('a raft message ends the wait of a member whose list is too old', async () => {
  const { check, outcome } = await start('http://new:1', { [other]: {}, [listed]: 'etcd' });
  assert.deepEqual([await outcome(), check.admits(heartbeat), await outcome()], ['waits', true, 'continues']);
});

test('a refused member looks at the other address, and yields to a process whose log is not older', async () => {
  const witness = { isConnected: true, knownUrls: [elsewhere] };
  for (const [processes, expected] of [
    [{}, 'continues'],
    [{ [elsewhere]: twin(9) }, 'continues'],
    [{ [other]: { appliedIndex: 11, knownUrls: [elsewhere] }, [elsewhere]: 'etcd' }, 'waits'],
    [{ [other]: { appliedIndex: 9, knownUrls: [elsewhere] }, [elsewhere]: 'etcd' }, 'continues'],
    [{ [other]: { appliedIndex: 11, knownUrls: [] }, [elsewhere]: 'etcd' }, 'continues'],
    [{ [other]: {}, [elsewhere]: 'silent' }, 'continues'],
    [{ [other]: witness }, 'waits'],
    [{ [other]: { appliedIndex: 11, clientUrls: ['http://elsewhere:2'] } }, 'waits'],
    [{ [other]: { appliedIndex: 10, clientUrls: ['http://elsewhere:2'] } }, 'continues'],
    [{ [other]: { appliedIndex: 11, clientUrls: ['http://own:2'] } }, 'continues'],
    [{ [elsewhere]: twin(10) }, 'stops'],
  ] as const) {
    const { check, outcome } = await start(listed, processes);
    assert.deepEqual([await outcome(), check.checkedUrls()], ['continues', [listed]]);
    check.refused([elsewhere]);
    assert.equal(await outcome(), expected, Object.keys(processes).join());
    const continues = expected === 'continues';
    assert.deepEqual([check.admits(heartbeat), check.checkedUrls()?.includes(elsewhere)], [continues, continues]);
  }
});

test('a member that leads or has served names no checked URLs, and ignores a refusal', async () => {
  for (const leads of [true, false]) {
    const { check, raft, outcome } = await start(listed, { [elsewhere]: twin(11) });
    if (leads) raft.leader = 1n;
    else check.served();
    check.refused([elsewhere]);
    assert.deepEqual([check.checkedUrls(), await outcome()], [undefined, 'continues']);
  }
});

test('a receiver demands a look at the listed URLs and at those of an open stream', async () => {
  const { check } = await start(listed, {});
  assert.deepEqual(check.uncheckedUrls(2n, ['http://new:1']), [other, elsewhere]);
  assert.deepEqual(check.uncheckedUrls(2n, [elsewhere, other]), []);
});

test('a member that listens at its listed address asks nobody, and a stopped member ignores what it finds', async () => {
  assert.equal(await (await start(listed, { [listed]: twin(10) })).outcome(), 'continues');
  const { check, outcome, failures } = await start('http://new:1', { [listed]: twin(10) });
  check.stop();
  assert.deepEqual(
    [await outcome(), failures, check.checkedUrls(), check.admits(heartbeat)],
    ['waits', [], undefined, true],
  );
});

test('a member that waits continues when its doubt ends, or when a majority has accepted it', async () => {
  for (const isServed of [true, false]) {
    const processes: Record<string, Process> = { [other]: { isConnected: true } };
    const { check, outcome } = await start('http://new:1', processes);
    assert.equal(await outcome(), 'waits');
    if (isServed) check.served();
    else processes[other] = {};
    assert.equal(await outcome(), 'continues');
    assert.deepEqual(check.checkedUrls(), isServed ? undefined : ['http://new:1', listed, other]);
  }
});

test('a refusal for URLs that the member has checked starts no further check', async () => {
  const { check, outcome } = await start(listed, { [listed]: twin(10) });
  check.refused([listed]);
  assert.equal(await outcome(), 'continues');
});

test('only a process of the same instance is a twin, and a later term outweighs a longer log', async () => {
  const foreign = { origin: 'forced', id: 'b'.repeat(16) } as const;
  for (const [name, process, expected] of [
    ['a process of another instance', { memberId: 1n, instance: foreign }, 'continues'],
    ['a process of the same instance', { memberId: 1n }, 'stops'],
    ['a shorter log with a later term', { memberId: 1n, last: { index: 5, term: 4 } }, 'stops'],
    ['a longer log with an earlier term', { memberId: 1n, last: { index: 20, term: 2 } }, 'waits'],
  ] as const)
    assert.equal(await (await start('http://new:1', { [other]: {}, [listed]: process })).outcome(), expected, name);
});

test('after a swap of addresses, etcd at the listed URL is no twin', async () => {
  assert.equal(await (await start(other, { [listed]: 'etcd', [other]: 'this-process' })).outcome(), 'continues');
});

test('a member waits for a silent address while another member is connected to its id', async () => {
  const { outcome } = await start('http://new:1', { [other]: { isConnected: true }, [listed]: 'silent' });
  assert.deepEqual([await outcome(), await outcome()], ['waits', 'waits']);
});

const [third, fourth, fifth] = ['http://third:1', 'http://fourth:1', 'http://fifth:1'];
const startAtFormer = (processes: Record<string, Process>, more: Listed = { urls: [third] }) =>
  start(former, processes, former, more);

test('a member at a former address waits for a voter of each majority that its copy may have formed', async () => {
  const [three, five] = [{ urls: [third] }, { urls: [third, fourth, fifth] }];
  const [m3, m4] = [{ memberId: 3n }, { memberId: 4n }];
  const leader = { hasCaughtUp: true, acknowledgedIndex: 0 };
  const servedElsewhere = { appliedIndex: 11, clientUrls: ['http://elsewhere:2'] };
  for (const [name, more, processes, expected] of [
    ['one of two others', three, { [other]: {} }, 'waits'],
    ['both others', three, { [other]: {}, [third]: m3 }, 'continues'],
    ['one etcd', three, { [other]: 'etcd' }, 'waits'],
    ['etcd and Quorate', three, { [other]: 'etcd', [third]: m3 }, 'continues'],
    ['one member at both URLs', three, { [other]: {}, [third]: {} }, 'waits'],
    ['a leader with a majority', three, { [other]: leader }, 'continues'],
    ['a leader without a majority', three, { [other]: { acknowledgedIndex: 0 } }, 'waits'],
    ['a follower that has caught up', three, { [other]: { hasCaughtUp: true } }, 'waits'],
    ['the listed URL leads here', three, { [listed]: 'this-process' }, 'continues'],
    ['the copy runs', three, { [listed]: twin(12) }, 'stops'],
    ['the copy has served', three, { [other]: servedElsewhere, [third]: m3 }, 'waits'],
    ['two of four others', five, { [other]: {}, [third]: m3 }, 'waits'],
    ['three of four others', five, { [other]: {}, [third]: m3, [fourth]: m4 }, 'continues'],
    ['the other one of two voters', {}, { [other]: {} }, 'continues'],
    ['a learner is no witness', { urls: [third, fourth], learnerIds: [4n] }, { [other]: {}, [fourth]: m4 }, 'waits'],
    ['this member is a learner', { ...three, learnerIds: [1n] }, { [other]: {} }, 'continues'],
    ['this member is the only voter', { learnerIds: [2n] }, { [other]: {} }, 'continues'],
  ] as const)
    assert.equal(await (await startAtFormer(processes, more)).outcome(), expected, name);
});

test('a message ends the wait at a former address only if its sender knows just the listed URLs', async () => {
  for (const [knownUrls, expected] of [
    [[former], 'waits'],
    [[listed, former], 'waits'],
    [[listed], 'continues'],
  ] as const) {
    const { check, outcome } = await startAtFormer({ [other]: { knownUrls } });
    assert.equal(check.admits(heartbeat), false);
    assert.deepEqual(
      [await outcome(), check.admits(heartbeat), await outcome()],
      ['waits', expected !== 'waits', expected],
    );
  }
});

test('a member at a former address helps no leader whose log is older than the newest log of a witness', async () => {
  const { MsgVote, MsgPreVote, MsgVoteResp, MsgPreVoteResp, MsgApp } = MessageType;
  const startBeside = (index: number, term: number) =>
    startAtFormer({ [other]: { last: { index, term } }, [third]: { memberId: 3n, last: { index: 9, term: 3 } } });
  const { check, outcome } = await startBeside(20, 4);
  assert.equal(await outcome(), 'continues');
  const admits = (fields: Parameters<typeof createMessage>[0]) => check.admits(createMessage({ from: 3n, ...fields }));
  for (const type of [MsgVote, MsgPreVote]) {
    const logs = [
      { logTerm: 4, index: 19 },
      { logTerm: 3, index: 30 },
      { logTerm: 4, index: 20 },
    ];
    assert.deepEqual(
      logs.map((log) => admits({ type, term: 5, ...log })),
      [false, false, true],
    );
  }
  assert.deepEqual(
    [MsgVoteResp, MsgPreVoteResp].map((type) => admits({ type, term: 5 })),
    [false, false],
  );
  assert.deepEqual(
    [3, 4].map((term) => admits({ type: MsgApp, term })),
    [false, true],
  );
  check.served();
  assert.equal(admits({ type: MsgVoteResp, term: 5 }), true);

  const current = await startBeside(10, 3);
  await current.outcome();
  assert.equal(current.check.admits(createMessage({ type: MsgVoteResp, from: 3n, term: 5 })), true);
});
