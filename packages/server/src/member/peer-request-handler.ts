import { errors, mayHaveDifference } from '@quorate/api';
import type { Autopilot } from '@quorate/autopilot';
import { CodedError, type Disk } from '@quorate/base';
import type { Message, RawNode, Snapshot } from '@quorate/raft';
import {
  type AutopilotHandler,
  type CopyGate,
  type InstanceSource,
  type OutgoingSnapshot,
  type PeerHash,
  type PeerLease,
  type PeerPromotion,
  type PeerSource,
  storeErrorText,
} from '@quorate/rafthttp';
import { readBarrier } from '@quorate/replica/core';
import {
  type Cluster,
  type Divergence,
  divergenceBy,
  encodeV2Store,
  hashKeys,
  type MemberInfo,
  splitV2Store,
} from '@quorate/state-machine';
import { inspectDatabase, type SnapshotStore } from '@quorate/storage';
import type { Access } from '../auth/access.ts';
import type { MemberDeps } from '../contracts/member-deps.ts';
import type { MembershipChanges } from '../membership/membership-changes.ts';
import type { MemberReleases } from '../membership/versions/member-releases.ts';
import type { LinearizableReads } from '../replica/member-replica.ts';
import type { LeaderLeases, LeaseResult } from '../services/leader-leases.ts';
import type { DiskSpace } from '../space/disk-space.ts';
import { type OutgoingSnapshotDeps, openOutgoingSnapshot } from './outgoing-snapshot.ts';

export interface PeerRequestHandlerDeps extends Pick<MemberDeps, 'clock' | 'logger'>, OutgoingSnapshotDeps {
  readonly disk: Disk;
  readonly memberId: bigint;
  readonly clusterId: bigint;
  readonly space: Pick<DiskSpace, 'receiveSnapshot'>;
  readonly snapshots: SnapshotStore;
  readonly replica: Pick<LinearizableReads, 'linearizableRead'> & {
    withNode(action: (node: RawNode) => void): void;
    peerRefused(id: bigint): void;
  };
  /** Passes a message to raft. Returns false when too many wait. */
  readonly deliver: (message: Message) => boolean;
  readonly releases: Pick<MemberReleases, 'isQuorate'>;
  readonly leases: LeaderLeases;
  readonly changes: MembershipChanges;
  readonly access: Pick<Access, 'refuseAdmin'>;
  readonly storageVersion: () => string | undefined;
  readonly onDivergence: (divergence: Divergence, index: number) => void;
  readonly onRemoved: () => void;
  readonly autopilot: Pick<Autopilot, 'handle' | 'isDisputed'> | undefined;
  readonly instance: InstanceSource;
  readonly copyGate: CopyGate;
  readonly speed: () => string;
  readonly leaseTimes: (request: string) => string;
  readonly load: (request: string) => string;
}

/** Handles the requests that other members send to the peer port. */
export class PeerRequestHandler implements PeerSource {
  readonly memberId: bigint;
  readonly clusterId: bigint;
  readonly autopilot: AutopilotHandler | undefined;
  readonly instance: InstanceSource;
  readonly copyGate: CopyGate;
  readonly speed: () => string;
  readonly leaseTimes: (request: string) => string;
  readonly load: (request: string) => string;
  private readonly deps: PeerRequestHandlerDeps;

  constructor(deps: PeerRequestHandlerDeps) {
    this.deps = deps;
    this.memberId = deps.memberId;
    this.clusterId = deps.clusterId;
    this.autopilot = deps.autopilot?.handle.bind(deps.autopilot);
    this.instance = deps.instance;
    this.copyGate = deps.copyGate;
    this.speed = deps.speed;
    this.leaseTimes = deps.leaseTimes;
    this.load = deps.load;
  }

  private get cluster(): Cluster {
    return this.deps.state.cluster;
  }

  members(): readonly MemberInfo[] {
    return this.cluster.members;
  }

  isRemoved(id: bigint): boolean {
    return this.cluster.isRemoved(id);
  }

  clusterVersion(): string | undefined {
    return this.cluster.version;
  }

  storageVersion(): string | undefined {
    return this.deps.storageVersion();
  }

  receive(message: Message): void {
    this.deps.deliver(message);
  }

  async receiveSnapshot(message: Message, database: AsyncIterable<Uint8Array>): Promise<void> {
    const { snapshots, deliver, disk } = this.deps;
    if (message.snapshot === undefined)
      throw new CodedError('peer/bad-snapshot', 'a snapshot message without snapshot');
    const snapshot = this.withoutV2Keys(message.snapshot);
    const { index } = snapshot.metadata;
    await this.deps.space.receiveSnapshot(() => snapshots.saveDatabase(index, database));
    const path = (await snapshots.databasePath(index)) as string;
    const { consistentIndex } = await inspectDatabase(this.deps, path);
    if (consistentIndex !== index) {
      await disk.remove(path);
      const text = `the database of snapshot ${index} stands at entry ${consistentIndex}`;
      throw new CodedError('peer/bad-snapshot', text);
    }
    if (!deliver({ ...message, snapshot })) throw new CodedError('peer/overloaded', 'too many messages wait');
  }

  /** Removes the keys of the v2 API from a snapshot of etcd, because a member does not start on a file with them. */
  private withoutV2Keys(snapshot: Snapshot): Snapshot {
    if (snapshot.data.length === 0) return snapshot;
    const { state, clientPaths } = splitV2Store(snapshot.data);
    if (clientPaths.length === 0) return snapshot;
    this.deps.onDivergence(divergenceBy('v2-keys', clientPaths.join(' ')), snapshot.metadata.index);
    return { ...snapshot, data: encodeV2Store(state) };
  }

  openSnapshot(message: Message): Promise<OutgoingSnapshot> {
    return openOutgoingSnapshot(this.deps, message);
  }

  reportUnreachable(id: bigint): void {
    this.deps.replica.withNode((node) => node.reportUnreachable(id));
  }

  /**
   * etcd renews leases until it steps down, so a leader that may be etcd is not replaced early (docs/decisions/0038).
   */
  reportRefused(id: bigint): void {
    if (this.deps.releases.isQuorate(id)) this.deps.replica.peerRefused(id);
  }

  reportSnapshot(id: bigint, status: 'finished' | 'failed'): void {
    this.deps.replica.withNode((node) => node.reportSnapshot(id, status));
    const { auth, cluster, backend } = this.deps.state;
    if (status === 'finished' && auth.isEnabled && mayHaveDifference(cluster.version, 'snapshot-permissions')) {
      this.deps.onDivergence({ causes: [['snapshot-permissions']], keys: [], memberId: id }, backend.consistentIndex);
    }
  }

  removedByPeer(): void {
    this.deps.onRemoved();
  }

  async promote(id: bigint, authorization: string): Promise<PeerPromotion> {
    const error = this.deps.access.refuseAdmin(authorization === '' ? undefined : authorization);
    if (error !== undefined) return { kind: 'retry', reason: errors[error].message };
    const result = await this.deps.changes.promoteAsLeader(id, () => {});
    if (result.kind === 'changed') return { kind: 'promoted', members: result.members };
    switch (result.symbol) {
      case 'ErrGRPCMemberNotFound':
        return { kind: 'not-found' };
      case 'ErrGRPCLearnerNotReady':
        return { kind: 'not-ready' };
      case 'ErrGRPCMemberNotLearner':
        return { kind: 'not-learner' };
      default:
        return { kind: 'retry', reason: errors[result.symbol].message };
    }
  }

  async isDowngradeEnabled(): Promise<boolean> {
    const error = await readBarrier(this.deps.replica);
    if (error !== undefined) throw new CodedError('peer/no-read', errors[error].message);
    return this.cluster.downgrade.isEnabled;
  }

  async hashKeys(revision: number): Promise<PeerHash & { readonly currentRevision: number }> {
    const hash = await hashKeys(this.deps.state.store, revision);
    if (typeof hash === 'string') throw new CodedError('peer/refused', storeErrorText(hash));
    return { ...hash, revision: hash.currentRevision };
  }

  async renewLease(id: bigint): Promise<number> {
    return leaseOf(await this.deps.leases.renewAsLeader(id));
  }

  async leaseTimeToLive(id: bigint, wantsKeys: boolean): Promise<PeerLease> {
    return leaseOf(await this.deps.leases.timeToLiveAsLeader(id, wantsKeys));
  }
}

/** Returns the lease. @throws CodedError for any other result. */
function leaseOf<Found>(result: LeaseResult<Found>): Found {
  if (result.kind === 'found') return result.lease;
  if (result.kind === 'not-found') throw new CodedError('peer/not-found', 'lease not found');
  if (result.symbol === 'ErrGRPCTimeoutWaitAppliedIndex') {
    throw new CodedError('peer/lagging', 'waiting for node to catch up its applied index has timed out');
  }
  throw new CodedError('peer/not-primary', 'not a primary lessor');
}
