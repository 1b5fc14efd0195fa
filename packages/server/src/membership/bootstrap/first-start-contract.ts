import type { Clock, Logger } from '@quorate/base';
import type { PeerClient } from '@quorate/rafthttp';
import type { Bootstrap, MemberInfo, Sha1 } from '@quorate/state-machine';
import type { Instance } from '@quorate/storage';
import type { HostResolver } from '../../config/url-match.ts';

/** The dependencies of a member's first start. */
export interface FirstStartDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly sha1: Sha1;
  readonly peerClient: Pick<PeerClient, 'members' | 'version' | 'isDowngradeEnabled'>;
  readonly resolver: HostResolver;
}

/** The identity that a member gets at its first start. */
export interface FirstStart {
  readonly memberId: bigint;
  readonly clusterId: bigint;
  /**
   * The first log entries of a new cluster; undefined for a member that joins, because it receives its log from the
   * leader.
   */
  readonly bootstrap: Bootstrap | undefined;
  /** The other members of the cluster. The transport must know them before the log lists them. */
  readonly firstPeers: readonly MemberInfo[];
  /** The instance of the cluster, if the caller has chosen one. */
  readonly instance?: Instance | undefined;
}

/** Returns the first start of a member that an existing cluster lists among `members`. */
export function joiningStart(
  memberId: bigint,
  members: readonly MemberInfo[],
  { clusterId, instance }: Pick<FirstStart, 'clusterId' | 'instance'>,
): FirstStart {
  const firstPeers = members.filter(({ id }) => id !== memberId);
  return { memberId, clusterId, instance, bootstrap: undefined, firstPeers };
}
