import { hasCode, type LogFields, noMetrics, silentLogger } from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import type { PeerClient } from '@quorate/rafthttp';
import { ConfChangeKind, type MvccStore, type Quota } from '@quorate/state-machine';
import { Autopilot, type RunningAutopilotDeps, type RunningAutopilotOptions } from '../autopilot.ts';
import type { PilotedMember } from '../contract.ts';
import { decodeRequest, encodeMessage } from '../protocol.ts';

const electionMs = 1_000;
export const ownHash = 1;
export const revisions = { revision: 5, hashRevision: 5, compactRevision: 0 };
export const urlOf = (id: number): string => `http://m${id}:2380`;

/** A store without work for the space keeper. Its hash is a stored one, so it needs no keys. */
export const store = double<MvccStore>({
  currentRevision: revisions.revision,
  compactRevision: revisions.compactRevision,
  compactionHashes: { find: () => ({ ...revisions, hash: ownHash }) },
  whenCompacted: async () => {},
  superseded: { compactedBytes: 0 },
  backend: { size: () => 0, sizeInUse: () => 0, shrink: async () => ({ bytesBefore: 0, bytesAfter: 0 }) },
});

/** Replaces parts of a fixture. */
export interface Overrides {
  readonly member?: Partial<PilotedMember>;
  readonly peerClient?: Partial<PeerClient>;
  readonly deps?: Partial<RunningAutopilotDeps>;
  readonly options?: Partial<RunningAutopilotOptions>;
}

/** Runs the autopilot of member 1. The test sets what the others respond. */
export class AutopilotFixture {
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
  readonly warnings: LogFields[] = [];
  members;
  private readonly role: 'leader' | 'follower' | 'learner';

  constructor(role: AutopilotFixture['role'] = 'follower', voters = 3, learners = 0, overrides: Overrides = {}) {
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
        logger: { ...silentLogger, warn: (message, fields) => void this.warnings.push({ message, ...fields }) },
        metrics: noMetrics,
        quota: {} as Quota,
        index: { inUseBytes: 0, historyBytes: 0, limitBytes: Number.POSITIVE_INFINITY },
        history: undefined,
        member: { ...this.makeMember(), ...overrides.member },
        peerClient: { ...this.makePeerClient(), ...overrides.peerClient } as PeerClient,
        onFatal: (error) => this.failures.push(error),
        ...overrides.deps,
      },
      { electionMs, peerAccess: 'members', learnersMax: 1, clusterToken: 'a', ...overrides.options },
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
      voterLimits: () => ({ quotaBytes: 0, indexBytes: 0 }),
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
      isConnected: () => true,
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
