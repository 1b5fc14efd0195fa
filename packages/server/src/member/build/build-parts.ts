import type { MemberPart } from '../../contracts/member-part.ts';
import { PeerRequestHandler } from '../peer-request-handler.ts';
import { buildCluster, type ClusterParts } from './cluster.ts';
import { contextOf, type LoadedMember, type PartContext } from './part-context.ts';
import { buildReplication, type ReplicationParts } from './replication.ts';
import { buildRequests, type RequestParts } from './requests.ts';
import { buildUpkeep, type UpkeepParts } from './upkeep.ts';

export interface MemberParts extends ReplicationParts, ClusterParts, RequestParts, UpkeepParts {
  readonly context: PartContext;
  readonly peerRequestHandler: PeerRequestHandler;
}

/** Builds a member in five stages. Each stage uses only the finished parts of the stages before it. */
export function buildParts(opened: LoadedMember): MemberParts {
  // 1. Raft, its log, and the state machine that applies the entries.
  const replication = buildReplication(opened);
  const context = contextOf(opened, replication.replica, () => replication.machine.appliedIndex);
  // 2. The other members: their addresses, releases and histories.
  const cluster = buildCluster(context, replication);
  // 3. The parts that serve the calls of clients.
  const requests = buildRequests(context, replication, cluster);
  // 4. The tasks that watch and repair the member.
  const upkeep = buildUpkeep(context, { ...replication, ...cluster, ...requests });
  const parts = { ...replication, ...cluster, ...requests, ...upkeep, context };
  // 5. The network comes last, because a request of another member can reach each part.
  return { ...parts, peerRequestHandler: connectPeers(parts) };
}

/**
 * Returns all parts in the order in which they start, receive events and stop. Within a group, only the comments give
 * reasons for an order.
 */
export function inLifecycleOrder(parts: MemberParts): MemberPart[] {
  const { context, replica } = parts;
  // These parts start before Raft, so that they see its first events. They stop before Raft, so that they do not
  // react to the proposals that fail in a stop.
  const usersOfRaft = [
    ...[parts.directoryMonitor, parts.spaceChecks, parts.access, parts.peers, parts.settings],
    // The member may publish its URLs only after the guard has seen that the log is complete.
    parts.lostLogGuard,
    // The handover of the leases begins after the leadership has promoted the lessor.
    ...[parts.leadership, parts.handover, parts.versions],
    ...[parts.copyCheck, parts.instanceMonitor, parts.speed, parts.stalls, parts.load.counter, parts.maintenance],
    ...[parts.successors, parts.formerMembers],
    ...[parts.noSpace, parts.releases, parts.remover, parts.divergences, parts.indexMemory, parts.capacity],
    ...[parts.autopilot, parts.quotaKeeper, parts.limits].filter((part) => part !== undefined),
  ];
  const raft = [replica, replica.network];
  // These parts stop after Raft, because Raft applies entries until it stops.
  const data = [
    // A snapshot that `invalidTexts` has demanded must begin before the state closes.
    ...[parts.watches, parts.invalidTexts, { stop: () => context.state.close() }, parts.scrubber, parts.damage],
    // `invalidTexts` and `oldEntries` demand snapshots in the event in which the snapshotter then saves them.
    ...[parts.oldEntries, parts.snapshotter, parts.spilled, parts.formerUrls, context.instance],
  ];
  return [...usersOfRaft, ...raft, ...data];
}

function connectPeers(parts: Omit<MemberParts, 'peerRequestHandler'>): PeerRequestHandler {
  const { context, policy, releases, leases, changes, access, autopilot, peers, copyCheck } = parts;
  const { replica, state, disk, space, clock, logger, memberId, clusterId, raftStorage } = context;
  const handler = new PeerRequestHandler({
    ...{ replica, state, disk, space, clock, logger, memberId, clusterId, raftStorage },
    ...{ policy, releases, leases, changes, access, autopilot },
    snapshots: context.storage.snapshots,
    storageVersion: () => parts.versions.storageVersion,
    history: peers.history,
    instance: parts.instanceHandler,
    speed: () => parts.speed.describe(),
    leaseTimes: (request) => parts.handover.handle(request),
    load: (request) => parts.load.cluster.handle(request),
    copyGate: copyCheck,
    deliver: (message) => copyCheck.admits(message) && parts.lostLogGuard.receive(message),
    onDivergence: (divergence, index) => parts.divergences.entryDiverged(divergence, index),
    onRemoved: () => peers.stopAfterRemoval(0),
  });
  context.replica.network = copyCheck.guard(context.connect(handler));
  return handler;
}
