import type { Gateway } from '../../gateway/gateway.ts';
import type { Alarm, Member, StatusResponse } from '../../gateway/messages.ts';

export interface MemberState {
  readonly member: Member;
  readonly role: 'Leader' | 'Follower' | 'Learner' | 'Unknown';
  /** What the member has said about itself; undefined if no endpoint of this page leads to it. */
  readonly status: StatusResponse | undefined;
  /** The endpoint that leads to the member. */
  readonly endpoint: number | undefined;
  /** The number of log entries that the leader has and this member has not applied; undefined if one of them is unknown. */
  readonly lag: number | undefined;
}

export interface ClusterState {
  readonly members: readonly MemberState[];
  readonly alarms: readonly Alarm[];
  readonly revision: number;
  /** An endpoint has sent no status. */
  readonly hasFailedEndpoint: boolean;
  readonly leader: MemberState | undefined;
}

interface Answer {
  readonly status: StatusResponse;
  readonly endpoint: number;
}

/** Asks each endpoint for its status. The page of a member has one endpoint, which answers each time. */
async function readStatuses(gateway: Gateway, count: number, signal: AbortSignal): Promise<readonly Answer[]> {
  const endpoints = Array.from({ length: count }, (_, endpoint) => endpoint);
  const results = await Promise.allSettled(
    endpoints.map(async (endpoint) => ({
      endpoint,
      status: await gateway.call('maintenance/status', {}, { signal, endpoint }),
    })),
  );
  const answers = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
  const [first] = results;
  if (answers.length === 0 && first?.status === 'rejected') throw first.reason;
  return answers;
}

export async function readCluster(gateway: Gateway, signal: AbortSignal): Promise<ClusterState> {
  const { members = [] } = await gateway.call('cluster/member/list', {}, { signal });
  const answers = await readStatuses(gateway, members.length, signal);
  const hasLeader = answers.some(({ status }) => (status.leader ?? '0') !== '0');
  // The cluster reads its alarms with a proposal, which would only time out without a leader.
  const { alarms = [] } = hasLeader ? await gateway.call('maintenance/alarm', { action: 'GET' }, { signal }) : {};
  return combine(members, answers, alarms);
}

export function combine(
  members: readonly Member[],
  answers: readonly Answer[],
  alarms: readonly Alarm[],
): ClusterState {
  const leaderId = answers.map(({ status }) => status.leader ?? '0').find((id) => id !== '0');
  const answerOf = (id: string | undefined) => answers.find(({ status }) => status.header?.member_id === id);
  const leaderIndex = Number(answerOf(leaderId)?.status.raftIndex ?? Number.NaN);
  const states = members.map((member): MemberState => {
    const answer = answerOf(member.ID);
    const lag = leaderIndex - Number(answer?.status.raftAppliedIndex ?? Number.NaN);
    const role = member.isLearner ? 'Learner' : member.ID === leaderId ? 'Leader' : 'Follower';
    return {
      member,
      role: leaderId === undefined ? 'Unknown' : role,
      status: answer?.status,
      endpoint: answer?.endpoint,
      lag: Number.isNaN(lag) ? undefined : Math.max(0, lag),
    };
  });
  return {
    members: states.sort((a, b) => (a.member.name ?? '').localeCompare(b.member.name ?? '')),
    alarms,
    hasFailedEndpoint: answers.length < members.length,
    revision: Math.max(0, ...answers.map(({ status }) => Number(status.header?.revision ?? 0))),
    leader: states.find(({ role }) => role === 'Leader'),
  };
}
