import { HistorySize } from '@quorate/autopilot';
import { ConfChangeType, type ConfState, createConfChange, type RawNode, type Storage } from '@quorate/raft';
import { entryBytesMax } from '@quorate/rafthttp';
import { checkClusterVersion } from '@quorate/recovery';
import {
  defaultLimits,
  makeRaftNode,
  Proposer,
  Replica,
  RequestIds,
  SkippedLog,
  Snapshotter,
  SpilledLog,
} from '@quorate/replica/core';
import { Applier, hasServed, type Quota } from '@quorate/state-machine';
import { makeQuotas } from '../../maintenance/make-quota.ts';
import { SlowRequests } from '../../maintenance/slow-requests.ts';
import { RequestMetrics } from '../../metrics/request-metrics.ts';
import { EntryBuilder } from '../../replica/entry-builder.ts';
import { failures, type MemberProposer, type MemberReplica } from '../../replica/member-replica.ts';
import { observeStateMachine } from '../../replica/observed-state-machine.ts';
import { RequestField } from '../../replica/proposals.ts';
import { DatabaseSnapshots } from '../database-snapshots.ts';
import { MemberStateMachine } from '../member-state-machine.ts';
import type { LoadedMember } from './part-context.ts';

export type ReplicationParts = Readonly<ReturnType<typeof buildReplication>>;

const compactEveryBytesMax = 1024 * 1024;
const purgeEveryMs = 30_000;

/** Builds Raft, its log and the state machine, and the replica that drives them. */
export function buildReplication(opened: LoadedMember) {
  const { clock, logger, config, storage, state, budget, notify } = opened;
  const slow = new SlowRequests(opened, config);
  const store = () => state.store;
  const compacts = config.autopilot?.compacts ?? config.compactsAtQuota;
  const historySize = compacts ? new HistorySize(clock, store) : undefined;
  const { quota, applyQuota } = makeQuotas(opened, config, store, historySize, () => state.voterQuotaBytes());
  state.roomBytes = () => quota.bytes - Math.min(quota.size(), state.backend.sizeInUse());
  const metrics = new RequestMetrics(opened.metrics);
  // A start removes the files with this prefix, in etcd too.
  const spillPath = `${storage.directory.layout.database}.tmp.entries`;
  const spilled = new SpilledLog({ ...opened, memory: storage.raftStorage }, spillPath, budget.logBytes);
  const skipped =
    storage.skipped && new SkippedLog({ logger, reader: storage.skipped.reader, newer: spilled }, storage.skipped);
  const node = makeNode(opened, skipped ?? spilled);
  const ids = new RequestIds(storage.memberId, clock.wallMs());
  const proposer: MemberProposer = new Proposer(
    { clock, logger, metrics, ids, failures, encoder: new EntryBuilder() },
    // Other members could not receive a larger entry, so it would stay in the leader's log for ever.
    { requestTimeoutMs: config.requestTimeoutMs, requestBytesMax: Math.min(config.requestBytesMax, entryBytesMax) },
  );
  const machine = new MemberStateMachine({
    ...{ clock, logger, node, state, notify },
    isLate: (idHigh, idLow) => ids.sequenceOf(idHigh, idLow) >= 0 && !proposer.isAwaited(idHigh, idLow),
    onBatchApplied: opened.notifyApplied,
    stallMs: config.electionMs,
    applier: makeApplier(opened, applyQuota, proposer),
    onApplied: (data, tookMs, isSuccess) => {
      slow.applied(data, tookMs);
      metrics.applied(data, tookMs, isSuccess);
    },
  });
  const isConnected = (id: bigint): boolean => replica.network.activeSince(id) !== undefined;
  const policy = new DatabaseSnapshots(
    { clock, logger, node, state, spilled, skipped, isConnected },
    { ...config, memory: budget },
  );
  const snapshotter = makeSnapshotter(opened, node, policy);
  const { slices, flushResponses, announceFlush, onFatal, onApplied } = opened;
  const replica: MemberReplica = new Replica(
    {
      ...{ clock, logger, slices, metrics, node, snapshotter, proposer, flushResponses, announceFlush, onFatal },
      raftStorage: storage.raftStorage,
      log: storage.wal,
      machine: onApplied === undefined ? machine : observeStateMachine(machine, onApplied),
      onRoleChange: (role) => notify((part) => part.roleChanged?.(role)),
    },
    replicaOptionsOf(opened),
  );
  return { slow, historySize, quota, node, machine, policy, snapshotter, spilled, replica };
}

function replicaOptionsOf({ config, budget }: LoadedMember) {
  const windowBytesMin = config.tuning?.windowBytesMin;
  return {
    heartbeatMs: config.heartbeatMs,
    electionMs: config.electionMs,
    preVote: config.preVote,
    priority: config.autopilot?.leaderPriority ?? config.leaderPriority,
    followsPriorities: config.autopilot === undefined,
    confirmsLeader: true,
    readTimeoutMs: config.requestTimeoutMs,
    limits: {
      ...(windowBytesMin !== undefined && { windowBytesMin }),
      waitingCallsMax: budget.waitingCalls,
      queuedBytesMax: Math.min(defaultLimits.queuedBytesMax, budget.waitingWritesBytes),
      waitingReadsMax: budget.waitingCalls,
      delayedRequestsMax: budget.waitingCalls,
      delayedBytesMax: Math.min(defaultLimits.delayedBytesMax, budget.waitingWritesBytes),
      installBacklogBytesMax: Math.min(defaultLimits.installBacklogBytesMax, budget.entriesInFlightBytes),
      unsyncedBytesMax: Math.min(defaultLimits.unsyncedBytesMax, 2 * budget.entriesInFlightBytes),
    },
    priorityKinds: new Set(config.featureGates.get('PriorityRequest') ? [RequestField.leaseRevoke] : []),
  };
}

function makeSnapshotter(opened: LoadedMember, node: RawNode, policy: DatabaseSnapshots): Snapshotter {
  const { config, storage, budget } = opened;
  const { wal, snapshots, raftStorage, skipped } = storage;
  return new Snapshotter(
    { ...opened, wal, snapshots, raftStorage, policy, raftApplied: () => node.basicStatus().applied },
    {
      walsMax: config.walsMax,
      snapshotsMax: config.snapshotsMax,
      compactEveryEntries: config.tuning?.compactEveryEntries,
      compactEveryBytes: Math.min(compactEveryBytesMax, budget.logBytes / 4),
      purgeEveryMs: config.tuning?.purgeEveryMs ?? purgeEveryMs,
      skippedBytes: skipped?.bytes,
    },
    skipped?.snapshotIndex ?? storage.snapshot.index,
  );
}

/** Creates the raft node of a member, from the bootstrap entries of a new cluster or from the member's own log. */
function makeNode({ random, logger, config, storage, budget }: LoadedMember, raftStorage: Storage): RawNode {
  const { memberId, bootstrap } = storage;
  const { electionMs, heartbeatMs, preVote } = config;
  const logsDebug = config.logLevel === 'debug';
  const [inflightBytesMax, appliedIndex] = [budget.entriesInFlightBytes, storage.skipped?.last.index];
  const node = makeRaftNode(
    { random, logger, raftStorage },
    { memberId, electionMs, heartbeatMs, preVote, logsDebug, inflightBytesMax, appliedIndex },
  );
  if (bootstrap !== undefined)
    node.bootstrap(bootstrap.changes.map(({ nodeId, context }) => ({ id: nodeId, context })));
  // Raft reads its configuration from the snapshot at the start of the log. A log that starts with its first entry has
  // no snapshot.
  else if (storage.snapshot.index === 0) restoreConfState(node, storage.confState);
  return node;
}

function restoreConfState(node: RawNode, { voters, learners }: ConfState): void {
  for (const nodeId of voters) node.applyConfChange(createConfChange({ type: ConfChangeType.AddNode, nodeId }));
  for (const nodeId of learners)
    node.applyConfChange(createConfChange({ type: ConfChangeType.AddLearnerNode, nodeId }));
}

function makeApplier(opened: LoadedMember, quota: Quota, proposer: MemberProposer): Applier {
  const { clock, logger, storage, state, instance, notify } = opened;
  const { cluster } = state;
  const membership = {
    setAttributes: (id: bigint, name: string, clientUrls: readonly string[]) => {
      // This record shows that a member has lost its log, so it must survive a crash. The backend reports a failure
      // itself.
      if (!hasServed(cluster.member(id))) clock.defer(() => void state.backend.commit().catch(() => undefined));
      cluster.setAttributes(id, name, clientUrls);
      notify((part) => part.attributesChanged?.());
    },
    setDowngrade: (isEnabled: boolean, targetVersion: string) => cluster.setDowngrade(isEnabled, targetVersion),
    setClusterVersion: (version: string) => {
      checkClusterVersion(version);
      const previous = cluster.version;
      cluster.setClusterVersion(version);
      notify((part) => part.clusterVersionChanged?.(previous, version));
    },
  };
  return new Applier(
    {
      sharesEntryData: true,
      store: state.store,
      alarms: state.alarms,
      leases: state.lessor,
      auth: state.auth,
      membership,
      quota,
      responseBytesMax: opened.budget.responseBytes,
      logger,
      clusterVersion: () => cluster.version,
      onDivergence: (divergence, index) => notify((part) => part.entryDiverged?.(divergence, index)),
      onOverQuota: () => notify((part) => part.quotaExceeded?.()),
      onMembershipEntry: (data, index) => instance.membershipEntryApplied(data, index),
      isAwaited: (idHigh, idLow) => proposer.isAwaited(idHigh, idLow),
    },
    storage.snapshot.index,
  );
}
