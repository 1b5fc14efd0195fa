import { CodedError } from '@quorate/base';
import { recoverAdvice, staleLogError, withAdvice } from '@quorate/recovery';
import { type ListedMember, LostLogGuard } from '@quorate/replica/core';
import { hasServed, type MemberInfo } from '@quorate/state-machine';
import { otherPeerUrls } from '../../membership/bootstrap/join-cluster.ts';
import type { PartContext } from './part-context.ts';

const listed = (member: MemberInfo): ListedMember => ({ ...member, hasServed: hasServed(member) });

/** Creates a guard that uses etcd's member lists, and so works beside Go members. */
export function makeLostLogGuard(context: PartContext, describeMembers: () => Promise<string>): LostLogGuard {
  const { peerClient, config, storage, instance, notify, replica, clusterId, cluster, clock, logger } = context;
  const { onFatal, memberId, raftStorage } = context;
  const { logStatus, logStatusFile } = storage;
  const isRestored = storage.found === 'restored' && logStatus.kind === 'complete' && cluster.members.length > 1;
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
      ...{ replica, clock, logger, onFatal, memberId, raftStorage },
      logStatus: isRestored ? { kind: 'restored' } : logStatus,
      logStatusFile,
      members: () => cluster.members.map(listed),
      firstPeers: storage.firstPeers.map(listed),
      fetchMembers: async (url, timeoutMs) => {
        const response = await peerClient.members(url, timeoutMs);
        return response.clusterId === clusterId && !ignores(response.instance)
          ? response.members.map(listed)
          : undefined;
      },
      describeMembers,
      onComplete: () => notify((part) => part.logCompleted?.(replica)),
    },
    {
      electionMs: config.electionMs,
      dataDir: config.dataDir,
      peerUrls: otherPeerUrls(config),
      advice: `Start the other members. ${recoverAdvice.lostMajority}.`,
      conflictAdvice: recoverAdvice.choose,
      staleLogError: (finding) => withAdvice(staleLogError(finding)) as Error,
      oldClusterError: () =>
        new CodedError(
          'member/old-cluster',
          `${config.dataDir} was restored from a backup, but other members still run with the data from before. ${recoverAdvice.choose}`,
        ),
    },
  );
}
