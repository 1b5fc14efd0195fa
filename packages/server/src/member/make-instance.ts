import { readBarrier } from '@quorate/replica/core';
import { fixedPeerUrls } from '../config/any-port.ts';
import { CopyCheck } from '../membership/address/copy-check.ts';
import { otherListedUrls } from '../membership/address/other-listed-urls.ts';
import { type Comparison, compareMembers } from '../membership/instance/compare-members.ts';
import { InstanceHandler } from '../membership/instance/instance-handler.ts';
import { InstanceMonitor } from '../membership/instance/instance-monitor.ts';
import { hasLeaderEntries } from '../membership/instance/open-instance.ts';
import { OtherHistories } from '../membership/instance/other-histories.ts';
import type { ClusterVersions } from '../membership/versions/cluster-versions.ts';
import type { MemberReplica } from '../replica/member-replica.ts';
import type { PartContext } from './part-context.ts';

interface InstanceParts {
  readonly replica: MemberReplica;
  readonly versions: ClusterVersions;
  readonly appliedIndex: () => number;
}

/** The parts that tell who this member and the other members are. */
export interface IdentityParts {
  readonly monitor: InstanceMonitor;
  readonly handler: InstanceHandler;
  readonly copyCheck: CopyCheck;
  /** Asks the members at these peer URLs, and by default the other listed members, whose data is newer. */
  readonly compare: (urls?: readonly string[]) => Promise<Comparison>;
}

/** Creates the parts that exchange the instance with other members. */
export function makeInstanceParts(
  { deps, config, storage, state, instance }: PartContext,
  { replica, versions, appliedIndex }: InstanceParts,
): IdentityParts {
  const { memberId, clusterId, cluster, firstPeers, raftStorage } = storage;
  const member = {
    ...deps,
    memberId,
    clusterId,
    cluster,
    instance,
    raftStorage,
    // After a start the database is ahead of the entries that raft has replayed.
    appliedIndex: () => Math.max(appliedIndex(), state.backend.consistentIndex),
    raft: replica,
    revision: () => state.store.currentRevision,
    lastEntry: () => ({ index: raftStorage.lastIndex(), term: raftStorage.term(raftStorage.lastIndex()) }),
    catchUp: async () => (await readBarrier(replica)) === undefined,
  };
  const others = new OtherHistories(deps);
  const propose = versions.proposeCandidate.bind(versions);
  const isConnected = (id: bigint) => replica.network.activeSince(id) !== undefined;
  const hasFollowed = () => hasLeaderEntries(raftStorage);
  const monitor = new InstanceMonitor({ ...member, firstPeers, others, propose, isConnected, hasFollowed }, config);
  void versions.published.then(async () => {
    instance.caughtUp(appliedIndex());
    await instance.whenSaved();
    monitor.hurry();
    if (instance.record.restoredRevision === undefined) return;
    // The log reports its own failure.
    await replica.whenLogDurable().then(
      () => instance.logHasGrown(),
      () => {},
    );
  });
  const { electionMs } = config;
  const clientUrls = config.advertiseClientUrls.map(({ href }) => href);
  const listenUrls = config.listenPeerUrls.map(({ href }) => href);
  const copyCheck = new CopyCheck(member, {
    electionMs,
    advertisedUrls: fixedPeerUrls(config),
    listenUrls,
    clientUrls,
  });
  void versions.published.then(() => copyCheck.served());
  const firstUrls = firstPeers.flatMap(({ id, peerUrls }) => (id === memberId ? [] : peerUrls));
  return {
    monitor,
    handler: new InstanceHandler({ ...member, monitor, copyCheck }, config),
    copyCheck,
    compare: (urls = cluster.members.length > 0 ? otherListedUrls(member) : firstUrls) =>
      compareMembers(member, urls, electionMs),
  };
}
