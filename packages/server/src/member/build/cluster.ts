import { compareSamples, recordsOfStore } from '@quorate/recovery';
import { readBarrier } from '@quorate/replica/core';
import { makeMemberId } from '@quorate/state-machine';
import { historyOfMember } from '@quorate/storage';
import { fixedPeerUrls } from '../../config/any-port.ts';
import { CopyCheck } from '../../membership/address/copy-check.ts';
import { FormerUrlsFile } from '../../membership/address/former-urls-file.ts';
import { otherListedUrls } from '../../membership/address/other-listed-urls.ts';
import { hasLeaderEntries } from '../../membership/bootstrap/open-instance.ts';
import { ClusterPeers } from '../../membership/cluster-peers.ts';
import { enableInitialAuth } from '../../membership/initial-auth.ts';
import { compareMembers } from '../../membership/instance/compare-members.ts';
import { hasPendingRequests } from '../../membership/instance/entry-samples.ts';
import { FormerMembers } from '../../membership/instance/former-members.ts';
import { InstanceHandler } from '../../membership/instance/instance-handler.ts';
import { InstanceMonitor } from '../../membership/instance/instance-monitor.ts';
import type { OwnView } from '../../membership/instance/judge-replacement.ts';
import { OtherHistories } from '../../membership/instance/other-histories.ts';
import { SuccessorCheck } from '../../membership/instance/successor-check.ts';
import { MembershipChanges } from '../../membership/membership-changes.ts';
import { ownSettings } from '../../membership/settings/own-settings.ts';
import { SettingsMonitor } from '../../membership/settings/settings-monitor.ts';
import { ClusterVersions } from '../../membership/versions/cluster-versions.ts';
import { DivergenceReports } from '../../membership/versions/divergence-reports.ts';
import { InvalidTextEntries } from '../../membership/versions/invalid-text-entries.ts';
import { MemberReleases } from '../../membership/versions/member-releases.ts';
import { versionPollTimeoutMs } from '../../membership/versions/member-versions.ts';
import { OldEntries } from '../../membership/versions/old-entries.ts';
import type { PublisherDeps } from '../../membership/versions/publisher.ts';
import { makeLostLogGuard } from './lost-log-guard.ts';
import type { PartContext } from './part-context.ts';
import type { ReplicationParts } from './replication.ts';

export type ClusterParts = Readonly<ReturnType<typeof buildCluster>>;

/**
 * Builds the parts that know the other members: their addresses, their releases, their settings and their histories.
 */
export function buildCluster(context: PartContext, { snapshotter, policy }: ReplicationParts) {
  const { config, storage, instance, replica, memberId, cluster, firstPeers, clock, logger, peerClient } = context;
  const { metrics, appliedIndex, sha1, backend, proposals, reads, clusterId, auth } = context;
  const activeSince = (id: bigint) => replica.network.activeSince(id);
  const releases = new MemberReleases(
    { clock, logger, peerClient, memberId, cluster, activeSince },
    versionPollTimeoutMs(config),
  );
  const settings = new SettingsMonitor(
    {
      ...{ clock, logger, metrics, peerClient, memberId, cluster },
      activeSince,
      settings: ownSettings(context, config),
    },
    config,
  );
  const peers = new ClusterPeers(context);
  const matchOf = (id: bigint) => replica.matchOf(id);
  const changes = new MembershipChanges(
    {
      ...{ replica, appliedIndex, clock, logger, metrics, peerClient, sha1, memberId, cluster },
      network: { activeSince },
      matchOf,
    },
    config,
  );

  const history = historyOf(context);
  const firstUrls = firstPeers.flatMap(({ id, peerUrls }) => (id === memberId ? [] : peerUrls));
  /** Asks the members at these peer URLs, and by default the other listed members, whose data is newer. */
  const compare = (urls: readonly string[] = cluster.members.length > 0 ? otherListedUrls(history) : firstUrls) =>
    compareMembers(history, urls, config.electionMs);
  const lostLogGuard = makeLostLogGuard(context, async () => (await compare()).evidence);

  const versions = new ClusterVersions(
    {
      ...{ backend, proposals, reads, appliedIndex, clock, logger, peerClient, memberId, clusterId, cluster },
      snapshotter,
      isLeader: () => replica.isLeader,
      firstCandidate: () => instance.firstCandidate(),
      mayPublish: () => lostLogGuard.isComplete,
      prepare: initialAuthOf(context),
    },
    config,
  );
  const divergences = new DivergenceReports({ logger, metrics, cluster, releases, caughtUp: versions.published });
  for (const [index, divergence] of storage.doubtfulEntries ?? []) divergences.entryDiverged(divergence, index);
  return {
    ...{ releases, settings, peers, changes, compare, lostLogGuard, versions, divergences },
    ...buildIdentity(context, history, versions),
    oldEntries: new OldEntries({ auth, cluster, snapshotter, canSave: (index) => policy.canSave(index) }),
    invalidTexts: new InvalidTextEntries({ auth, snapshotter }),
  };
}

/** Returns the member as the comparisons of histories see it. */
function historyOf(context: PartContext) {
  const { state, replica, raftStorage, appliedIndex, memberId, clusterId, cluster, instance, firstPeers } = context;
  const { clock, random, logger, metrics, peerClient, onFatal } = context;
  return {
    ...{ clock, random, logger, metrics, peerClient, onFatal },
    ...{ memberId, clusterId, cluster, instance, firstPeers, raftStorage },
    // After a start the database is ahead of the entries that raft has replayed.
    appliedIndex: () => Math.max(appliedIndex(), state.backend.consistentIndex),
    replayedIndex: appliedIndex,
    raft: replica,
    revision: () => state.store.currentRevision,
    descent: () => state.store.descent,
    lastEntry: () => ({ index: raftStorage.lastIndex(), term: raftStorage.term(raftStorage.lastIndex()) }),
    catchUp: async () => (await readBarrier(replica)) === undefined,
  };
}

/** Builds the parts that exchange the instance id with other members, and that find a copy of this member. */
function buildIdentity(context: PartContext, member: ReturnType<typeof historyOf>, versions: ClusterVersions) {
  const { config, instance, replica, raftStorage } = context;
  const successors = buildSuccessorCheck(context, member);
  const formerMembers = new FormerMembers(member, config);
  const instanceMonitor = new InstanceMonitor(
    {
      ...member,
      successors,
      others: new OtherHistories(member),
      propose: (candidate) => versions.proposeCandidate(candidate),
      isConnected: (id) => replica.network.activeSince(id) !== undefined,
      hasFollowed: () => hasLeaderEntries(raftStorage),
    },
    config,
  );
  void versions.published.then(async () => {
    instance.caughtUp(member.replayedIndex());
    await instance.whenSaved();
    instanceMonitor.hurry();
    if (instance.record.restoredRevision === undefined) return;
    // The log reports its own failure.
    await replica.whenLogDurable().then(
      () => instance.logHasGrown(),
      () => {},
    );
  });
  const advertisedUrls = fixedPeerUrls(config);
  const formerUrls = new FormerUrlsFile(context, { directory: context.directory.layout.member, advertisedUrls });
  const copyCheck = new CopyCheck(
    { ...member, formerUrls },
    {
      electionMs: config.electionMs,
      advertisedUrls,
      listenUrls: config.listenPeerUrls.map(({ href }) => href),
      clientUrls: config.advertiseClientUrls.map(({ href }) => href),
    },
  );
  void versions.published.then(() => copyCheck.served());
  const instanceHandler = new InstanceHandler(
    { ...member, monitor: instanceMonitor, successors, formerMembers, copyCheck },
    config,
  );
  return { instanceMonitor, successors, formerMembers, formerUrls, copyCheck, instanceHandler };
}

function buildSuccessorCheck(context: PartContext, member: ReturnType<typeof historyOf>): SuccessorCheck {
  const { config, storage, serving, replica, memberId, clusterId, cluster, instance } = context;
  const halt = () => {
    serving.end();
    replica.stop();
  };
  const view = (): OwnView => ({
    ...{ memberId, cluster, name: config.name, peerUrls: fixedPeerUrls(config), instance: instance.current },
    history: historyOfMember({
      clusterId,
      instance: instance.current,
      descent: member.descent(),
      revision: member.revision(),
    }),
    compareSamples: (samples) => compareSamples(recordsOfStore(context.state.store), samples),
    hasPendingRequests: hasPendingRequests(member),
  });
  const { electionMs, dataDir } = config;
  return new SuccessorCheck(
    { ...member, view, halt },
    { electionMs, dataDir, isFirstStart: storage.bootstrap !== undefined },
  );
}

/** Returns the step that enables authentication in a new cluster, if the member is configured for that. */
function initialAuthOf(context: PartContext): PublisherDeps['prepare'] {
  const { config, instance, replica, store, initialRootPassword: rootPassword } = context;
  if (rootPassword === undefined) return undefined;
  const ownUrls = config.initialCluster.get(config.name) ?? [];
  const { logger, auth, cluster, proposals, passwords, memberId } = context;
  const deps = {
    ...{ logger, auth, cluster, proposals, passwords, memberId, rootPassword },
    catchUp: () => readBarrier(replica),
    isFounder: memberId === makeMemberId(context.sha1, ownUrls, config.initialClusterToken),
    isRestored: () => ['restored', 'forced'].includes(instance.current.origin),
    hasKeys: () => store().currentRevision > 1,
  };
  return (form) => enableInitialAuth(deps, form);
}
