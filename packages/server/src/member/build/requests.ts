import { utf8ToBytes } from '@quorate/base';
import { type LeaseCheckpoint, LeaseExpiry, memberIdText, WatchHub } from '@quorate/state-machine';
import { Access } from '../../auth/access.ts';
import type { MemberPart } from '../../contracts/member-part.ts';
import { WriteLimits } from '../../limits/write-limits.ts';
import { ClusterLoad } from '../../load/cluster-load.ts';
import { LoadCounter, type MemberStatus } from '../../load/load-counter.ts';
import { SizeScans } from '../../load/size-scans.ts';
import { IndexMemory } from '../../maintenance/index-memory.ts';
import { NoSpaceAlarm } from '../../maintenance/no-space-alarm.ts';
import { KeyRemover } from '../../services/concurrency/key-remover.ts';
import { HeaderBytes } from '../../services/header-bytes.ts';
import { LeaderLeases } from '../../services/leader-leases.ts';
import { OpenStreams } from '../../services/member-context.ts';
import { quorateVersion } from '../../version.ts';
import { CapacityCheck } from '../../writes/capacity-check.ts';
import { CompatibilityCheck } from '../../writes/compatibility-check.ts';
import { WritePipeline } from '../../writes/write-pipeline.ts';
import { checkpointLeases, revokeLeases } from '../leadership.ts';
import { LeaseHandover } from '../lease-handover.ts';
import type { ClusterParts } from './cluster.ts';
import type { PartContext } from './part-context.ts';
import type { ReplicationParts } from './replication.ts';

/** On a full disk, this much of the allocated log stays for deletions and the expiry of leases. */
const sparedLogBytes = 1024 * 1024;

export type RequestParts = Readonly<ReturnType<typeof buildRequests>>;

/** Builds the parts that serve the calls of clients. */
export function buildRequests(context: PartContext, replication: ReplicationParts, cluster: ClusterParts) {
  const { releases } = cluster;
  const { clusterId, memberId, serving, alarms, budget, auth, proposals, clock, random, logger } = context;
  const streams = new OpenStreams();
  const header = new HeaderBytes(clusterId, memberId, () => replication.machine.appliedTerm);
  const watches = buildWatches(context, header);
  const access = buildAccess(context);
  const writes = buildWrites(context, replication, cluster, access);
  const mayWrite = () => serving.kind !== 'stalled' && !alarms.hasCorrupt;
  return {
    ...{ streams, header, access, ...watches, ...writes },
    ...buildLeases(context, releases, writes.compatibility),
    load: buildLoad(context, { ...replication, ...cluster }, access, streams),
    remover: new KeyRemover(
      { auth, proposals, clock, random, logger, releases, mayWrite },
      { bytesMax: budget.waiterBytes },
    ),
  };
}

function buildWatches(context: PartContext, header: HeaderBytes) {
  const { clock, slices, random, metrics, config, budget, state } = context;
  const hub = new WatchHub(
    { clock, slices, random, metrics, history: state.store, writeHeader: header.writer },
    {
      fragmentBytes: budget.messageBytes,
      progressIntervalMs: config.watchProgressIntervalMs,
      revisionBytesMax: budget.streamBytes,
      heldBytesMax: budget.heldEventBytes,
      watcherBytesMax: budget.watchBytes,
      ...config.tuning?.watchLimits,
    },
  );
  state.store.setObserver(hub);
  const watches: MemberPart = {
    snapshotInstalled: () => {
      state.store.setObserver(hub);
      hub.restore(state.store);
    },
    stop: () => hub.close(),
  };
  return { hub, watches };
}

function buildAccess(context: PartContext): Access {
  const { auth, reads, appliedIndex, logger, tokens } = context;
  const fingerprint = (token: string) => {
    const digest = context.sha256();
    digest.update(utf8ToBytes(token));
    return digest.finish().toHex().slice(0, 12);
  };
  const committedIndex = () => context.replica.committedIndex;
  return new Access(
    { auth, reads, appliedIndex, logger, tokens, committedIndex, fingerprint },
    context.config.clientTls,
  );
}

/** Builds the checks of a write, and the pipeline that runs them. */
function buildWrites(
  context: PartContext,
  { quota, historySize }: ReplicationParts,
  { releases, settings }: ClusterParts,
  access: Access,
) {
  const { config, budget, state, replica, alarms, wal, proposals, logger, memberId, auth, reads, cluster } = context;
  const { lessor, store, metrics, space, clock, serving } = context;
  const noSpace = new NoSpaceAlarm({
    ...{ alarms, proposals, logger, memberId, quota },
    isJoining: () => config.autopilot !== undefined && context.cluster.member(context.memberId)?.isLearner !== false,
  });
  const compatibility = new CompatibilityCheck({ auth, alarms, reads, logger, cluster, releases });
  const indexMemory = new IndexMemory(
    { lessor, store, logger, metrics, history: historySize, voterLimits: () => settings.voterLimits },
    budget,
  );
  state.voterQuotaBytes = () => settings.voterLimits?.quotaBytes ?? 0;
  state.lacksMemory = () => indexMemory.inUseBytes >= indexMemory.limitBytes;
  // While another member leads, the entries reach this member in any case. An election must fail no request.
  const mayOtherLead = () =>
    replica.isLeader ? replica.successorsAmong().length > 0 : replica.leader === 0n || replica.canLead(replica.leader);
  // The database can wait for space while the log has the write.
  const fitsIntoLog = (bytes: number) => wal.allocatedBytes >= bytes + sparedLogBytes && state.backend.isFull !== true;
  const capacity = new CapacityCheck(
    {
      ...{ space, clock, logger },
      memory: indexMemory,
      // During the alarm, writes fail at once.
      waitsForQuota: () => state.store.compactor.delaysWrites && !alarms.hasNoSpace,
      passesFullDisk: (bytes) => mayOtherLead() || fitsIntoLog(bytes),
    },
    budget,
  );
  const limits = config.writeLimits && new WriteLimits(context, config.writeLimits);
  const writes = new WritePipeline({
    ...{ auth, store, replica, proposals, budget, serving },
    quota,
    noSpace,
    access,
    compatibility,
    capacity,
    limits,
  });
  return { noSpace, compatibility, indexMemory, capacity, limits, writes };
}

function buildLeases(context: PartContext, releases: ClusterParts['releases'], compatibility: CompatibilityCheck) {
  const { config, metrics, proposals, spans, auth, lessor, clock, logger, replica, peerClient, memberId } = context;
  const { cluster, appliedIndex } = context;
  const expired = metrics.counter('etcd_debugging_server_lease_expired_total', 'The total number of expired leases.');
  const revoke = (ids: readonly bigint[]) =>
    revokeLeases({ proposals, expired, spans }, ids, compatibility.revokerOf(auth.rootIdentity));
  const checkpoint = (leases: readonly LeaseCheckpoint[]) => checkpointLeases(proposals, leases);
  const expiry = new LeaseExpiry(
    {
      ...{ lessor, clock, logger, metrics },
      revoke,
      ...(config.featureGates.get('LeaseCheckpoint') === true && { checkpoint }),
    },
    { retryMs: config.requestTimeoutMs },
  );
  const handover = new LeaseHandover(
    { lessor, replica, clock, logger, peerClient, memberId, cluster, expiry },
    config.electionMs,
  );
  const leases = new LeaderLeases(
    {
      ...{ lessor, replica, appliedIndex, clock, peerClient, cluster },
      expiry,
      releases,
      whenAdopted: () => handover.whenAdopted(),
    },
    config,
  );
  return { expiry, handover, leases };
}

/** Builds the parts that tell an operator who causes the load and what uses the space. */
function buildLoad(
  context: PartContext,
  { machine, quota, settings, releases }: ReplicationParts & ClusterParts,
  access: Access,
  streams: OpenStreams,
) {
  const { config, state, serving, replica, clock, metrics, peerClient, memberId, store, slices } = context;
  const status = (): MemberStatus => ({
    release: quorateVersion,
    leader: replica.leader === 0n ? '' : memberIdText(replica.leader),
    term: replica.term,
    revision: state.store.currentRevision,
    committedIndex: replica.committedIndex,
    appliedIndex: machine.appliedIndex,
    databaseBytes: state.backend.size(),
    databaseBytesInUse: state.backend.sizeInUse(),
    quotaBytes: Number.isFinite(quota.bytes) ? quota.bytes : 0,
    keys: state.store.keyCount,
    certificates: context.certificates?.(),
    ...(serving.isUnhealthy && { isUnhealthy: true }),
    isCounting: config.countsLoad,
  });
  const counter = new LoadCounter({ clock, metrics, machine, access, status });
  return {
    counter,
    cluster: new ClusterLoad({
      peerClient,
      memberId,
      counter,
      settings,
      releases,
      members: () => state.cluster.members,
    }),
    sizes: new SizeScans({ store, slices, isStopping: () => streams.isClosed }),
  };
}
