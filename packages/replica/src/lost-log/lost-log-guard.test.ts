import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import { createMessage, type Message, MessageType } from '@quorate/raft';
import { LostLogGuard, type LostLogGuardDeps, type LostLogGuardOptions } from './lost-log-guard.ts';
import { GuardedCluster } from './testing/guarded-cluster.ts';

const { MsgApp, MsgAppResp, MsgHeartbeat, MsgReadIndex } = MessageType;

/** Drops the read that would complete a recovery. */
const withoutReads = (message: Message) => (message.type === MsgReadIndex ? undefined : message);

/** Starts a cluster that member 1 leads, and in which every member has served. */
async function startCluster(size = 3, kind: 'unverified' | 'restored' = 'unverified') {
  const cluster = new GuardedCluster(size);
  for (const id of cluster.ids) await cluster.start(id, kind);
  await cluster.run(4);
  const leader = cluster.member(1n);
  assert.ok(leader.replica.isLeader && leader.members().every(({ hasServed }) => hasServed));
  return { cluster, leader };
}

test('the members of a new or a restored cluster elect a leader and complete their logs without a warning', async () => {
  for (const kind of ['unverified', 'restored'] as const) {
    const { cluster } = await startCluster(3, kind);
    for (const member of cluster.ids.map((id) => cluster.member(id))) {
      assert.deepEqual([member.guard?.isComplete, await member.storedStatus()], [true, { kind: 'complete' }]);
      assert.deepEqual([member.warnings, member.setup.fatal], [[], []]);
    }
  }
});

for (const [servesLists, kind] of [
  [true, 'lost'],
  [false, 'unverified'],
] as const) {
  test(`a wiped member that is ${kind} does not elect a member that lacks a committed write`, async () => {
    const { cluster, leader } = await startCluster();
    cluster.isolated.add(3n);
    leader.write(7);
    await cluster.run(1);
    assert.deepEqual([leader.values, cluster.member(3n).values], [[7], []]);
    cluster.isolated.clear();
    cluster.isolated.add(1n);
    cluster.servesLists = servesLists;
    const wiped = await cluster.start(2n);
    await cluster.run(6);
    assert.deepEqual([cluster.leaders(), await wiped.storedStatus()], [[0n, 0n, 0n], { kind }]);

    cluster.isolated.clear();
    cluster.servesLists = true;
    await cluster.run(10);
    assert.deepEqual(
      cluster.ids.map((id) => cluster.member(id).values),
      [[7], [7], [7]],
    );
    assert.deepEqual(await wiped.storedStatus(), { kind: 'complete' });
  });
}

test('a wiped member follows only a later leader, and takes part in elections once its entries are durable', async () => {
  const { cluster, leader } = await startCluster();
  const lostTerm = leader.replica.term;
  cluster.onTheWay = withoutReads;
  const wiped = await cluster.start(3n);
  await cluster.run(6);
  let finishSync = () => {};
  const synced = new Promise<void>((resolve) => {
    finishSync = resolve;
  });
  wiped.setup.sync = () => synced;
  cluster.member(wiped.replica.leader).write(7);
  await cluster.run(1);
  cluster.onTheWay = (message) => message;
  await cluster.run(6);
  assert.deepEqual([wiped.values, await wiped.storedStatus()], [[7], { kind: 'recovering', lostTerm }]);
  assert.ok(wiped.replica.term > lostTerm);
  assert.equal(wiped.replica.candidacy.mayCampaign(), false);
  finishSync();
  await cluster.run(1);
  assert.deepEqual([wiped.replica.candidacy.mayCampaign(), await wiped.storedStatus()], [true, { kind: 'complete' }]);
});

test('the recovery of a wiped member leaves the cluster without a leader for much less than an election timeout', async () => {
  const { cluster, leader } = await startCluster(5);
  const lostTerm = leader.replica.term;
  const wiped = await cluster.start(3n);
  let leaderlessElections = 0;
  for (let tenth = 0; tenth < 60; tenth++) {
    await cluster.run(0.1);
    if (!cluster.ids.some((id) => cluster.member(id).replica.isLeader)) leaderlessElections += 0.1;
  }
  assert.ok(wiped.guard?.isComplete && leader.replica.isLeader && leader.replica.term > lostTerm);
  assert.ok(leaderlessElections <= 0.2, `${leaderlessElections} election timeouts`);
});

test('a recovering member whose new leader has failed votes only if it has an entry of that leader', async () => {
  for (const hasEntry of [true, false]) {
    const { cluster, leader } = await startCluster();
    const lostTerm = leader.replica.term;
    cluster.onTheWay = (message) => {
      if (message.to !== 3n || hasEntry) return withoutReads(message);
      return { ...message, entries: message.entries.filter(({ term }) => term <= lostTerm) };
    };
    const wiped = await cluster.start(3n);
    await cluster.run(6);
    const { raftStorage } = wiped.setup;
    assert.equal(raftStorage.term(raftStorage.lastIndex()) - lostTerm > 0, hasEntry);
    assert.ok(raftStorage.term(raftStorage.lastIndex()) >= lostTerm && wiped.guard?.isRecovering);
    const failed = wiped.replica.leader;
    cluster.isolated.add(failed);
    await cluster.run(8);
    assert.equal(wiped.guard.isComplete, hasEntry);
    assert.equal(
      cluster.leaders().some((id) => id !== 0n && id !== failed),
      hasEntry,
    );
  }
});

test('of two voters, the wiped member votes for the other member and gets the data again', async () => {
  const { cluster, leader } = await startCluster(2);
  leader.write(7);
  await cluster.run(1);
  cluster.onTheWay = (message) => (message.type === MsgApp ? undefined : message);
  const wiped = await cluster.start(2n);
  await cluster.run(6);
  assert.deepEqual([cluster.leaders(), wiped.values], [[1n, 1n], []]);
  // The leader steps down before it has sent an entry, and needs the vote again.
  cluster.isolated.add(1n);
  await cluster.run(3);
  cluster.isolated.clear();
  cluster.onTheWay = (message) => message;
  await cluster.run(12);
  assert.deepEqual([wiped.values, await wiped.storedStatus()], [[7], { kind: 'complete' }]);
});

test('of two voters, the wiped member votes for its former leader without waiting for the end of the lease', async () => {
  const { cluster, leader } = await startCluster(2);
  const withoutEntries = (message: Message) => (message.type === MsgApp ? undefined : message);
  cluster.onTheWay = withoutEntries;
  const wiped = await cluster.start(2n);
  await cluster.run(6);
  // The leader gets no responses and steps down, while its heartbeats still renew the lease.
  cluster.onTheWay = (message) => (message.from === 2n ? undefined : withoutEntries(message));
  for (let i = 0; i < 30 && leader.replica.isLeader; i++) await cluster.run(0.1);
  assert.deepEqual([cluster.leaders(), wiped.guard?.isRecovering], [[0n, 1n], true]);

  cluster.onTheWay = withoutEntries;
  leader.replica.withNode((node) => node.campaign());
  await cluster.run(0.2);
  assert.ok(leader.replica.isLeader);
});

test('a member whose log lacks acknowledged entries fails, marks the log as stale, and sends nothing more', async () => {
  const { cluster } = await startCluster();
  const old = await cluster.start(3n, 'complete');
  await cluster.run(1);
  assert.match(
    String(old.setup.fatal),
    /^Error: tocommit\(\d+\) is out of range \[lastIndex\(3\)\][^,]*, truncated, or lost\?$/,
  );
  assert.deepEqual(await old.storedStatus(), { kind: 'stale' });
  cluster.onTheWay = (message) => (message.from === 3n ? assert.fail('the member has sent a message') : message);
  cluster.member(1n).write(7);
  await cluster.run(4);
});

test('a restored member fails when it meets the cluster from before the restore, and keeps its log', async () => {
  const { cluster, leader } = await startCluster();
  const { term } = leader.replica;
  const restored = await cluster.start(3n, 'restored');
  await cluster.run(4);
  assert.equal(String(restored.setup.fatal), 'Error: old cluster');
  assert.deepEqual([restored.replica.lastIndex, await restored.storedStatus()], [3, { kind: 'complete' }]);
  assert.equal(leader.replica.term, term);
});

test('a leader drops the acknowledgement of entries that it has never had, and says how to choose a history', async () => {
  const { cluster, leader } = await startCluster();
  const { term, lastIndex } = leader.replica;
  const acknowledge = async (inTerm: number) => {
    cluster.send([createMessage({ type: MsgAppResp, from: 2n, to: 1n, term: inTerm, index: lastIndex + 9 })]);
    await cluster.run(0.5);
  };
  await acknowledge(term);
  assert.deepEqual(
    leader.warnings.map(({ fields }) => fields?.advice),
    ['choose'],
  );
  assert.deepEqual([leader.replica.isLeader, leader.setup.fatal, cluster.member(2n).setup.fatal], [true, [], []]);
  await acknowledge(term + 1);
  assert.equal(leader.replica.isLeader, false);
});

test('the only voter ignores a leader of another cluster with the same id', async () => {
  const { cluster, leader } = await startCluster(1);
  const { term } = leader.replica;
  cluster.send([createMessage({ type: MsgHeartbeat, from: 2n, to: 1n, term: term + 5 })]);
  await cluster.run(0.5);
  assert.deepEqual([leader.replica.isLeader, leader.replica.term, leader.warnings.length], [true, term, 1]);
});

test('a guard asks for no member lists once the log is complete or stale', async (t) => {
  const { cluster } = await startCluster();
  await cluster.start(3n, 'complete');
  await cluster.run(1);
  const listAt = t.mock.method(cluster, 'listAt');
  await cluster.run(3);
  assert.deepEqual([listAt.mock.callCount(), await cluster.member(3n).storedStatus()], [0, { kind: 'stale' }]);
});

test('a read completes a log only if the member has a leader, and the log is neither lost nor stale', async () => {
  const completed: string[] = [];
  for (const kind of ['unverified', 'restored', 'lost', 'recovering', 'stale'] as const) {
    for (const leader of [0n, 1n]) {
      const clock = new ManualClock();
      const replica = {
        leader,
        candidacy: { setObstacle() {} },
        linearizableRead: ({ readable }: { readable: () => void }) => readable(),
        whenLogDurable: async () => {},
      };
      const deps = double<LostLogGuardDeps>({
        clock,
        logger: silentLogger,
        replica,
        members: () => [],
        logStatus: { kind, lostTerm: 2 },
        logStatusFile: { save: async () => {} },
        onComplete: () => completed.push(`${kind} with leader ${leader}`),
      });
      new LostLogGuard(deps, double<LostLogGuardOptions>({})).entriesApplied();
      await clock.settleAsync();
    }
  }
  assert.deepEqual(completed, ['unverified with leader 1', 'restored with leader 1', 'recovering with leader 1']);
});

test('a stopped guard passes no message to raft', async () => {
  const { cluster, leader } = await startCluster();
  cluster.member(3n).guard?.stop();
  leader.write(7);
  await cluster.run(0.5);
  assert.deepEqual([cluster.member(2n).values, cluster.member(3n).values], [[7], []]);
});

test('a new member that gets no member list names the members whose messages wait, and warns once', async () => {
  const { cluster } = await startCluster();
  cluster.servesLists = false;
  // Without a commit index, the heartbeats do not show that the member has run before.
  cluster.onTheWay = (message) => (message.to === 3n ? { ...message, commit: 0 } : message);
  await cluster.run(0.5);
  const { warnings } = await cluster.start(3n);
  await cluster.run(2);
  assert.deepEqual([...warnings], []);
  // The heartbeats of member 1 wait, and so do the responses of both members to the pre-votes of member 3.
  await cluster.run(10);
  assert.deepEqual(
    warnings.map(({ fields }) => fields),
    [{ 'remote-member-ids': ['1', '2'], advice: 'replace' }],
  );
  assert.match(warnings[0]?.text ?? '', /starts for the first time/);
});
