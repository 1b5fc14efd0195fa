import { hasCode } from '@quorate/base';
import type { ClusterCheck } from './cluster-check.ts';
import type { ClusterHead, ClusterReads, MemberStatus } from './cluster-reads.ts';
import type { Scope } from './scope.ts';
import { isTimelineEnd } from './timeline-end.ts';

/**
 * Holds what the tasks of one watch share. They end together, so that no snapshot of a replaced cluster enters the
 * timeline.
 */
export interface Session {
  readonly scope: Scope;
  readonly reads: ClusterReads;
  /** These two end the session if they find another history or a corrupt member. */
  readonly checkHead: () => Promise<ClusterHead>;
  readonly checkStatus: () => Promise<MemberStatus>;
}

export function sessionOf(scope: Scope, reads: ClusterReads, check: ClusterCheck): Session {
  const endIfFinal = (error: unknown): never => {
    if (isTimelineEnd(error) || hasCode(error, 'backup/corrupt')) scope.end(error);
    throw error;
  };
  return {
    scope,
    reads,
    checkHead: () => check.checkHead().catch(endIfFinal),
    checkStatus: () => check.checkStatus().catch(endIfFinal),
  };
}

/** This many reads without a new member end the search for members. */
const memberReads = 8;

/**
 * Returns the revision that each member behind the connection has applied at least, and these members. There are
 * several behind a proxy, and a snapshot or a hash does not name its own.
 */
export async function readMembers({
  checkHead,
}: Session): Promise<{ readonly revision: number; readonly members: Set<string> }> {
  const { revision, member } = await checkHead();
  const members = new Set([member]);
  for (let reads = 0; reads < memberReads; reads++) {
    const { member } = await checkHead();
    if (!members.has(member)) reads = 0;
    members.add(member);
  }
  return { revision, members };
}
