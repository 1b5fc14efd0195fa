import type { etcdserverpb, InstanceStatus } from '@quorate/api';
import { humanBytes } from '@quorate/base';
import {
  etcdText,
  isFragmented,
  lagMin,
  programsSentence,
  quorateText,
  quotaShareMin,
  reportsUnhealthy,
} from '@quorate/doctor';
import { printable } from '@quorate/text-formats';
import { tolerance } from '../../quorum-text.ts';
import type { Answer } from './endpoints.ts';

type Status = Answer<etcdserverpb.StatusResponse>;

export interface Membership {
  readonly members: readonly Pick<etcdserverpb.Member, 'id' | 'name' | 'isLearner'>[];
  /** The members that one of the endpoints is connected to, if its metrics were read. */
  readonly connected?: ReadonlySet<bigint> | undefined;
  /** The connected voters that do not work, as far as that endpoint knows. */
  readonly notWorking?: ReadonlySet<bigint> | undefined;
}

const doctorAdvice = 'run doctor before you stop any member.';

export const leaderOf = (answers: readonly Status[]): Status | undefined =>
  answers.find(({ response }) => response.leader !== 0n && response.leader === response.header?.memberId);

/**
 * Tells a person in a few sentences how many failures the cluster tolerates, who leads, and what needs attention.
 * @param failed the endpoints without a status
 */
export function verdict(answers: readonly Status[], failed: readonly string[] = [], membership?: Membership): string[] {
  const [first] = answers;
  if (first === undefined) return ['No endpoint has answered.'];
  const leader = leaderOf(answers);
  const health = healthOf(answers, membership);
  const problems = [...health.problems, ...answers.flatMap((answer) => problemsOf(answer, leader))];
  for (const endpoint of failed)
    problems.push(`${endpoint} has sent no status: check that its member runs and can be reached.`);
  const isWell = problems.length === 0 && first.response.leader !== 0n;
  return [...health.summary, leadership(first, leader), ...(isWell ? ['Nothing needs attention.'] : problems)];
}

/** Tells which program runs at each endpoint. The column `version` cannot, because Quorate reports one of etcd. */
export function programsLine(answers: readonly Answer<InstanceStatus>[]): string {
  const members = answers.map(({ endpoint, response: { release, version } }) => ({
    name: endpoint,
    program: release === undefined ? etcdText(version) : quorateText(release),
  }));
  return programsSentence(members);
}

function healthOf(
  answers: readonly Status[],
  membership: Membership | undefined,
): { summary: string[]; problems: string[] } {
  if (membership === undefined)
    return { summary: [], problems: ['The member list cannot be read, so the state of other members is unknown.'] };
  const problems: string[] = [];
  const voters: (boolean | undefined)[] = [];
  let notWorking = 0;
  for (const { id, name, isLearner } of membership.members) {
    const status = answers.find(({ response }) => response.header?.memberId === id)?.response;
    const isConnected = status === undefined ? membership.connected?.has(id) : status.leader !== 0n;
    if (!isLearner) voters.push(isConnected);
    const member = printable(name) || id.toString(16);
    const fails = status === undefined ? membership.notWorking?.has(id) === true : reportsUnhealthy(status);
    if (fails && isConnected && !isLearner) notWorking++;
    if (fails && status === undefined)
      problems.push(`Member ${member} is connected, but does not work: ${doctorAdvice}`);
    if (status !== undefined || isConnected) continue;
    problems.push(
      isConnected === undefined
        ? `The state of member ${member} is unknown: --cluster asks all members.`
        : `Member ${member} is not connected: check that it runs and that its peers can reach it.`,
    );
  }
  if (voters.includes(undefined) || answers.every(({ response }) => response.leader === 0n))
    return { summary: [], problems };
  return { summary: [tolerance(voters.filter(Boolean).length, voters.length, notWorking)], problems };
}

function leadership({ response }: Status, leader: Status | undefined): string {
  if (leader !== undefined) return `${leader.endpoint} leads, in term ${leader.response.raftTerm}.`;
  if (response.leader === 0n) return 'The cluster has no leader: it needs a majority of its members.';
  return `Member ${response.leader.toString(16)} leads, which is none of the endpoints. Add --cluster to see all.`;
}

function problemsOf({ endpoint, response }: Status, leader: Status | undefined): string[] {
  const problems: string[] = [];
  const { dbSize, dbSizeInUse, dbSizeQuota, errors } = response;
  const lag = (leader?.response.raftAppliedIndex ?? 0) - response.raftAppliedIndex;
  if (leader !== undefined && response.leader === 0n) problems.push(`${endpoint} has no contact with the leader.`);
  if (reportsUnhealthy(response)) problems.push(`${endpoint} fails its health checks: ${doctorAdvice}`);
  if (lag >= lagMin) problems.push(`${endpoint} is ${lag} entries behind the leader.`);
  if (errors.some((text) => text.includes('NOSPACE'))) {
    problems.push(`${endpoint} accepts no writes (NOSPACE): run free-space.`);
  } else if (dbSizeQuota > 0 && dbSize >= quotaShareMin * dbSizeQuota) {
    const share = Math.floor((100 * dbSize) / dbSizeQuota);
    const sizes = `${humanBytes(dbSize)} of its quota of ${humanBytes(dbSizeQuota)}`;
    problems.push(`${endpoint} has ${sizes} (${share}%): run free-space, or raise --quota-backend-bytes.`);
  }
  if (errors.some((text) => text.includes('CORRUPT'))) {
    problems.push(`${endpoint} has other data than the rest (CORRUPT): replace this member.`);
  }
  if (isFragmented(dbSize, dbSizeInUse)) {
    problems.push(
      `${humanBytes(dbSize - dbSizeInUse)} of the database of ${endpoint} are unused: defrag releases them.`,
    );
  }
  return problems;
}
