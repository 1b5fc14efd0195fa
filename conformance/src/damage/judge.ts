import { isDeepStrictEqual } from 'node:util';
import type { Fixture } from './fixtures.ts';
import type { ReportLine, Served } from './machine.ts';

export const isRight = ({ workload, hasAuth }: Fixture, served: Served): boolean =>
  served.hasAuth === hasAuth && isDeepStrictEqual(served.keys, workload.keysAt(Infinity));

/** Tells whether the server has the state of an earlier revision. */
export function isEarlierState({ workload }: Fixture, { keys }: Served): boolean {
  for (let revision = workload.revision; revision > 0; revision--)
    if (isDeepStrictEqual(keys, workload.keysAt(revision))) return true;
  return false;
}

/** Returns the differences from the true state that a report does not cover. */
export function unreportedDifferences(fixture: Fixture, served: Served, report: readonly ReportLine[]): string[] {
  const { versions } = fixture.workload;
  const summary = report.find((line) => line.kind === 'summary');
  const knownUpTo = summary === undefined || summary.end === 'complete' ? Infinity : summary.revision;
  const doubts = new Map(
    report
      .filter((line) => line.kind === 'key')
      .map(({ key = '', keyHex, doubt }) => [
        (keyHex ? Buffer.from(keyHex, 'hex') : Buffer.from(key)).toString('latin1'),
        doubt,
      ]),
  );
  const isLost = (revision: number) =>
    report.some((line) => line.kind === 'revisions' && line.first <= revision && revision <= (line.last ?? Infinity));
  // The report names a record with a damaged key under the damaged name.
  const uncheckedValues = new Set<string | undefined>(
    [...served.keys].filter(([key]) => doubts.get(key) === 'unchecked').map(([, value]) => value),
  );
  const differences = [...new Set([...versions.keys(), ...served.keys.keys()])].flatMap((key) => {
    const [all, value] = [versions.get(key) ?? [], served.keys.get(key)];
    if (value !== undefined && !all.some((one) => one.value === value))
      return ['unchecked', 'unconfirmed'].includes(doubts.get(key) ?? '')
        ? []
        : [`${key} has a value that it never had`];
    // After a lost end, each later version is as right as the one at that revision.
    const known = all.findLastIndex(({ revision }) => revision <= knownUpTo);
    const allowed = [all[known] ?? { revision: 0, value: undefined }, ...all.slice(known + 1)];
    if (doubts.has(key) || allowed.some((one) => one.value === value)) return [];
    if (allowed.some((one) => uncheckedValues.has(one.value))) return [];
    if (value !== undefined) return [`${key} has an old value`];
    return allowed.some(({ revision }) => isLost(revision))
      ? []
      : [`${key} of revision ${all[known]?.revision} is missing`];
  });
  const isAnnounced = summary?.losses.some((loss) => loss.startsWith('Authentication may have been on')) === true;
  if (served.hasAuth !== fixture.hasAuth && !(served.hasAuth && isAnnounced))
    differences.push(`authentication is ${served.hasAuth ? 'on' : 'off'}`);
  return differences;
}
