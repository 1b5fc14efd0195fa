import type { RawNode } from '@quorate/raft';
import { type ApplyResult, type LeaseCheckpoint, LeaseExpiry, WatchHub } from '@quorate/state-machine';
import { Maintenance } from '../maintenance/maintenance.ts';
import { makeQuota } from '../maintenance/make-quota.ts';
import { NoSpaceAlarm } from '../maintenance/no-space-alarm.ts';
import { SlowRequests } from '../maintenance/slow-requests.ts';
import { ClusterPeers } from '../membership/cluster-peers.ts';
import { LostLogGuard } from '../membership/lost-log/lost-log-guard.ts';
import { MembershipChanges } from '../membership/membership-changes.ts';
import { ClusterVersions } from '../membership/versions/cluster-versions.ts';
import { storageVersionOf } from '../membership/versions/storage-version.ts';
import { RequestMetrics } from '../metrics/request-metrics.ts';
import type { LeaderProposals } from '../replica/proposals.ts';
import type { Replica } from '../replica/replica.ts';
import type { Access } from '../services/access.ts';
import { HeaderBytes } from '../services/header-bytes.ts';
import { LeaderLeases } from '../services/leader-leases.ts';
import { OpenStreams } from '../services/member-context.ts';
import { DirectoryMonitor } from './directory-monitor.ts';
import { checkpointLeases, Leadership, type LeadershipDeps, revokeLeases } from './leadership.ts';
import { type LaterParts, makeReplica, makeStateMachine, type PartContext, type PartEvents } from './make-replica.ts';
import { openAccess } from './member-auth.ts';
import type { MemberPart } from './member-part.ts';
import type { ServiceParts } from './member-services.ts';
import type { MemberStateMachine } from './member-state-machine.ts';
import { PeerRequestHandler } from './peer-request-handler.ts';
import { makeNode } from './raft-node.ts';
import { Snapshotter } from './snapshotter.ts';

/** The parts of a member that `Member` uses by name. */
export interface MemberParts {
  /** All parts, in the order in which they start, receive events and stop. */
  readonly all: readonly MemberPart[];
  readonly node: RawNode;
  readonly machine: MemberStateMachine;
  readonly replica: Replica<ApplyResult>;
  readonly slow: SlowRequests;
  readonly streams: OpenStreams;
  readonly access: Access;
  readonly leadership: Leadership;
  readonly maintenance: Maintenance;
  readonly versions: ClusterVersions;
  /** Handles the requests of the other members. */
  readonly peerRequestHandler: PeerRequestHandler;
  readonly services: Omit<ServiceParts, 'member' | 'serving'>;
}

/** Creates the parts of a member, each from finished ones. {@link LaterParts} are the only exception. */
export function makeParts(context: PartContext, events: PartEvents): MemberParts {
  const { deps, config, storage, state, requestTimeoutMs } = context;
  const { memberId, clusterId, cluster } = storage;
  const options = { ...config, requestTimeoutMs };
  // The state machine and the replica need parts that are created below, so they get a function that returns them.
  const later = (): LaterParts => laterParts;
  const slow = new SlowRequests(deps, config);
  const requests = new RequestMetrics(deps.metrics);
  const quota = makeQuota(deps, () => state.backend.size(), config.quotaBytes);
  const node = makeNode(deps, config, storage);
  const machine = makeStateMachine(context, { node, quota, slow, requests }, later, events);
  const appliedIndex = () => machine.appliedIndex;
  const header = new HeaderBytes(clusterId, memberId, () => machine.appliedTerm);
  const hub = makeHub(context, header);
  const snapshotter = makeSnapshotter(context, node);
  const replica = makeReplica(context, { node, machine, hub, snapshotter, requests }, later, events);
  const expiry = makeExpiry(context, replica);
  const access = openAccess(deps, config, state.auth, replica, appliedIndex);
  const proposing = { ...deps, memberId, clusterId, cluster, replica, proposals: replica, alarms: state.alarms, quota };
  const noSpace = new NoSpaceAlarm(proposing);
  const maintenance = new Maintenance({ ...proposing, store: () => state.store }, options);
  const peers = new ClusterPeers({ ...proposing, ...storage, network: () => later().network, appliedIndex });
  const streams = new OpenStreams();
  const leadership = makeLeadership(context, replica, { peers, streams, expiry });
  const leases = new LeaderLeases({ ...proposing, lessor: state.lessor, expiry, appliedIndex }, options);
  const changes = new MembershipChanges(
    {
      ...{ ...proposing, appliedIndex },
      network: { activeSince: (id) => later().network.activeSince(id) },
      matchOf: (id) => node.status().progress.get(id)?.match,
    },
    options,
  );
  const onComplete = () => later().versions.maybePublish(replica.leader);
  const guard = new LostLogGuard({ ...deps, ...storage, replica, network: () => later().network, onComplete }, config);
  const monitor = new DirectoryMonitor({ ...deps, ...storage, backend: () => state.backend });
  const storageVersion = () => storageVersionOf(state.backend);
  const peerRequestHandler = new PeerRequestHandler({
    ...{ ...deps, ...storage, state, snapshotter, history: peers.history, replica, leases, changes, access },
    storageVersion,
    deliver: (message) => guard.receive(message),
    onRemoved: () => peers.stopAfterRemoval(0),
  });
  const network = deps.connect(peerRequestHandler);
  const versions = new ClusterVersions(
    {
      ...proposing,
      snapshotter,
      backend: () => state.backend,
      isLeader: () => replica.isLeader,
      appliedIndex,
      mayPublish: () => guard.isComplete,
    },
    options,
  );
  const laterParts = { replica, peers, noSpace, versions, network };
  const data = [{ stop: () => hub.close() }, { stop: () => state.close() }, snapshotter];
  return {
    all: [monitor, access, peers, guard, leadership, versions, maintenance, replica, network, ...data],
    ...{ node, machine, replica, slow, streams, access, leadership, maintenance, versions, peerRequestHandler },
    services: {
      ...{ ...deps, config, state, replica, quota, header, hub, expiry, leases, changes, appliedIndex, storageVersion },
      raiseNoSpace: (then) => noSpace.raise(then),
      moveLeader: (to) => leadership.move(to),
    },
  };
}

function makeHub({ deps, config, state }: PartContext, header: HeaderBytes): WatchHub {
  const hub = new WatchHub(
    { ...deps, history: state.store, writeHeader: header.writer },
    { fragmentBytes: config.requestBytesMax + 512 * 1024, progressIntervalMs: config.watchProgressIntervalMs },
  );
  state.store.setObserver(hub);
  return hub;
}

function makeSnapshotter({ deps, config, storage, state }: PartContext, node: RawNode): Snapshotter {
  const { snapshotCount, walsMax, snapshotsMax, snapshotCatchUpEntries: catchUpEntries } = config;
  return new Snapshotter(
    { ...deps, ...storage, backend: () => state.backend, raftApplied: () => node.basicStatus().applied },
    { snapshotCount, walsMax, snapshotsMax, catchUpEntries, compactEveryEntries: deps.compactEveryEntries },
    storage.snapshot.index,
  );
}

function makeExpiry(context: PartContext, proposals: LeaderProposals): LeaseExpiry {
  const { deps, config, state, requestTimeoutMs } = context;
  const { clock, logger, metrics, spans } = deps;
  const { lessor, auth } = state;
  const expired = metrics.counter('etcd_debugging_server_lease_expired_total', 'The total number of expired leases.');
  const revoke = (ids: readonly bigint[]) => revokeLeases({ proposals, expired, spans }, ids, auth.rootIdentity);
  const checkpoint = (leases: readonly LeaseCheckpoint[]) => checkpointLeases(proposals, leases);
  const hasCheckpoints = config.featureGates.get('LeaseCheckpoint') === true;
  return new LeaseExpiry(
    { clock, lessor, revoke, logger, metrics, ...(hasCheckpoints ? { checkpoint } : {}) },
    { retryMs: requestTimeoutMs },
  );
}

function makeLeadership(
  { deps, config, storage, requestTimeoutMs }: PartContext,
  replica: Replica<ApplyResult>,
  parts: Pick<LeadershipDeps, 'peers' | 'streams' | 'expiry'>,
): Leadership {
  const { memberId, cluster } = storage;
  return new Leadership(
    {
      ...{ ...deps, ...parts, memberId },
      withNode: (action) => replica.withNode(action),
      leader: () => replica.leader,
      isLeader: () => replica.isLeader,
      isSoleVoter: () => cluster.voters.length === 1,
      isSoleMember: () => replica.configuration.voters.length + replica.configuration.learners.length === 1,
    },
    { ...config, requestTimeoutMs },
  );
}
