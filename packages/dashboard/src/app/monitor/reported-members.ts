import type { LoadMember, MemberLoad } from '@quorate/api';
import type { FailedEndpoint, ListedMember, MetricsDetails, Reading } from '@quorate/doctor';

// The page of a member cannot call the other members. Their state comes with the report of the load.

/** Tells whether the report has the requests of a member. */
export const counts = (member: LoadMember): boolean => member.state === 'reporting' && member.load.isCounting;

export const listedMemberOf = ({ id, name, isLearner, peerUrls, clientUrls }: LoadMember): ListedMember => ({
  id: BigInt(`0x${id}`),
  name,
  isLearner,
  peerUrls: [...peerUrls],
  clientUrls: [...clientUrls],
});

/** @param own the metrics of the member that has sent the report */
export function reportedReading(member: LoadMember, load: MemberLoad, own: MetricsDetails | undefined): Reading {
  const missing = { problem: 'the page has no connection to this member' };
  // The doctor assumes the same of members that it does not reach: a learner that serves clients has no autopilot.
  const autopilot = member.isLearner && member.clientUrls.length > 0 ? undefined : own?.autopilot;
  return {
    id: BigInt(`0x${member.id}`),
    version: '',
    hasLeader: load.leader !== '',
    isLeader: load.leader === member.id,
    isLearner: member.isLearner,
    committedIndex: load.committedIndex,
    appliedIndex: load.appliedIndex,
    revision: load.revision,
    bytes: load.databaseBytes,
    bytesInUse: load.databaseBytesInUse,
    quotaBytes: load.quotaBytes || -1,
    status: missing,
    metrics:
      own === undefined
        ? missing
        : {
            isQuorate: true,
            release: load.release,
            autopilot,
            keys: load.keys,
            isUnhealthy: load.isUnhealthy === true,
            certificates: load.certificates,
            compactRevision: undefined,
            otherInstances: [],
            connected: [],
            roundTrips: new Map(),
            walFsync: new Map(),
            backendCommit: new Map(),
            slowMembers: [],
          },
  };
}

/** Tells the doctor why the page has no state of a member, unless one of its own endpoints has failed there. */
export function missingEndpoints({ id, clientUrls }: ListedMember, reported: readonly LoadMember[]): FailedEndpoint[] {
  const member = reported.find((one) => one.id === id.toString(16));
  const isUnreachable = member?.state === 'unreachable';
  const problem = isUnreachable ? `no status through its peer URL: ${member.problem}` : 'no status';
  return clientUrls.map((endpoint) => ({ endpoint, problem, isGiven: isUnreachable, hangs: false }));
}
