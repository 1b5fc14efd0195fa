import { type RawNode, toConfState } from '@quorate/raft';
import { entryBytesMax } from '@quorate/rafthttp';
import { Applier, type ApplyResult, type Quota, type WatchHub } from '@quorate/state-machine';
import type { MemberConfig } from '../config/config.ts';
import type { NoSpaceAlarm } from '../maintenance/no-space-alarm.ts';
import type { SlowRequests } from '../maintenance/slow-requests.ts';
import type { MemberStorage } from '../membership/bootstrap/open-storage.ts';
import type { ClusterPeers } from '../membership/cluster-peers.ts';
import { hasServed } from '../membership/lost-log/member-lists.ts';
import type { ClusterVersions } from '../membership/versions/cluster-versions.ts';
import type { RequestMetrics } from '../metrics/request-metrics.ts';
import type { RoleStatus } from '../replica/contract.ts';
import type { PeerNetwork } from '../replica/peer-network.ts';
import { RequestField } from '../replica/proposals.ts';
import { Replica } from '../replica/replica.ts';
import { RequestIds } from '../replica/request-ids.ts';
import { installSnapshot } from './install-snapshot.ts';
import type { PartDeps } from './member-deps.ts';
import type { MemberState } from './member-state.ts';
import { MemberStateMachine } from './member-state-machine.ts';
import { observeStateMachine } from './observed-state-machine.ts';
import type { Snapshotter } from './snapshotter.ts';

/** All parts of a member are created from these. */
export interface PartContext {
  readonly deps: PartDeps;
  readonly config: MemberConfig;
  readonly storage: MemberStorage;
  readonly state: MemberState;
  readonly requestTimeoutMs: number;
}

/** Receives the events of the replica and forwards them to all parts. */
export interface PartEvents {
  roleChanged(role: RoleStatus): void;
  /** The state machine calls it after each batch of entries. */
  entriesApplied(): void;
  /** {@link installSnapshot} calls it in the same turn of the event loop in which it replaces the data. */
  snapshotInstalled(): void;
  /** Writes the buffered responses to the sockets. */
  flushResponses(): void;
}

/**
 * The parts that the state machine and the replica use although they are created later. This is the only cycle among the parts of a member:
 * applied entries change these parts, and these parts propose entries. Nothing uses them before the member starts.
 */
export interface LaterParts {
  readonly replica: Replica<ApplyResult>;
  readonly peers: ClusterPeers;
  readonly noSpace: NoSpaceAlarm;
  readonly versions: ClusterVersions;
  readonly network: PeerNetwork;
}

export interface StateMachineParts {
  readonly node: RawNode;
  readonly quota: Quota;
  readonly slow: SlowRequests;
  readonly requests: RequestMetrics;
}

/** Creates the state machine that applies the committed entries. */
export function makeStateMachine(
  { deps, storage, state }: PartContext,
  { node, quota, slow, requests }: StateMachineParts,
  later: () => LaterParts,
  events: PartEvents,
): MemberStateMachine {
  const { cluster } = state;
  const membership = {
    setAttributes: (id: bigint, name: string, clientUrls: readonly string[]) => {
      // This record shows that a member has lost its log, so it must survive a crash. The backend reports a failure itself.
      if (!hasServed(cluster.member(id))) deps.clock.defer(() => void state.backend.commit().catch(() => undefined));
      cluster.setAttributes(id, name, clientUrls);
      later().peers.recordMembership();
    },
    setDowngrade: (isEnabled: boolean, targetVersion: string) => cluster.setDowngrade(isEnabled, targetVersion),
    setClusterVersion: (version: string) => {
      later().versions.set(version);
      later().peers.recordMembership();
    },
  };
  const applier = new Applier(
    {
      ...{ store: state.store, alarms: state.alarms, leases: state.lessor, auth: state.auth, membership, quota },
      logger: deps.logger,
      onOverQuota: () => later().noSpace.exceeded(),
      isAwaited: (idHigh, idLow) => later().replica.isAwaited(idHigh, idLow),
    },
    storage.snapshot.index,
  );
  return new MemberStateMachine({
    ...{ applier, cluster, node, logger: deps.logger, clock: deps.clock },
    backend: () => state.backend,
    onApplied: (data, tookMs, isSuccess) => {
      slow.applied(data, tookMs);
      requests.applied(data, tookMs, isSuccess);
    },
    onMembership: (outcome, confState) => later().peers.membershipChanged(outcome, confState),
    onBatch: () => events.entriesApplied(),
  });
}

export interface ReplicaParts {
  readonly node: RawNode;
  readonly machine: MemberStateMachine;
  readonly hub: WatchHub;
  readonly snapshotter: Snapshotter;
  readonly requests: RequestMetrics;
}

/** Creates the replica, which drives the state machine. */
export function makeReplica(
  { deps, config, storage, state, requestTimeoutMs }: PartContext,
  { node, machine, hub, snapshotter, requests }: ReplicaParts,
  later: () => LaterParts,
  events: PartEvents,
): Replica<ApplyResult> {
  const { clock, logger, slices, onFatal } = deps;
  const installDeps = { logger, storage, state, machine, hub, onInstalled: () => events.snapshotInstalled() };
  return new Replica<ApplyResult>(
    {
      ...{ clock, logger, slices, node, onFatal },
      raftStorage: storage.raftStorage,
      log: storage.wal,
      machine: deps.onApplied === undefined ? machine : observeStateMachine(machine, deps.onApplied),
      network: { send: (messages) => later().network.send(messages) },
      ids: new RequestIds(storage.memberId, deps.clock.wallMs()),
      onRoleChange: (role) => events.roleChanged(role),
      flushResponses: () => events.flushResponses(),
      saveSnapshot: (snapshot, ready) => snapshotter.saveReceived(snapshot, ready),
      installSnapshot: (snapshot) => installSnapshot(installDeps, snapshot),
      isConnectedSince: (sinceMs) => later().peers.isConnectedSince(sinceMs),
      onStall: (what, stalledMs) => reportStall(deps, what, stalledMs, later().replica.isLeader),
      metrics: requests,
    },
    {
      confState: toConfState(node.status().config),
      heartbeatMs: config.heartbeatMs,
      electionMs: config.electionMs,
      sharesProcess: config.sharesProcess,
      requestTimeoutMs,
      // Other members could not receive a larger entry, so it would stay in the leader's log for ever.
      requestBytesMax: Math.min(config.requestBytesMax, entryBytesMax),
      priorityFields: new Set(config.featureGates.get('PriorityRequest') ? [RequestField.leaseRevoke] : []),
    },
  );
}

function reportStall({ logger, metrics }: PartDeps, what: 'disk' | 'loop', stalledMs: number, isLeader: boolean): void {
  const text = what === 'disk' ? 'slow fdatasync' : 'the event loop was blocked';
  logger.warn(text, { took: `${Math.round(stalledMs)}ms`, 'is-leader': isLeader });
  metrics
    .counter('quorate_watchdog_stalls_total', 'Times that the disk or the event loop held the member up.', { what })
    .add(1);
}
