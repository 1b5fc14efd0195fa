import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CodedError, hasCode, MemoryDisk, messageOf, noMetrics, SeededRandom, silentLogger } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import type { PeerClient } from '@quorate/rafthttp';
import { type DirectoryState, inspectDirectory } from '@quorate/recovery';
import { layoutOf, writeFileDurably, writeInstanceRecord } from '@quorate/storage';
import { decodeRequest, encodeMessage } from '../protocol.ts';
import { MemberStart } from './member-start.ts';

const electionMs = 1_000;
const layout = layoutOf('/data', '/data/member/wal');
const urlOf = (id: number): string => `http://m${id}:2380`;
const instanceId = 'a'.repeat(16);
const damage = new CodedError('member/inconsistent', 'the keys differ', { damage: { kind: 'different' } });

/**
 * Member 1 has founded a cluster alone, so its flags name no peer. The members 2 and 3 have joined since, and member 2
 * leads.
 */
class Fixture {
  readonly disk = new MemoryDisk({ onOperation: () => (this.operationsLeft-- === 0 ? 'crash' : undefined) });
  /** The disk crashes after this number of operations. */
  operationsLeft = Number.POSITIVE_INFINITY;
  /** The URLs of the members that send raft requests to member 1 while it waits. */
  contacts: readonly string[] = [];
  arePeersEmpty = false;
  hasForked = false;
  lacksWorkingVoters = false;
  /** The leader lets member 1 keep its id. */
  forbids = false;
  /** The instance that the peers report. */
  instance: string | undefined = `founded/${instanceId}`;
  onAdmitted = () => {};
  private readonly clock = new ManualClock();
  private readonly random = new SeededRandom(1);
  private members = [1, 2, 3].map((id) => ({
    id: BigInt(id),
    name: `m${id}`,
    isLearner: false,
    peerUrls: [urlOf(id)],
    clientUrls: ['client'],
  }));

  static async create(): Promise<Fixture> {
    const fixture = new Fixture();
    const { disk } = fixture;
    for (const path of [layout.snap, layout.wal]) await disk.makeDirectory(path);
    await writeFileDurably(disk, `${layout.wal}/0000000000000000-0000000000000000.wal`, new Uint8Array(1));
    const instance = { origin: 'founded', id: instanceId } as const;
    await writeInstanceRecord(disk, layout, { clusterId: 7n, memberId: 1n, instance, confirmedIds: [], formerIds: [] });
    for (const path of ['/', layout.root, layout.member]) await disk.syncDirectory(path);
    return fixture;
  }

  /** The member finds its damage while it runs. */
  fail(error = damage): Promise<unknown> {
    return this.makeStart().explainFailure(error, {
      id: 1n,
      knownUrls: [urlOf(2), urlOf(3)],
      hasForked: async () => this.hasForked,
    });
  }

  /** Starts a process, and returns how it opens the member. With `openError`, opening the old files fails. */
  async start(openError?: Error): Promise<string> {
    const open = async (state: DirectoryState) => {
      const start = this.makeStart();
      const unusable = (await start.checkFiles(state)) ?? (openError && (await start.examineFailure(openError)));
      const identity = unusable && (await start.findPlace(unusable));
      if (identity?.kind !== 'resume') return identity?.kind ?? 'old files';
      return identity.id !== 1n && identity.id === this.members[0]?.id ? 'successor' : 'other id';
    };
    let outcome = 'waits';
    void inspectDirectory({ disk: this.disk, clock: this.clock, logger: silentLogger }, layout)
      .then(open)
      .catch(messageOf)
      .then((text) => {
        outcome = text;
      });
    await this.clock.advanceAsync(3 * electionMs);
    return outcome;
  }

  crash(): void {
    this.operationsLeft = Number.POSITIVE_INFINITY;
    this.disk.crash(this.random, 'synced');
  }

  private makeStart(): MemberStart {
    const { disk, clock, random } = this;
    return new MemberStart(
      {
        disk,
        clock,
        random,
        logger: silentLogger,
        metrics: noMetrics,
        onFatal: assert.ifError,
        peerClient: this.makePeerClient() as PeerClient,
        serveWaiting: (source) => source.contacted(this.contacts),
        checkWanted: () => {},
      },
      {
        electionMs,
        layout,
        advertisedUrls: [urlOf(1)],
        initialUrls: [],
        peerUrls: [],
        peerAccess: 'members',
        flags: { name: 'm1', clusterId: 7n, clusterToken: 'a', hasDefaultToken: true, joins: false },
        hasPeerPort: true,
        isFounder: true,
        forceNewCluster: false,
      },
    );
  }

  private makePeerClient(): Partial<PeerClient> {
    return {
      version: async () => ({ server: '3.6.0', cluster: '3.6.0', storage: '3.6.0' }),
      isDowngradeEnabled: async () => false,
      members: async () => ({ clusterId: 7n, members: this.members, instance: this.instance }),
      autopilot: async (url, text) => {
        if (url === urlOf(1)) throw new Error('no response');
        const request = decodeRequest(text);
        const id = url === urlOf(2) ? 2n : 3n;
        if (this.arePeersEmpty) return encodeMessage({ kind: 'empty', id });
        const lacksWorkingVoters = id === 2n && this.lacksWorkingVoters;
        if (request.kind === 'status')
          return encodeMessage({ kind: 'member', id, leader: 2n, appliedIndex: 9, revision: 5, lacksWorkingVoters });
        if (this.forbids) return encodeMessage({ kind: 'forbidden', reason: 'no credentials' });
        const learner = { id: request.id, name: '', isLearner: true, peerUrls: [urlOf(1)], clientUrls: [] };
        this.members = [learner, ...this.members.slice(1)];
        this.onAdmitted();
        return encodeMessage({ kind: 'done', members: this.members });
      },
    };
  }
}

test('the only founder finds its grown cluster again after a crash at any step of its repair', async () => {
  for (let step = 0, hasCrashed = true; hasCrashed; step++) {
    const fixture = await Fixture.create();
    await fixture.fail();
    fixture.operationsLeft = step;
    hasCrashed = (await fixture.start()) !== 'successor';
    fixture.crash();
    assert.equal(await fixture.start(), 'successor', `step ${step}`);
  }
});

test('a founder with an earlier repair forms no cluster, even if all its peers are empty', async () => {
  const fixture = await Fixture.create();
  await fixture.fail();
  assert.equal(await fixture.start(), 'successor');
  fixture.crash();
  fixture.arePeersEmpty = true;
  assert.equal(await fixture.start(), 'waits');
});

test('a member that crashes after its request to the leader never opens its old files again', async () => {
  const fixture = await Fixture.create();
  fixture.contacts = [urlOf(2)];
  fixture.onAdmitted = () => {
    fixture.operationsLeft = 0;
  };
  assert.notEqual(await fixture.start(damage), 'successor');
  fixture.crash();
  // The damage does not show a second time, and no member contacts one that is removed.
  fixture.contacts = [];
  assert.equal(await fixture.start(), 'successor');
});

test('a wiped founder that crashes after its request to the leader founds no second cluster', async () => {
  const fixture = await Fixture.create();
  await fixture.disk.removeAll(layout.member);
  await fixture.disk.syncDirectory(layout.root);
  fixture.contacts = [urlOf(2)];
  assert.equal(await fixture.start(), 'successor');
  fixture.crash();
  fixture.contacts = [];
  assert.equal(await fixture.start(), 'successor');
});

test('files with other keys stay usable unless the majority has their instance', async () => {
  for (const instance of [`founded/${'b'.repeat(16)}`, 'restored@5', undefined]) {
    const fixture = await Fixture.create();
    fixture.instance = instance;
    assert.ok(hasCode(await fixture.fail(), 'member/no-repair'), instance);
    assert.equal(await fixture.start(), 'old files');
  }
});

test('a member with writes that its instance lacks waits, also when that no longer shows', async () => {
  const ahead = new CodedError('member/inconsistent', 'the others have fewer revisions', { damage: { kind: 'ahead' } });
  for (const error of [ahead, damage]) {
    const fixture = await Fixture.create();
    fixture.hasForked = error === damage;
    await fixture.fail(error);
    fixture.crash();
    assert.equal(await fixture.start(), 'waits');
  }
});

test('a damaged member that keeps its id moves its files only while a majority of the voters works', async () => {
  for (const lacksWorkingVoters of [true, false]) {
    const fixture = await Fixture.create();
    Object.assign(fixture, { forbids: true, lacksWorkingVoters });
    await fixture.fail();
    assert.equal(await fixture.start(), lacksWorkingVoters ? 'waits' : 'other id');
  }
});

test('a damaged member asks for no replacement while the directory of its log is read-only', async () => {
  const fixture = await Fixture.create();
  await fixture.fail();
  fixture.disk.onOperation = (operation, path) =>
    ['make-directory', 'rename'].includes(operation) && path.startsWith(layout.wal) ? 'fail' : undefined;
  let isRemoved = false;
  fixture.onAdmitted = () => {
    isRemoved = true;
  };
  assert.deepEqual([await fixture.start(), isRemoved], ['waits', false]);
});
