import type { ClusterMember } from '../support/cluster-member.ts';

const MESSAGE = 'applied an entry that another member applies differently';
const LOG_TIMEOUT_MS = 3000;

/** A log line with which the server under test reports that members may differ. */
interface DifferenceReport {
  readonly level: string;
  readonly difference: string;
  readonly index: number;
  readonly members?: unknown;
}

export function loggedReports(member: ClusterMember): DifferenceReport[] {
  // The last line can be incomplete.
  const lines = (member.server?.child.log ?? '').split('\n').slice(0, -1);
  return lines.filter((line) => line.includes(MESSAGE)).map((line) => JSON.parse(line) as DifferenceReport);
}

/** Returns the ids of the differences that a member has reported after an index, and the defects of these reports. */
export async function reportsAfter(
  member: ClusterMember,
  index: number,
  others: readonly ClusterMember[],
): Promise<{ readonly ids: string[]; readonly problems: string[] }> {
  const recent = (): DifferenceReport[] => loggedReports(member).filter((report) => report.index > index);
  if (!(await member.server?.child.waitForOutput(() => recent().length > 0, LOG_TIMEOUT_MS))) {
    return { ids: [], problems: [`${member.name} has not logged "${MESSAGE}" with an index after ${index}`] };
  }
  const [all, reports] = [loggedReports(member), recent()];
  const problems: string[] = [];
  const named = JSON.stringify(reports.map(({ members }) => members));
  if (!others.some(({ name }) => named.includes(name))) problems.push(`the report names no running member: ${named}`);
  for (const report of reports) {
    const { level, difference } = report;
    const missing = ['difference', 'keys', 'members'].filter((field) => !(field in report));
    if (missing.length > 0) problems.push(`the report ${difference} lacks the fields ${missing.join(', ')}`);
    if (level !== 'error') problems.push(`the report ${difference} has the level ${level}`);
    const logged = all.filter((other) => other.difference === difference).length;
    const counted = (await member.metric(`quorate_divergent_entries_total{difference="${difference}"}`)) ?? 0;
    if (counted < logged)
      problems.push(`the log has ${logged} reports of ${difference}, but the counter is ${counted}`);
  }
  return { ids: reports.map(({ difference }) => difference), problems };
}
