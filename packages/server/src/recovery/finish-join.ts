import { type Clock, type Disk, delay } from '@quorate/base';
import { type Join, RecoveryFile } from '@quorate/recovery';
import { readBarrier } from '@quorate/replica/core';
import { ConfChangeKind, encodePromotion } from '@quorate/state-machine';
import type { MemberConfig } from '../config/config.ts';
import type { ServingState } from '../contracts/serving-state.ts';
import type { MemberStorage } from '../membership/bootstrap/member-storage.ts';
import type { MembershipChanges } from '../membership/membership-changes.ts';
import type { MemberReplica } from '../replica/member-replica.ts';

interface JoinDeps extends Pick<MemberStorage, 'memberId' | 'cluster' | 'directory'> {
  readonly clock: Clock;
  readonly disk: Disk;
  readonly config: MemberConfig;
  readonly serving: ServingState;
  readonly replica: MemberReplica;
}

/**
 * Ends the join that `quorate recover` has begun. The learner proposes its promotion itself, because the operator has
 * asked for a voter, and a request to an etcd leader would need the operator's password.
 */
export async function finishJoin(deps: JoinDeps, changes: MembershipChanges, { seat }: Join): Promise<void> {
  const { config, serving, replica, memberId, cluster, directory } = deps;
  const promotion = { type: ConfChangeKind.addNode, nodeId: memberId, context: encodePromotion(memberId) };
  const isWaiting = () => seat?.promotes === true && cluster.member(memberId)?.isLearner === true;
  while (isWaiting() && serving.kind === 'starting') {
    // After the read, this member has all that was committed before it.
    const hasCaughtUp = (await readBarrier(replica)) === undefined;
    if (hasCaughtUp && isWaiting()) await changes.proposeOnce(promotion, undefined, config.electionMs);
    if (isWaiting()) await delay(deps.clock, config.heartbeatMs);
  }
  if (serving.kind === 'starting') await new RecoveryFile(deps.disk, directory.layout).remove();
}
