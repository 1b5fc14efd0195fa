import { type Autopilot, HistorySize } from '@quorate/autopilot';
import type { RawNode } from '@quorate/raft';
import type { Join } from '@quorate/recovery';
import { DirectoryMonitor } from '@quorate/replica/core';
import { type LeaseCheckpoint, LeaseExpiry, WatchHub } from '@quorate/state-machine';
import { memoryBudgetOf } from '../config/memory-budget.ts';
import type { DamageMonitor } from '../healing/damage-monitor.ts';
import { WriteLimits } from '../limits/write-limits.ts';
import { addsData } from '../maintenance/adds-data.ts';
import { IndexMemory } from '../maintenance/index-memory.ts';
import { Maintenance } from '../maintenance/maintenance.ts';
import { makeQuotas } from '../maintenance/make-quota.ts';
import { NoSpaceAlarm } from '../maintenance/no-space-alarm.ts';
import { SlowRequests } from '../maintenance/slow-requests.ts';
import { WriteAdmission } from '../maintenance/write-admission.ts';
import { ClusterPeers } from '../membership/cluster-peers.ts';
import { MembershipChanges } from '../membership/membership-changes.ts';
import { ClusterVersions } from '../membership/versions/cluster-versions.ts';
import { DivergenceReports } from '../membership/versions/divergence-reports.ts';
import { InvalidTextEntries } from '../membership/versions/invalid-text-entries.ts';
import { MemberReleases } from '../membership/versions/member-releases.ts';
import { versionPollTimeoutMs } from '../membership/versions/member-versions.ts';
import { OldEntries } from '../membership/versions/old-entries.ts';
import { finishJoin } from '../recovery/finish-join.ts';
import type { MemberReplica } from '../replica/member-replica.ts';
import type { LeaderProposals } from '../replica/proposals.ts';
import type { Access } from '../services/access.ts';
import { KeyRemover } from '../services/concurrency/key-remover.ts';
import { HeaderBytes } from '../services/header-bytes.ts';
import { LeaderLeases } from '../services/leader-leases.ts';
import { OpenStreams } from '../services/member-context.ts';
import { ProposalGate } from '../services/proposal-gate.ts';
import { checkpointLeases, Leadership, type LeadershipDeps, revokeLeases } from './leadership.ts';
import { LeaseHandover } from './lease-handover.ts';
import { makeAutopilot } from './make-autopilot.ts';
import { makeDamageMonitor } from './make-damage-monitor.ts';
import { makeInitialAuth } from './make-initial-auth.ts';
import { type IdentityParts, makeInstanceParts } from './make-instance.ts';
import { makeLoadParts } from './make-load.ts';
import { makeLostLogGuard } from './make-lost-log-guard.ts';
import { makeReplica, type ReplicaParts } from './make-replica.ts';
import { makeScrubber } from './make-scrubber.ts';
import { makeSpeedMonitor } from './make-speed-monitor.ts';
import { openAccess } from './member-auth.ts';
import type { MemberPart } from './member-part.ts';
import type { ServiceParts } from './member-services.ts';
import type { MemberStateMachine } from './member-state-machine.ts';
import type { PartContext } from './part-context.ts';
import { PeerRequestHandler } from './peer-request-handler.ts';
import { StallMonitor } from './stall-monitor.ts';

/** On a full disk, this much of the allocated log stays for deletions and the expiry of leases. */
const sparedLogBytes = 1024 * 1024;

/** The parts of a member that `Member` uses by name. */
export interface MemberParts {
  /** All parts, in the order in which they start, receive events and stop. */
  readonly all: readonly MemberPart[];
  readonly node: RawNode;
  readonly machine: MemberStateMachine;
  readonly replica: MemberReplica;
  readonly slow: SlowRequests;
  readonly streams: OpenStreams;
  readonly access: Access;
  readonly gate: ProposalGate;
  readonly leadership: Leadership;
  readonly maintenance: Maintenance;
  readonly versions: ClusterVersions;
  readonly autopilot: Autopilot | undefined;
  readonly identity: IdentityParts;
  readonly damage: DamageMonitor;
  readonly finishJoin: (join: Join) => Promise<void>;
  /** Handles the requests of the other members. */
  readonly peerRequestHandler: PeerRequestHandler;
  readonly services: Omit<ServiceParts, 'member' | 'serving'>;
}

/** Creates the parts of a member, each from finished ones. */
export function makeParts(context: PartContext): MemberParts {
  const { deps, config, storage, state, requestTimeoutMs } = context;
  const { clock, logger, disk, peerClient, spans, random, tokens, passwords, sha256, onFatal } = deps;
  const { memberId, clusterId, directory, wal, snapshots, raftStorage } = storage;
  const { cluster, alarms, lessor } = state;
  const options = { ...config, requestTimeoutMs };
  const slow = new SlowRequests(deps, config);
  const store = () => state.store;
  const history = config.autopilot?.compacts === true ? new HistorySize(clock, store) : undefined;
  const { quota, applyQuota } = makeQuotas(deps, config, store, history);
  state.roomBytes = () => quota.bytes - Math.min(quota.size(), state.backend.sizeInUse());
  const replicaParts = makeReplica(context, applyQuota, slow);
  const { node, machine, policy, snapshotter, replica } = replicaParts;
  const appliedIndex = () => machine.appliedIndex;
  const storageVersion = (): string | undefined => versions.storageVersion;
  const header = new HeaderBytes(clusterId, memberId, () => machine.appliedTerm);
  const hub = makeHub(context, header);
  const limits = config.writeLimits && new WriteLimits({ ...deps, auth: state.auth, store }, config.writeLimits);
  const releases = new MemberReleases(
    { clock, logger, peerClient, cluster, memberId, activeSince: (id) => replica.network.activeSince(id) },
    versionPollTimeoutMs(config),
  );
  const clusterVersion = () => cluster.version;
  const gate = new ProposalGate({ logger, auth: state.auth, alarms, clusterVersion, reads: replica, releases });
  const expiry = makeExpiry(context, replica, gate);
  const indexMemory = new IndexMemory({ ...deps, store, lessor, history }, memoryBudgetOf(config));
  state.lacksMemory = () => indexMemory.inUseBytes >= indexMemory.limitBytes;
  // During the alarm, writes fail at once.
  const waitsForSpace = () => state.store.compactor.delaysWrites && !alarms.hasNoSpace;
  const writeAdmission = new WriteAdmission(
    { clock, logger, memory: indexMemory, waitsForSpace },
    memoryBudgetOf(config),
  );
  const { space } = deps;
  // While another member leads, the entries reach this member in any case. An election must fail no request.
  const mayOtherLead = () =>
    replica.isLeader ? replica.successorsAmong().length > 0 : replica.leader === 0n || replica.canLead(replica.leader);
  // The database can wait for space while the log has the write.
  const fitsIntoLog = ({ length }: Uint8Array) =>
    storage.wal.allocatedBytes >= length + sparedLogBytes && state.backend.isFull !== true;
  const lacksSpaceFor = (field: number, request: Uint8Array) =>
    space.isFull && !mayOtherLead() && addsData(field, request) && !fitsIntoLog(request);
  const access = openAccess(deps, config, state.auth, replica, {
    gate,
    writeAdmission,
    lacksSpaceFor,
    limits,
    appliedIndex,
  });
  const noSpace = new NoSpaceAlarm({ logger, memberId, alarms, quota, proposals: replica });
  const maintenance = new Maintenance(
    { clock, logger, spans, peerClient, memberId, clusterId, cluster, replica, alarms, quota, store },
    options,
  );
  const describeMembers = async (): Promise<string> => (await instanceParts.compare()).evidence;
  const { peers, changes, guard, versions } = makeMembership(context, replicaParts, describeMembers);
  const reports = new DivergenceReports({
    logger,
    metrics: deps.metrics,
    releases,
    cluster,
    caughtUp: versions.published,
  });
  for (const [index, divergence] of context.storage.doubtfulEntries ?? []) reports.entryDiverged(divergence, index);
  const instanceParts = makeInstanceParts(context, { replica, versions, appliedIndex });
  const autopilot = makeAutopilot(context, {
    replica,
    changes,
    quota,
    index: indexMemory,
    history,
    appliedIndex,
    identity: instanceParts,
  });
  const streams = new OpenStreams();
  const leadership = makeLeadership(context, replica, { peers, streams, expiry, releases });
  const speed = makeSpeedMonitor(context, { replica, leadership, autopilot });
  const moveLeader = (to: bigint) => leadership.move(to);
  const stalls = new StallMonitor(
    {
      clock,
      logger,
      replica,
      streams,
      appliedIndex,
      moveLeader,
      serving: context.serving,
      backend: () => state.backend,
      isDiskFull: () => space.isFull,
    },
    config,
  );
  const damage = makeDamageMonitor(context, replica, moveLeader);
  const handover = new LeaseHandover({ ...deps, memberId, cluster, lessor, expiry, replica }, config.electionMs);
  const leases = new LeaderLeases(
    {
      clock,
      peerClient,
      cluster,
      replica,
      lessor,
      expiry,
      releases,
      appliedIndex,
      whenAdopted: () => handover.whenAdopted(),
    },
    options,
  );
  const load = makeLoadParts(context, replicaParts, { access, quota, streams });
  const isDatabaseLost = () => state.backend.isFileLost?.();
  const monitor = new DirectoryMonitor({ clock, disk, directory, wal, isDatabaseLost, onFatal });
  const peerRequestHandler = new PeerRequestHandler({
    clock,
    logger,
    disk,
    memberId,
    clusterId,
    space,
    snapshots,
    raftStorage,
    state,
    policy,
    storageVersion,
    history: peers.history,
    replica,
    releases,
    leases,
    changes,
    access,
    autopilot,
    instance: instanceParts.handler,
    speed: () => speed.describe(),
    leaseTimes: (request) => handover.handle(request),
    load: (request) => load.cluster.handle(request),
    copyGate: instanceParts.copyCheck,
    deliver: (message) => instanceParts.copyCheck.admits() && guard.receive(message),
    onDivergence: (divergence, index) => reports.entryDiverged(divergence, index),
    onRemoved: () => peers.stopAfterRemoval(0),
  });
  replica.network = instanceParts.copyCheck.guard(deps.connect(peerRequestHandler));
  const watches: MemberPart = {
    snapshotInstalled: () => {
      state.store.setObserver(hub);
      hub.restore(state.store);
    },
    stop: () => hub.close(),
  };
  const oldEntries = new OldEntries({
    cluster,
    auth: state.auth,
    snapshotter,
    canSave: (index) => policy.canSave(index),
  });
  const invalidTexts = new InvalidTextEntries({ auth: state.auth, snapshotter });
  const data = [
    watches,
    invalidTexts,
    { stop: () => state.close() },
    makeScrubber(context, replicaParts),
    damage,
    oldEntries,
    snapshotter,
    replicaParts.spilled,
    context.instance,
  ];
  const mayWrite = () => context.serving.kind !== 'stalled' && !alarms.hasCorrupt;
  const remover = new KeyRemover(
    { clock, random, logger, releases, mayWrite, proposals: replica, auth: state.auth },
    { bytesMax: memoryBudgetOf(config).waiterBytes },
  );
  const optional = [autopilot, limits].filter((part) => part !== undefined);
  const tasks = [
    instanceParts.copyCheck,
    instanceParts.monitor,
    speed,
    stalls,
    load.counter,
    maintenance,
    noSpace,
    releases,
    remover,
    reports,
    indexMemory,
    writeAdmission,
    ...optional,
  ];
  const spaceChecks: MemberPart = {
    start: () =>
      space.start({
        databaseBytes: () => state.backend.sizeInUse(),
        allocateLog: (allocation) => storage.wal.allocate(allocation),
      }),
  };
  return {
    all: [
      monitor,
      spaceChecks,
      access,
      peers,
      guard,
      leadership,
      handover,
      versions,
      ...tasks,
      replica,
      replica.network,
      ...data,
    ],
    node,
    machine,
    replica,
    slow,
    streams,
    access,
    gate,
    leadership,
    maintenance,
    versions,
    autopilot,
    damage,
    finishJoin: (join) => finishJoin(context, { replica, changes }, join),
    peerRequestHandler,
    identity: instanceParts,
    services: {
      random,
      tokens,
      passwords,
      sha256,
      config,
      state,
      replica,
      quota,
      header,
      hub,
      expiry,
      leases,
      changes,
      releases,
      remover,
      load,
      appliedIndex,
      storageVersion,
      instanceId: () => context.instance.current.id,
      raiseNoSpace: (then) => noSpace.raise(then),
      moveLeader,
    },
  };
}

function makeMembership(
  context: PartContext,
  { machine, snapshotter, replica }: ReplicaParts,
  describeMembers: () => Promise<string>,
) {
  const { deps, config, storage, state, requestTimeoutMs } = context;
  const { clock, logger, metrics, sha1, peerClient, onFatal } = deps;
  const { memberId, clusterId, cluster, firstPeers } = storage;
  const options = { ...config, requestTimeoutMs };
  const appliedIndex = () => machine.appliedIndex;
  const peers = new ClusterPeers({
    clock,
    logger,
    memberId,
    clusterId,
    cluster,
    firstPeers,
    replica,
    appliedIndex,
    onFatal,
  });
  const changes = new MembershipChanges(
    {
      clock,
      logger,
      metrics,
      sha1,
      peerClient,
      memberId,
      cluster,
      replica,
      appliedIndex,
      network: { activeSince: (id) => replica.network.activeSince(id) },
      matchOf: (id) => replica.matchOf(id),
    },
    options,
  );
  const guard = makeLostLogGuard(context, replica, describeMembers);
  const versions = new ClusterVersions(
    {
      clock,
      logger,
      peerClient,
      memberId,
      clusterId,
      cluster,
      snapshotter,
      appliedIndex,
      proposals: replica,
      reads: replica,
      backend: () => state.backend,
      isLeader: () => replica.isLeader,
      firstCandidate: () => context.instance.firstCandidate(),
      mayPublish: () => guard.isComplete,
      prepare: makeInitialAuth(context, replica),
    },
    options,
  );
  return { peers, changes, guard, versions };
}

function makeHub({ deps, config, state }: PartContext, header: HeaderBytes): WatchHub {
  const { clock, slices, random, metrics } = deps;
  const { messageBytes, streamBytes, watchBytes, heldEventBytes } = memoryBudgetOf(config);
  const hub = new WatchHub(
    { clock, slices, random, metrics, history: state.store, writeHeader: header.writer },
    {
      fragmentBytes: messageBytes,
      progressIntervalMs: config.watchProgressIntervalMs,
      revisionBytesMax: streamBytes,
      heldBytesMax: heldEventBytes,
      watcherBytesMax: watchBytes,
      ...deps.watchLimits,
    },
  );
  state.store.setObserver(hub);
  return hub;
}

function makeExpiry(context: PartContext, proposals: LeaderProposals, gate: ProposalGate): LeaseExpiry {
  const { deps, config, state, requestTimeoutMs } = context;
  const { clock, logger, metrics, spans } = deps;
  const { lessor, auth } = state;
  const expired = metrics.counter('etcd_debugging_server_lease_expired_total', 'The total number of expired leases.');
  const revoke = (ids: readonly bigint[]) =>
    revokeLeases({ proposals, expired, spans }, ids, gate.revokerOf(auth.rootIdentity));
  const checkpoint = (leases: readonly LeaseCheckpoint[]) => checkpointLeases(proposals, leases);
  const hasCheckpoints = config.featureGates.get('LeaseCheckpoint') === true;
  return new LeaseExpiry(
    { clock, lessor, revoke, logger, metrics, ...(hasCheckpoints ? { checkpoint } : {}) },
    { retryMs: requestTimeoutMs },
  );
}

function makeLeadership(
  { deps: { clock, logger }, config, storage, requestTimeoutMs }: PartContext,
  replica: MemberReplica,
  parts: Pick<LeadershipDeps, 'peers' | 'streams' | 'expiry' | 'releases'>,
): Leadership {
  const { memberId, cluster } = storage;
  return new Leadership(
    {
      clock,
      logger,
      memberId,
      ...parts,
      quorumReturnedMs: () => replica.quorumReturnedMs,
      startTransfer: (to) => replica.transferLeadership(to),
      advanceTicks: (ticks) => replica.advanceTicks(ticks),
      leader: () => replica.leader,
      isLeader: () => replica.isLeader,
      leaderLostMs: () => (replica.isLeaderLost ? replica.leaderSilenceMs : 0),
      successors: () => replica.successorsAmong(),
      isSoleVoter: () => cluster.voters.length === 1,
      isSoleMember: () => replica.configuration.voters.length + replica.configuration.learners.length === 1,
    },
    { ...config, requestTimeoutMs },
  );
}
