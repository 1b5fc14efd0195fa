import { scratchDir, serverProgram } from '@quorate/harness';
import { compareResponses } from '../gateway/compare-responses.ts';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { collectEarlyResponses } from './early-responses.ts';
import { explainedIn } from './explained.ts';
import { differences } from './log-summary.ts';
import { type Phase, runPhases } from './phases.ts';

/** Compares how members start and stop: their responses without a leader, and their log lines. */
export async function runStartSuite(options: Options, report: Report): Promise<void> {
  const directory = scratchDir('start');
  await compareResponses('start: before there is a leader', options, report, collectEarlyResponses);
  await compareLogs(options, report, directory);
}

/** Compares the level and message of log lines and the names of their fields, but no values. */
async function compareLogs(options: Options, report: Report, directory: string): Promise<void> {
  const part = 'start: log of a member that';
  if (!part.includes(options.filter)) return;
  if (report.lacks(part, serverProgram('etcd37'))) return;
  await report.guard(part, async () => {
    const [reference, underTest] = await Promise.all([
      runPhases('etcd37', `${directory}/reference`),
      runPhases(options.serverUnderTest, `${directory}/under-test`),
    ]);
    for (const phase of Object.keys(reference) as Phase[]) {
      const name = `${part} ${phase}`;
      const lines = reference[phase].size;
      const found = differences(reference[phase], underTest[phase], explainedIn(phase));
      if (lines < 20) report.fail(name, `the reference logged only ${lines} kinds of lines`);
      else report.verdict(name, found);
    }
  });
}
