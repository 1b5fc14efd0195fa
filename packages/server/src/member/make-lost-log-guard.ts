import { type ListedMember, LostLogGuard } from '@quorate/replica/core';
import { hasServed, type MemberInfo } from '@quorate/state-machine';
import { otherPeerUrls } from '../membership/bootstrap/join-cluster.ts';
import { oldClusterError, replaceAdvice, staleLogError } from '../membership/bootstrap/recovery-advice.ts';
import type { MemberReplica } from '../replica/member-replica.ts';
import type { PartContext } from './part-context.ts';

const listed = (member: MemberInfo): ListedMember => ({ ...member, hasServed: hasServed(member) });

/** Creates a guard that uses etcd's member lists, and so works beside Go members. */
export function makeLostLogGuard(
  { deps, config, storage, instance, notify }: PartContext,
  replica: MemberReplica,
): LostLogGuard {
  const { clock, logger, peerClient, onFatal } = deps;
  const { memberId, clusterId, cluster, raftStorage, logStatus, logStatusFile } = storage;
  const alone = 'If a majority is lost for good, start the member with the newest data with --force-new-cluster.';
  /**
   * Only a member without an id may be looking at its own past. With the autopilot a restored member waits instead of
   * failing.
   */
  const ignores = (text: string | undefined) => {
    const { id, origin } = instance.current;
    return (
      instance.differsFrom(text) && (id !== undefined || (origin === 'restored' && config.autopilot !== undefined))
    );
  };
  return new LostLogGuard(
    {
      clock,
      logger,
      onFatal,
      memberId,
      raftStorage,
      logStatus,
      logStatusFile,
      replica,
      members: () => cluster.members.map(listed),
      firstPeers: storage.firstPeers.map(listed),
      fetchMembers: async (url, timeoutMs) => {
        const response = await peerClient.members(url, timeoutMs);
        return response.clusterId === clusterId && !ignores(response.instance)
          ? response.members.map(listed)
          : undefined;
      },
      onComplete: () => notify((part) => part.logCompleted?.(replica)),
    },
    {
      electionMs: config.electionMs,
      dataDir: config.dataDir,
      peerUrls: otherPeerUrls(config),
      advice: `${replaceAdvice(config, memberId)} ${alone}`,
      conflictAdvice:
        'Stop all members, and copy their directories. Choose the member whose keys you want to keep. Keys that only the others have will be lost. Start that member once with --force-new-cluster, and add the others again.',
      staleLogError: (finding) => staleLogError(finding, config, memberId, logStatusFile.path),
      oldClusterError: () => oldClusterError(config),
    },
  );
}
