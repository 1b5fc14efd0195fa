import { connectionProblem, ifPermitted } from '../../gateway/errors.ts';
import type { Gateway } from '../../gateway/gateway.ts';
import type { Alarm, Member, StatusResponse } from '../../gateway/messages.ts';
import { formatId } from '../shell/format.ts';
import { connectedMembers, fetchMetrics } from './metrics.ts';
import { type Condition, type Quorum, quorumOf } from './quorum.ts';

export interface MemberState {
  readonly member: Member;
  readonly role: 'Leader' | 'Follower' | 'Learner' | 'Unknown';
  readonly condition: Condition;
  /** What the member has said about itself; undefined if no endpoint of this page leads to it. */
  readonly status: StatusResponse | undefined;
  /** The endpoint that leads to the member. */
  readonly endpoint: number | undefined;
  /**
   * The number of log entries that the leader has and this member has not applied; undefined if one of them is unknown.
   */
  readonly lag: number | undefined;
}

export interface ClusterState {
  readonly members: readonly MemberState[];
  readonly alarms: readonly Alarm[];
  readonly revision: number;
  /** The reasons why endpoints have sent no status. */
  readonly endpointProblems: readonly string[];
  readonly quorum: Quorum;
  readonly leader: MemberState | undefined;
}

interface Answer {
  readonly status: StatusResponse;
  readonly endpoint: number;
}

/** Asks each endpoint for its status. The page of a member has one endpoint, which answers each time. */
async function readStatuses(gateway: Gateway, count: number, signal: AbortSignal) {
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
  const problems = results.flatMap((result) =>
    result.status === 'rejected' ? (connectionProblem(result.reason) ?? []) : [],
  );
  return { answers, endpointProblems: [...new Set(problems)] };
}

export async function readCluster(gateway: Gateway, signal: AbortSignal): Promise<ClusterState> {
  const { members = [] } = await gateway.call('cluster/member/list', {}, { signal });
  const { answers, endpointProblems } = await readStatuses(gateway, members.length, signal);
  const state = combine(members, answers, await readConnected(members, answers, signal));
  // The cluster reads its alarms with a proposal, which would only time out without a quorum.
  const canPropose = state.leader !== undefined && state.quorum.spare + state.quorum.unknown >= 0;
  const endpoint = observerOf(answers)?.endpoint;
  const response = canPropose
    ? await ifPermitted(gateway.call('maintenance/alarm', { action: 'GET' }, { signal, endpoint }))
    : undefined;
  return { ...state, endpointProblems, alarms: response?.alarms ?? [] };
}

const hasLeader = ({ status }: Answer): boolean => (status.leader ?? '0') !== '0';

/** Returns the member whose view of the cluster counts most: the leader, or one that follows it. */
function observerOf(answers: readonly Answer[]): Answer | undefined {
  return (
    answers.find(({ status }) => status.leader === status.header?.member_id) ?? answers.find(hasLeader) ?? answers[0]
  );
}

/** Reads the connections of one member, unless all members have sent their own status. */
async function readConnected(members: readonly Member[], answers: readonly Answer[], signal: AbortSignal) {
  if (members.every(({ ID }) => answers.some(({ status }) => status.header?.member_id === ID))) return undefined;
  return fetchMetrics(observerOf(answers)?.endpoint, signal).then(connectedMembers, () => undefined);
}

function conditionOf(
  member: Member,
  answer: Answer | undefined,
  connected: ReadonlySet<string> | undefined,
): Condition {
  if (answer !== undefined) return hasLeader(answer) ? 'connected' : 'leaderless';
  if (connected === undefined) return 'unknown';
  return connected.has(formatId(member.ID)) ? 'connected' : 'unreachable';
}

function combine(
  members: readonly Member[],
  answers: readonly Answer[],
  connected: ReadonlySet<string> | undefined,
): Omit<ClusterState, 'alarms' | 'endpointProblems'> {
  const leaderId = observerOf(answers.filter(hasLeader))?.status.leader;
  const answerOf = (id: string | undefined) => answers.find(({ status }) => status.header?.member_id === id);
  const leaderIndex = Number(answerOf(leaderId)?.status.raftIndex ?? Number.NaN);
  const states = members.map((member): MemberState => {
    const answer = answerOf(member.ID);
    const lag = leaderIndex - Number(answer?.status.raftAppliedIndex ?? Number.NaN);
    const role = member.isLearner ? 'Learner' : member.ID === leaderId ? 'Leader' : 'Follower';
    return {
      member,
      role: leaderId === undefined ? 'Unknown' : role,
      condition: conditionOf(member, answer, connected),
      status: answer?.status,
      endpoint: answer?.endpoint,
      lag: Number.isNaN(lag) ? undefined : Math.max(0, lag),
    };
  });
  return {
    members: states.sort((a, b) => (a.member.name ?? '').localeCompare(b.member.name ?? '')),
    quorum: quorumOf(states.filter(({ member }) => !member.isLearner).map(({ condition }) => condition)),
    revision: Math.max(0, ...answers.map(({ status }) => Number(status.header?.revision ?? 0))),
    leader: states.find(({ role, condition }) => role === 'Leader' && condition !== 'unreachable'),
  };
}
