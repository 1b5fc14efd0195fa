import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CodedError, findDamage } from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import { ConfChangeKind, type MvccStore } from '@quorate/state-machine';
import { AutopilotClient, type ChangeRequest, encodeMessage } from './protocol.ts';
import { HistorySize } from './space/history-size.ts';
import { AutopilotFixture, type Overrides, ownHash, store, urlOf } from './testing/autopilot-fixture.ts';

test('a dispute outlasts comparisons without a result for ten election timeouts, and then ends', async () => {
  const fixture = new AutopilotFixture();
  fixture.hashes = [2, undefined];
  fixture.getReady();
  // The time counts from the first comparison without a result, not from the start of the dispute.
  await fixture.advance(20);
  assert.equal(fixture.autopilot.isDisputed, true);
  for (const hashes of [[], [2, undefined], []]) {
    fixture.hashes = hashes;
    await fixture.advance(10);
    assert.equal(fixture.autopilot.isDisputed, true);
  }
  await fixture.advance(1);
  assert.equal(fixture.autopilot.isDisputed, false);
  assert.deepEqual(fixture.failures, []);
});

test('a damaged member does not serve when responses to its first three comparisons are lost', async () => {
  for (const lostRequests of [1, 3, 6]) {
    const fixture = new AutopilotFixture();
    fixture.hashes = [2, 2];
    fixture.lostRequests = lostRequests;
    fixture.getReady();
    await fixture.advance(0.5);
    assert.deepEqual([fixture.isUsable, fixture.isInconsistent], [false, true], `${lostRequests} lost`);
  }
});

test('a dispute at the start counts while the member repeats the comparison', async () => {
  const fixture = new AutopilotFixture();
  fixture.hashes = [2, 2];
  fixture.lostRequests = 1;
  fixture.getReady();
  await fixture.advance(0);
  assert.deepEqual([fixture.autopilot.isDisputed, fixture.isUsable, fixture.isInconsistent], [true, false, false]);
});

test('a member compares again after a minute with new entries, and after ten minutes without', async () => {
  for (const [newEntries, elections] of [
    [1, 60],
    [0, 600],
  ] as const) {
    const fixture = new AutopilotFixture();
    fixture.hashes = [ownHash, ownHash];
    fixture.getReady();
    await fixture.advance(1);
    fixture.hashes = [2, 2];
    fixture.appliedIndex += newEntries;
    await fixture.advance(elections - 2);
    assert.equal(fixture.isInconsistent, false);
    await fixture.advance(3);
    assert.equal(fixture.isInconsistent, true);
  }
});

test('a member serves when no comparison has a result', async () => {
  const fixture = new AutopilotFixture();
  fixture.getReady();
  await fixture.advance(0);
  assert.equal(fixture.isUsable, true);
});

test('after a failed initial check a member serves only once a majority has its keys', async () => {
  const fixture = new AutopilotFixture();
  assert.equal(fixture.autopilot.demandMajority(), true);
  fixture.hashes = [2, undefined];
  fixture.getReady();
  await fixture.advance(3);
  assert.equal(fixture.isUsable, false);
  fixture.hashes = [2, ownHash];
  await fixture.advance(2);
  assert.equal(fixture.isUsable, true);
});

test('a member that catches up but never gets ready fails if a majority has other keys', async () => {
  const fixture = new AutopilotFixture();
  fixture.hashes = [ownHash, ownHash];
  await fixture.advance(8);
  assert.deepEqual(fixture.failures, []);
  fixture.hashes = [2, 2];
  await fixture.advance(8);
  assert.equal(fixture.isInconsistent, true);
});

test('a learner asks for its promotion only when it has the keys of a majority', async () => {
  const fixture = new AutopilotFixture('learner');
  fixture.getReady();
  for (const hashes of [[], [ownHash, 2]]) {
    fixture.hashes = hashes;
    await fixture.advance(5);
    assert.deepEqual([fixture.requests, fixture.isUsable], [[], false]);
  }
  fixture.hashes = [ownHash, ownHash];
  await fixture.advance(2);
  assert.deepEqual([fixture.requests, fixture.isUsable], [['promote'], true]);
});

test('a learner asks for its promotion only when it has kept up for three election timeouts', async () => {
  const fixture = new AutopilotFixture('learner');
  fixture.hashes = [ownHash, ownHash];
  fixture.getReady();
  await fixture.advance(2);
  fixture.reads = [false];
  await fixture.advance(3);
  assert.deepEqual(fixture.requests, []);
  await fixture.advance(1);
  assert.deepEqual(fixture.requests, ['promote']);
});

test('the leader confirms its majority before each step of a replacement', async () => {
  const { removeNode, addLearnerNode } = ConfChangeKind;
  const admit = { kind: 'admit', clusterId: 7n, id: 9n, replaces: 3n, name: 'm3', reason: 'empty' } as const;
  const replace = async (reads: boolean[]) => {
    const fixture = new AutopilotFixture('leader');
    fixture.reads = reads;
    const response = await fixture.autopilot.handle(encodeMessage({ ...admit, peerUrls: [urlOf(3)] }, ''));
    return [JSON.parse(response).kind, fixture.proposals];
  };
  assert.deepEqual(await replace([false]), ['later', []]);
  assert.deepEqual(await replace([true, false]), ['later', [removeNode]]);
  assert.deepEqual(await replace([]), ['done', [removeNode, addLearnerNode]]);
});

/** Sends a request to a leader, and returns the kind of its response and its proposals. */
async function askLeader(request: ChangeRequest, voters: number, failingIds: readonly bigint[], learners = 0) {
  const fixture = new AutopilotFixture('leader', voters, learners);
  fixture.failingIds = failingIds;
  const response = await fixture.autopilot.handle(encodeMessage(request, ''));
  return [JSON.parse(response).kind, fixture.proposals];
}

const admitAt = (place: number, replaces: bigint): ChangeRequest => ({
  kind: 'admit',
  clusterId: 7n,
  id: 9n,
  replaces,
  name: `m${place}`,
  peerUrls: [urlOf(place)],
  reason: 'empty',
});

test('the leader removes and adds no member without a majority of working voters, although reads succeed', async () => {
  for (const failingIds of [[1n], [2n], [2n, 3n]])
    assert.deepEqual(await askLeader(admitAt(3, 3n), 3, failingIds), ['later', []], `${failingIds} fail`);
  assert.deepEqual(await askLeader(admitAt(3, 3n), 5, [2n, 4n]), ['later', []]);
  assert.deepEqual(await askLeader(admitAt(4, 0n), 3, [2n, 3n]), ['later', []]);
});

test('the leader replaces a wiped member if a majority works without that member', async () => {
  const replaced = ['done', [ConfChangeKind.removeNode, ConfChangeKind.addLearnerNode]];
  assert.deepEqual(await askLeader(admitAt(3, 3n), 3, [3n]), replaced);
  // A member that has lost its log waits for the term of member 3, so member 3 must not wait for that member.
  assert.deepEqual(await askLeader(admitAt(3, 3n), 5, [3n, 4n]), replaced);
});

test('the leader promotes only a learner that works, and only with a majority of working voters', async () => {
  const promote = { kind: 'promote', clusterId: 7n, id: 4n } as const;
  assert.deepEqual(await askLeader(promote, 3, [4n], 1), ['later', []]);
  assert.deepEqual(await askLeader(promote, 3, [2n, 3n], 1), ['later', []]);
  assert.deepEqual(await askLeader(promote, 3, [2n], 1), ['done', [ConfChangeKind.addNode]]);
});

test('only the leader reports that too few voters work', async () => {
  for (const [role, failingIds, expected] of [
    ['leader', [3n], false],
    ['leader', [2n, 3n], true],
    ['follower', [2n, 3n], false],
  ] as const) {
    const fixture = new AutopilotFixture(role);
    fixture.failingIds = failingIds;
    const status = JSON.parse(await fixture.autopilot.handle(encodeMessage({ kind: 'status' })));
    assert.equal(status.lacksWorkingVoters, expected, `${role}, ${failingIds} fail`);
  }
});

const follower = (overrides: Overrides) => new AutopilotFixture('follower', 3, 0, overrides);

test('a status tells the state of the member, and whether the sender lacks its join token', async () => {
  const tokenOf = (secret: string) => ({
    sign: (text: string) => secret + text,
    verify: (text: string, signature: string) => signature === secret + text,
  });
  const statusOf = (own?: string, sender?: string) => {
    const { autopilot } = follower({ deps: { joinToken: own === undefined ? undefined : tokenOf(own) } });
    const token = sender === undefined ? undefined : tokenOf(sender);
    return new AutopilotClient({ autopilot: (_, text) => autopilot.handle(text) }, token).status('', 1);
  };
  const flags = { refusesJoinToken: false, lacksWorkingVoters: false, staysLearner: false };
  const status = { kind: 'member', id: 1n, leader: 2n, appliedIndex: 9, revision: 5, clusterToken: 'a', ...flags };
  assert.deepEqual([await statusOf(), await statusOf('a', 'a')], [status, status]);
  for (const sender of [undefined, 'b'])
    assert.deepEqual(await statusOf('a', sender), { ...status, refusesJoinToken: true });
});

test('a member that cannot catch up fails only if it has entries that its leader lacks', async () => {
  for (const [name, leader, hasForked, kind] of [
    ['a follower with entries that its leader lacks', 2n, true, 'ahead'],
    ['a follower that only lags', 2n, false, undefined],
    ['the leader itself', 1n, true, undefined],
    ['a member without a leader', 0n, true, undefined],
  ] as const) {
    const raft = { leader, isLeader: leader === 1n, term: 1 };
    const fixture = follower({ member: { raft, catchUp: async () => false, hasForked: async () => hasForked } });
    await fixture.advance(5);
    assert.deepEqual(
      fixture.failures.map((error) => findDamage(error)?.kind),
      kind ? [kind] : [],
      name,
    );
  }
});

test('a member warns when two checks in a row find no leader, and names unsynced entries and other clusters', async () => {
  for (const [syncedIndex, foreignUrl] of [
    [9, ''],
    [8, urlOf(3)],
  ] as const) {
    const raft = { leader: 0n, isLeader: false, term: 1, syncedIndex };
    const fixture = follower({
      member: { raft, isOtherCluster: (clusterId) => clusterId !== 7n },
      peerClient: { members: async (url) => ({ clusterId: url === foreignUrl ? 8n : 7n, members: [] }) },
    });
    fixture.getReady();
    for (raft.leader of [0n, 2n, 2n, 0n]) await fixture.advance(5);
    assert.equal(fixture.warnings.length, 0);
    await fixture.advance(5);
    const { entry, advice, warning } = fixture.warnings[0] ?? {};
    assert.deepEqual([entry, warning !== undefined], [syncedIndex, syncedIndex < 9]);
    assert.equal(/^Another cluster runs at (\S+),/.exec(String(advice))?.[1] ?? '', foreignUrl);
  }
});

test('a failed step stops the member, unless a stop, a new database or a damaged page explains it', async () => {
  for (const cause of ['bug', 'stop', 'snapshot', 'page']) {
    let current: MvccStore;
    const whenCompacted = async () => {
      if (cause === 'stop') fixture.autopilot.stop();
      if (cause === 'snapshot') current = store;
      throw cause === 'page' ? new CodedError('bbolt/corrupt', 'a page is damaged') : new Error('failed');
    };
    current = double<MvccStore>({ ...store, whenCompacted });
    const fixture = follower({ member: { store: () => current } });
    await fixture.advance(1);
    assert.equal(fixture.failures.length, cause === 'bug' ? 1 : 0, cause);
  }
});

test('a stopped autopilot leaves no timer', async () => {
  for (const elections of [undefined, 1]) {
    const fixture = new AutopilotFixture();
    fixture.getReady();
    if (elections !== undefined) await fixture.advance(elections);
    fixture.autopilot.stop();
    await fixture.advance(0);
    assert.equal(fixture.clock.timerCount, 0);
  }
});

test('a running autopilot ends the alarms of a removed member', async () => {
  const alarms = new Set(['NOSPACE', 'CORRUPT']);
  const cluster = { members: [], voters: [], member: () => undefined, isRemoved: () => true, version: '3.6.0' };
  const member: Overrides['member'] = {
    cluster,
    alarmedIds: (name) => (alarms.has(name) ? [8n] : []),
    disarm: async (name) => void alarms.delete(name),
  };
  await new AutopilotFixture('leader', 1, 0, { member, deps: { quota: double({ bytes: 100 }) } }).advance(1);
  assert.deepEqual([...alarms], []);
});

test('a learner that cannot get its promotion serves as a learner, and one that must wait does not serve', async () => {
  for (const [name, response, peerAccess, reason] of [
    ['a leader that forbids the promotion', { kind: 'forbidden', reason: 'no token' }, 'members', /^no token$/],
    ['a leader without the autopilot', undefined, 'members', /without the autopilot/],
    ['an open peer port without a join token', { kind: 'later', reason: 'busy' }, 'open', /need --join-token-file/],
    ['a busy leader', { kind: 'later', reason: 'busy' }, 'members', undefined],
  ] as const) {
    const autopilot = async () => response && encodeMessage(response);
    const fixture = new AutopilotFixture('learner', 3, 0, { peerClient: { autopilot }, options: { peerAccess } });
    fixture.hashes = [ownHash, ownHash];
    fixture.getReady();
    await fixture.advance(2.8);
    assert.equal(fixture.isUsable, false, name);
    await fixture.advance(0.2);
    const { staysLearner } = JSON.parse(await fixture.autopilot.handle(encodeMessage({ kind: 'status' })));
    assert.deepEqual([fixture.isUsable, staysLearner], [reason !== undefined, reason !== undefined], name);
    assert.match(String(fixture.warnings[0]?.reason), reason ?? /^undefined$/, name);
  }
});

test('a running autopilot compacts a database near its quota, and checks its address every two election timeouts', async () => {
  const superseded = { bytes: 50, compactedBytes: 0, revisionLeaving: () => 3 };
  const full = double<MvccStore>({
    ...store,
    superseded,
    liveId: () => 0,
    backend: { ...store.backend, sizeInUse: () => 90 },
  });
  const history = new HistorySize(new ManualClock(), () => full);
  history.settle(0, 0);
  const [compacted, asked] = [[] as number[], [] as string[]];
  const address = { processId: 4n, advertisedUrls: [urlOf(9)], update: async () => assert.fail(), connect() {} };
  const fixture = new AutopilotFixture('leader', 3, 0, {
    member: { store: () => full, compact: async (revision) => void compacted.push(revision) },
    peerClient: { autopilot: async (url) => void asked.push(url) },
    deps: { history, address, quota: double({ bytes: 100 }) },
  });
  assert.equal(history.samples.length, 1);
  await fixture.advance(0.2);
  assert.deepEqual(compacted, [3, 3]);
  const checks = () => asked.filter((url) => url === urlOf(2)).length;
  await fixture.advance(1.7);
  assert.equal(checks(), 1);
  await fixture.advance(0.1);
  assert.equal(checks(), 2);
  const search = { kind: 'status', sought: 2n } as const;
  const { processId, reachesSought } = JSON.parse(await fixture.autopilot.handle(encodeMessage(search)));
  assert.deepEqual([processId, reachesSought, fixture.failures], ['4', false, []]);
});
