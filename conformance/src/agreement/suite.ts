import { freePorts, type ServerKind, serverProgram } from '@quorate/harness';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { runCases } from './cases.ts';
import { RandomRequests } from './random-requests.ts';
import { Run } from './run.ts';

const QUICK_KINDS: readonly ServerKind[] = ['etcd34', 'etcd36'];
/** An old and a new patch of each version. `.ci/nightly.sh` divides the same list. */
const KINDS: readonly ServerKind[] = [
  'etcd-3.4.3',
  'etcd34',
  'etcd-3.5.5',
  'etcd-3.5.21',
  'etcd35',
  'etcd-3.6.0',
  'etcd-3.6.18',
  'etcd-3.7.0',
  'etcd-3.7.5',
];
const QUICK_REQUESTS_MAX = 500;

/** Checks that no request stops a member of a mixed cluster, or makes the members differ without a report. */
export async function runAgreementSuite(options: Options, report: Report): Promise<void> {
  const { serverUnderTest: underTest, keep, quick, operations } = options;
  const requests = quick ? Math.min(operations, QUICK_REQUESTS_MAX) : operations;
  const spareUrls = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  for (const etcd of options.mixWith ?? (quick ? QUICK_KINDS : KINDS)) {
    const name = `agreement with ${etcd}`;
    if (report.lacks(name, serverProgram(etcd))) continue;
    const run = new Run(report, name, { kinds: { underTest, etcd }, keep, spareUrls });
    await Promise.all([runCases(run, options.filter), new RandomRequests(run, options).sendAll(requests)]);
    report.note(run.summary());
  }
}
