import assert from 'node:assert/strict';
import {
  CodedError,
  type LogFields,
  MemoryDisk,
  messageOf,
  noMetrics,
  SeededRandom,
  silentLogger,
} from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import type { PeerClient, WaitingPeerSource } from '@quorate/rafthttp';
import { type DirectoryState, inspectDirectory } from '@quorate/recovery';
import { layoutOf, writeFileDurably, writeInstanceRecord } from '@quorate/storage';
import { decodeRequest, encodeMessage } from '../protocol.ts';
import { MemberStart, type MemberStartOptions } from '../start/member-start.ts';

const electionMs = 1_000;
export const layout = layoutOf('/data', '/data/member/wal');
export const urlOf = (id: number): string => `http://m${id}:2380`;
const instanceId = 'a'.repeat(16);
export const damage = new CodedError('member/inconsistent', 'the keys differ', { damage: { kind: 'different' } });

/**
 * Member 1 has founded a cluster alone, so its flags name no peer. The members 2 and 3 have joined since, and member 2
 * leads.
 */
export class StartFixture {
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
  options: Partial<MemberStartOptions> = {};
  /** These requests replace the usual ones. */
  peerClient: Partial<PeerClient> = {};
  /** Answers the other members while member 1 waits. */
  waiting: WaitingPeerSource | undefined;
  isWanted = true;
  readonly warnings: LogFields[] = [];
  readonly clock = new ManualClock();
  private run = { outcome: 'waits' };
  private readonly random = new SeededRandom(1);
  members = [1, 2, 3].map((id) => ({
    id: BigInt(id),
    name: `m${id}`,
    isLearner: false,
    peerUrls: [urlOf(id)],
    clientUrls: ['client'],
  }));

  static async create(): Promise<StartFixture> {
    const fixture = new StartFixture();
    const { disk } = fixture;
    for (const path of [layout.snap, layout.wal]) await disk.makeDirectory(path);
    await writeFileDurably(disk, `${layout.wal}/0000000000000000-0000000000000000.wal`, new Uint8Array(1));
    const instance = { origin: 'founded', id: instanceId } as const;
    await writeInstanceRecord(disk, layout, { clusterId: 7n, memberId: 1n, instance, confirmedIds: [], formerIds: [] });
    for (const path of ['/', layout.root, layout.member]) await disk.syncDirectory(path);
    return fixture;
  }

  /** The member finds its damage while it runs. */
  fail(error: unknown = damage): Promise<unknown> {
    return this.makeStart().explainFailure(error, {
      id: 1n,
      knownUrls: [urlOf(2), urlOf(3)],
      hasForked: async () => this.hasForked,
    });
  }

  /** Starts a process, and returns how it opens the member. With `openError`, opening the old files fails. */
  async start(openError?: Error, durationMs = 3 * electionMs): Promise<string> {
    const open = async (state: DirectoryState) => {
      const start = this.makeStart();
      const unusable = (await start.checkFiles(state)) ?? (openError && (await start.examineFailure(openError)));
      const identity = unusable && (await start.findPlace(unusable));
      if (identity?.kind !== 'resume') return identity?.kind ?? 'old files';
      return identity.id !== 1n && identity.id === this.members[0]?.id ? 'successor' : 'other id';
    };
    const run = { outcome: 'waits' };
    this.run = run;
    void inspectDirectory({ disk: this.disk, clock: this.clock, logger: silentLogger }, layout)
      .then(open)
      .catch(messageOf)
      .then((text) => {
        run.outcome = text;
      });
    return this.resume(durationMs);
  }

  /** Lets the last start continue, and returns its outcome so far. */
  async resume(durationMs = electionMs): Promise<string> {
    await this.clock.advanceAsync(durationMs);
    return this.run.outcome;
  }

  crash(): void {
    this.operationsLeft = Number.POSITIVE_INFINITY;
    this.disk.crash(this.random, 'synced');
  }

  makeStart(): MemberStart {
    const { disk, clock, random } = this;
    return new MemberStart(
      {
        disk,
        clock,
        random,
        logger: { ...silentLogger, warn: (message, fields) => void this.warnings.push({ message, ...fields }) },
        metrics: noMetrics,
        onFatal: assert.ifError,
        peerClient: { ...this.makePeerClient(), ...this.peerClient } as PeerClient,
        serveWaiting: (source) => {
          this.waiting = source;
          source.contacted(this.contacts);
        },
        checkWanted: () => assert.ok(this.isWanted, 'the start is cancelled'),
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
        ...this.options,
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
