import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasCode, noMetrics, silentLogger } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import type { PeerClient } from '@quorate/rafthttp';
import { ConfChangeKind, type MvccStore, type Quota } from '@quorate/state-machine';
import { Autopilot } from './autopilot.ts';
import type { PilotedMember } from './contract.ts';
import { type ChangeRequest, decodeRequest, encodeMessage } from './protocol.ts';

const electionMs = 1_000;
const ownHash = 1;
const revisions = { revision: 5, hashRevision: 5, compactRevision: 0 };
const urlOf = (id: number): string => `http://m${id}:2380`;

/** A store without work for the space keeper. Its hash is a stored one, so it needs no keys. */
const store = {
  currentRevision: revisions.revision,
  compactRevision: revisions.compactRevision,
  compactionHashes: { find: () => ({ ...revisions, hash: ownHash }) },
  whenCompacted: async () => {},
  superseded: { compactedBytes: 0 },
  backend: { size: () => 0, sizeInUse: () => 0, shrink: async () => ({ bytesBefore: 0, bytesAfter: 0 }) },
} as unknown as MvccStore;

/** Runs the autopilot of member 1. The test sets what the others respond. */
class Fixture {
  readonly clock = new ManualClock();
  readonly autopilot: Autopilot;
  /** The hashes of the members 2 and 3. A member without one does not respond. */
  hashes: readonly (number | undefined)[] = [];
  /** This number of the next requests for a hash fails. */
  lostRequests = 0;
  /** The results of the next linearizable reads. Later ones succeed. */
  reads: boolean[] = [];
  /** These members are connected, but their disks hang, or they have lost their logs. */
  failingIds: readonly bigint[] = [];
  isUsable = false;
  appliedIndex = 9;
  readonly failures: unknown[] = [];
  /** The kinds of the changes that this member has requested from the leader. */
  readonly requests: string[] = [];
  /** The types of the changes that this member has proposed as the leader. */
  readonly proposals: number[] = [];
  private readonly role: 'leader' | 'follower' | 'learner';
  private members;

  constructor(role: Fixture['role'] = 'follower', voters = 3, learners = 0) {
    this.role = role;
    this.members = Array.from({ length: voters + learners }, (_, i) => i + 1).map((id) => ({
      id: BigInt(id),
      name: `m${id}`,
      isLearner: id > voters || (id === 1 && role === 'learner'),
      peerUrls: [urlOf(id)],
      clientUrls: ['client'],
    }));
    this.autopilot = new Autopilot(
      {
        clock: this.clock,
        logger: silentLogger,
        metrics: noMetrics,
        quota: {} as Quota,
        index: { inUseBytes: 0, historyBytes: 0, limitBytes: Number.POSITIVE_INFINITY },
        history: undefined,
        member: this.makeMember(),
        peerClient: this.makePeerClient() as PeerClient,
        onFatal: (error) => this.failures.push(error),
      },
      { electionMs, peerAccess: 'members', learnersMax: 1, clusterToken: 'a' },
    );
    this.autopilot.start();
  }

  get isInconsistent(): boolean {
    return this.failures.some((error) => hasCode(error, 'member/inconsistent'));
  }

  getReady(): void {
    void this.autopilot.whenUsable().then(() => {
      this.isUsable = true;
    });
  }

  advance(elections: number): Promise<void> {
    return this.clock.advanceAsync(elections * electionMs);
  }

  private makeMember(): PilotedMember {
    const members = () => this.members;
    const isLeader = this.role === 'leader';
    return {
      memberId: 1n,
      clusterId: 7n,
      raft: { leader: isLeader ? 1n : 2n, isLeader, term: 1 },
      cluster: {
        get members() {
          return members();
        },
        get voters() {
          return members().filter(({ isLearner }) => !isLearner);
        },
        member: (id) => members().find((member) => member.id === id),
        isRemoved: () => false,
        version: '3.6.0',
      },
      store: () => store,
      appliedIndex: () => this.appliedIndex,
      isAuthEnabled: () => false,
      isOtherCluster: () => false,
      catchUp: async () => this.reads.shift() ?? true,
      changeAsLeader: async ({ type, nodeId }) => {
        this.proposals.push(type);
        const learner = { id: nodeId, name: '', isLearner: true, peerUrls: [], clientUrls: [] };
        const others = members().filter(({ id }) => id !== nodeId);
        const member = type === ConfChangeKind.addNode && { name: 'voter', isLearner: false };
        this.members = type === ConfChangeKind.removeNode ? others : [...others, { ...learner, ...member }];
        return true;
      },
      compact: async () => undefined,
      alarmedIds: () => [],
      disarm: async () => undefined,
      hasForked: async () => false,
      describeMembers: async () => '',
      isWorking: (id) => !this.failingIds.includes(id),
    };
  }

  private makePeerClient(): Partial<PeerClient> {
    return {
      version: async () => ({ server: '3.6.0', cluster: '3.6.0', storage: '3.6.0' }),
      isDowngradeEnabled: async () => false,
      hashKeys: async (url) => {
        const hash = this.hashes[url === urlOf(2) ? 0 : 1];
        if (this.lostRequests-- > 0 || hash === undefined) throw new Error('no response');
        return { ...revisions, hash };
      },
      autopilot: async (_url, text) => {
        const { kind } = decodeRequest(text);
        if (kind === 'status') return encodeMessage({ kind: 'empty', id: 9n });
        this.requests.push(kind);
        this.members = this.members.map((member) => ({ ...member, isLearner: false }));
        return encodeMessage({ kind: 'done', members: [] });
      },
    };
  }
}

test('a dispute outlasts comparisons without a result for ten election timeouts, and then ends', async () => {
  const fixture = new Fixture();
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
    const fixture = new Fixture();
    fixture.hashes = [2, 2];
    fixture.lostRequests = lostRequests;
    fixture.getReady();
    await fixture.advance(0.5);
    assert.deepEqual([fixture.isUsable, fixture.isInconsistent], [false, true], `${lostRequests} lost`);
  }
});

test('a dispute at the start counts while the member repeats the comparison', async () => {
  const fixture = new Fixture();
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
    const fixture = new Fixture();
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
  const fixture = new Fixture();
  fixture.getReady();
  await fixture.advance(0);
  assert.equal(fixture.isUsable, true);
});

test('after a failed initial check a member serves only once a majority has its keys', async () => {
  const fixture = new Fixture();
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
  const fixture = new Fixture();
  fixture.hashes = [ownHash, ownHash];
  await fixture.advance(8);
  assert.deepEqual(fixture.failures, []);
  fixture.hashes = [2, 2];
  await fixture.advance(8);
  assert.equal(fixture.isInconsistent, true);
});

test('a learner asks for its promotion only when it has the keys of a majority', async () => {
  const fixture = new Fixture('learner');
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
  const fixture = new Fixture('learner');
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
    const fixture = new Fixture('leader');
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
  const fixture = new Fixture('leader', voters, learners);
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
    const fixture = new Fixture(role);
    fixture.failingIds = failingIds;
    const status = JSON.parse(await fixture.autopilot.handle(encodeMessage({ kind: 'status' })));
    assert.equal(status.lacksWorkingVoters, expected, `${role}, ${failingIds} fail`);
  }
});
