import { delay } from '@quorate/base';
import type { AutopilotOptions } from '../contract.ts';
import { type LimitsDeps, missingCapacity } from '../space/voter-limits.ts';
import type { ChangeRequestsDeps } from './change-requests.ts';
import { missingCredentials } from './credentials.ts';

export interface PromotionDeps extends ChangeRequestsDeps, LimitsDeps {
  /** Tells whether the last comparison has found this member's data on a majority. */
  readonly isVerified: () => boolean;
  readonly isStopped: () => boolean;
  /** Only an operator can promote this learner for now. */
  readonly onRefused: () => void;
}

/** A learner must keep up for this number of election timeouts. */
const steadyElections = 3;

/**
 * Asks for the promotion of this member once it has kept up for a while. Resolves when it is a voter, or has stopped.
 */
export async function awaitPromotion(deps: PromotionDeps, options: AutopilotOptions): Promise<void> {
  const { clock, member } = deps;
  const { electionMs } = options;
  let steadySinceMs = clock.nowMs();
  while (member.cluster.member(member.memberId)?.isLearner === true && !deps.isStopped()) {
    const startMs = clock.nowMs();
    if (!(await member.catchUp()) || clock.nowMs() - startMs > electionMs) steadySinceMs = clock.nowMs();
    else if (deps.isVerified() && clock.nowMs() - steadySinceMs >= steadyElections * electionMs) {
      if (await isRefused(deps, options)) {
        deps.onRefused();
        await delay(clock, 5 * electionMs);
      }
    }
    await delay(clock, electionMs / 5);
  }
}

/** Requests the promotion if this member can hold the data. It logs the reason of a lasting refusal. */
async function isRefused(deps: PromotionDeps, options: AutopilotOptions): Promise<boolean> {
  const { member, log } = deps;
  const voters = member.voterLimits();
  if (voters === undefined) return false;
  const lack = missingCapacity(deps, voters);
  if (lack !== undefined) {
    log.warn('leaves this member a learner, because it cannot hold the data of the cluster', { reason: lack });
    return true;
  }
  const reason = await request(deps, options);
  if (reason !== undefined)
    log.warn('leaves this member a learner; `quorate ctl member promote` promotes it', { reason });
  return reason !== undefined;
}

/** @returns the reason of a lasting refusal */
async function request(deps: PromotionDeps, options: AutopilotOptions): Promise<string | undefined> {
  const missing = missingCredentials(deps, options);
  if (missing !== undefined) return missing;
  const { memberId: id, clusterId, cluster, raft } = deps.member;
  for (const url of cluster.member(raft.leader)?.peerUrls ?? []) {
    const response = await deps.client.change(url, { kind: 'promote', clusterId, id }, 10 * options.electionMs);
    if (response === undefined) return 'the leader runs without the autopilot';
    if (response.kind === 'forbidden') return response.reason;
    if (response.kind === 'done') break;
  }
  return undefined;
}
