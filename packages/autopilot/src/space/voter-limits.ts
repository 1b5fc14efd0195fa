import { humanBytes } from '@quorate/base';
import type { PilotedMember, VoterLimits } from '../contract.ts';
import type { Usage } from './decide-compaction.ts';

export interface LimitsDeps {
  readonly member: PilotedMember;
  readonly quota: { readonly bytes: number };
  readonly index: Usage;
}

/** A learner with a smaller limit than the voters is promoted only while the data fills less than this share of it. */
const fittingShare = 0.8;

const unlimited: VoterLimits = { quotaBytes: Number.POSITIVE_INFINITY, indexBytes: Number.POSITIVE_INFINITY };

/**
 * Returns the limits for which this member compacts early. A compaction deletes the history of all members, so neither
 * a learner nor a voter with a smaller limit than the others decides on it.
 */
export function compactionLimits({ member, quota, index }: LimitsDeps): VoterLimits {
  const voters = member.voterLimits();
  if (voters === undefined || member.cluster.member(member.memberId)?.isLearner !== false) return unlimited;
  return {
    quotaBytes: Math.max(quota.bytes, voters.quotaBytes),
    indexBytes: Math.max(index.limitBytes, voters.indexBytes),
  };
}

/**
 * Returns why this learner cannot hold the data of the cluster, or undefined if it can. A learner with the limits of
 * the voters always can, so that a full cluster can still replace a member.
 */
export function missingCapacity({ member, quota, index }: LimitsDeps, voters: VoterLimits): string | undefined {
  const inUseBytes = member.store().backend.sizeInUse();
  if (quota.bytes < voters.quotaBytes && inUseBytes >= fittingShare * quota.bytes)
    return `the data takes ${humanBytes(inUseBytes)}, and the quota of this member is only ${humanBytes(quota.bytes)}; restart it with the --quota-backend-bytes of the voters`;
  if (index.limitBytes < voters.indexBytes && index.inUseBytes >= fittingShare * index.limitBytes)
    return `the key index takes ${humanBytes(index.inUseBytes)}, and this member has only ${humanBytes(index.limitBytes)} of memory for it; restart it with the memory limit of the voters`;
  return undefined;
}
