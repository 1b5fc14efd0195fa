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
import { memoryBudgetOf } from '../config/memory-budget.ts';
import type { SlowRequests } from '../maintenance/slow-requests.ts';
import { RequestMetrics } from '../metrics/request-metrics.ts';
import { EntryBuilder } from '../replica/entry-builder.ts';
import { failures, type MemberProposer, type MemberReplica } from '../replica/member-replica.ts';
import { RequestField } from '../replica/proposals.ts';
import { DatabaseSnapshots } from './database-snapshots.ts';
import { MemberStateMachine } from './member-state-machine.ts';
import { observeStateMachine } from './observed-state-machine.ts';
import type { PartContext } from './part-context.ts';

export interface ReplicaParts {
  readonly node: RawNode;
  readonly machine: MemberStateMachine;
  readonly policy: DatabaseSnapshots;
  readonly snapshotter: Snapshotter;
  readonly spilled: SpilledLog;
  readonly replica: MemberReplica;
}

const compactEveryBytesMax = 2 * 1024 * 1024;
const purgeEveryMs = 30_000;

/** Creates the replica, and the parts that it drives. */
export function makeReplica(context: PartContext, quota: Quota, slow: SlowRequests): ReplicaParts {
  const { deps, config, storage, state, requestTimeoutMs, notify, flushResponses } = context;
  const { clock, logger, slices, onFatal, compactEveryEntries, windowBytesMin } = deps;
  const { wal, snapshots, raftStorage } = storage;
  const metrics = new RequestMetrics(deps.metrics);
  const memory = memoryBudgetOf(config);
  // A start removes the files with this prefix, in etcd too.
  const spillPath = `${storage.directory.layout.database}.tmp.entries`;
  const spilled = new SpilledLog({ disk: deps.disk, logger, memory: raftStorage }, spillPath, memory.logBytes);
  const skipped =
    storage.skipped && new SkippedLog({ logger, reader: storage.skipped.reader, newer: spilled }, storage.skipped);
  const node = makeNode(context, skipped ?? spilled, memory.entriesInFlightBytes);
  const ids = new RequestIds(storage.memberId, deps.clock.wallMs());
  const proposer: MemberProposer = new Proposer(
    { clock, logger, metrics, ids, failures, encoder: new EntryBuilder() },
    // Other members could not receive a larger entry, so it would stay in the leader's log for ever.
    {
      requestTimeoutMs,
      requestBytesMax: Math.min(config.requestBytesMax, entryBytesMax),
    },
  );
  const machine = new MemberStateMachine({
    clock,
    logger,
    node,
    state,
    notify,
    isLate: (idHigh, idLow) => ids.sequenceOf(idHigh, idLow) >= 0 && !proposer.isAwaited(idHigh, idLow),
    onBatchApplied: context.notifyApplied,
    stallMs: config.electionMs,
    applier: makeApplier(context, quota, proposer, memory.responseBytes),
    onApplied: (data, tookMs, isSuccess) => {
      slow.applied(data, tookMs);
      metrics.applied(data, tookMs, isSuccess);
    },
  });
  const isConnected = (id: bigint): boolean => replica.network.activeSince(id) !== undefined;
  const policy = new DatabaseSnapshots(
    { clock, logger, node, state, spilled, skipped, isConnected },
    { ...config, memory },
  );
  const snapshotter = new Snapshotter(
    { clock, logger, wal, snapshots, raftStorage, policy, onFatal, raftApplied: () => node.basicStatus().applied },
    {
      walsMax: config.walsMax,
      snapshotsMax: config.snapshotsMax,
      compactEveryEntries,
      compactEveryBytes: Math.min(compactEveryBytesMax, memory.logBytes / 4),
      purgeEveryMs: deps.purgeEveryMs ?? purgeEveryMs,
      skippedBytes: storage.skipped?.bytes,
    },
    storage.skipped?.snapshotIndex ?? storage.snapshot.index,
  );
  const replica: MemberReplica = new Replica(
    {
      clock,
      logger,
      slices,
      metrics,
      node,
      raftStorage,
      snapshotter,
      proposer,
      flushResponses,
      announceFlush: context.announceFlush,
      onFatal,
      log: wal,
      machine: deps.onApplied === undefined ? machine : observeStateMachine(machine, deps.onApplied),
      onRoleChange: (role) => notify((part) => part.roleChanged?.(role)),
    },
    {
      heartbeatMs: config.heartbeatMs,
      electionMs: config.electionMs,
      preVote: config.preVote,
      priority: config.autopilot?.leaderPriority ?? config.leaderPriority,
      followsPriorities: config.autopilot === undefined,
      confirmsLeader: true,
      readTimeoutMs: requestTimeoutMs,
      limits: {
        ...(windowBytesMin !== undefined && { windowBytesMin }),
        waitingCallsMax: memory.waitingCalls,
        queuedBytesMax: Math.min(defaultLimits.queuedBytesMax, memory.waitingWritesBytes),
        waitingReadsMax: memory.waitingCalls,
        delayedRequestsMax: memory.waitingCalls,
        delayedBytesMax: Math.min(defaultLimits.delayedBytesMax, memory.waitingWritesBytes),
        installBacklogBytesMax: Math.min(defaultLimits.installBacklogBytesMax, memory.entriesInFlightBytes),
        unsyncedBytesMax: Math.min(defaultLimits.unsyncedBytesMax, 2 * memory.entriesInFlightBytes),
      },
      priorityKinds: new Set(config.featureGates.get('PriorityRequest') ? [RequestField.leaseRevoke] : []),
    },
  );
  return { node, machine, policy, snapshotter, spilled, replica };
}

/** Creates the raft node of a member, from the bootstrap entries of a new cluster or from the member's own log. */
function makeNode(
  { deps: { random, logger }, config, storage }: PartContext,
  raftStorage: Storage,
  inflightBytesMax: number,
): RawNode {
  const { memberId, bootstrap } = storage;
  const { electionMs, heartbeatMs, preVote } = config;
  const logsDebug = config.logLevel === 'debug';
  const node = makeRaftNode(
    { random, logger, raftStorage },
    {
      memberId,
      electionMs,
      heartbeatMs,
      preVote,
      logsDebug,
      inflightBytesMax,
      appliedIndex: storage.skipped?.last.index,
    },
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

function makeApplier(
  { deps, storage, state, instance, notify }: PartContext,
  quota: Quota,
  proposer: MemberProposer,
  responseBytesMax: number,
): Applier {
  const { cluster } = state;
  const membership = {
    setAttributes: (id: bigint, name: string, clientUrls: readonly string[]) => {
      // This record shows that a member has lost its log, so it must survive a crash. The backend reports a failure
      // itself.
      if (!hasServed(cluster.member(id))) deps.clock.defer(() => void state.backend.commit().catch(() => undefined));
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
      responseBytesMax,
      logger: deps.logger,
      clusterVersion: () => cluster.version,
      onDivergence: (divergence, index) => notify((part) => part.entryDiverged?.(divergence, index)),
      onOverQuota: () => notify((part) => part.quotaExceeded?.()),
      onMembershipEntry: (data, index) => instance.membershipEntryApplied(data, index),
      isAwaited: (idHigh, idLow) => proposer.isAwaited(idHigh, idLow),
    },
    storage.snapshot.index,
  );
}
