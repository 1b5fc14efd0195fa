import { mkdtempSync, renameSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { removeScratchDir, scratchDir } from '@quorate/harness';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { buildTestPrograms, TestPrograms } from '../upstream/test-programs.ts';
import { gofailScenarios, quickScenarios, scenarios } from './scenarios.ts';
import { hasStumbledOverReleases, readVerdict, type Verdict } from './verdict.ts';

// Runs etcd's robustness tests with the server under test. The scenarios run one at a time, because they demand a
// minimal request rate. A failed scenario never runs again: its history is random, so a second one proves nothing about
// the first.

/** A scenario runs at most this often while its fault does not take effect. */
const setupsMax = 3;
const drawsMax = 100;
const launcher = [process.execPath, fileURLToPath(new URL('without-failpoints.ts', import.meta.url))];

/** Runs a scenario once. The files of a failure remain, because no seed repeats it. */
async function runScenario(
  programs: TestPrograms,
  scenario: string,
  options: Options,
  report: Report,
): Promise<Verdict> {
  const results = scratchDir('robustness');
  const tested = { server: options.serverUnderTest, tools: options.tools };
  // EXPECT_DEBUG adds the logs of the members to the output.
  const setup = { launcher, env: { RESULTS_DIR: results, EXPECT_DEBUG: 'true' } };
  const test = options.fault === undefined ? scenario : `${scenario}/${options.fault}`;
  let output = '';
  let exit: number | string = 0;
  // The scenario draws its fault, and ends at once if that is not the chosen one.
  const hasOtherFault = () => exit === 0 && !output.includes(`=== RUN   ${test}\n`);
  for (let draws = 0; draws < drawsMax && (hasOtherFault() || hasStumbledOverReleases(output)); draws++) {
    if (hasStumbledOverReleases(output))
      report.repeatSetup(test, "etcd's test cannot compare the logs of two releases");
    const result = await programs.run('robustness', test, tested, setup);
    output = `${result.stdout}${result.stderr}`;
    exit = result.exit;
  }
  let verdict = readVerdict(scenario, output, exit);
  if (verdict.kind === 'failed') {
    const kept = mkdtempSync(join(tmpdir(), 'quorate-robustness-failure-'));
    writeFileSync(join(kept, 'output.log'), output);
    renameSync(results, join(kept, 'results'));
    verdict = { ...verdict, reason: `${verdict.reason}\nthe logs, the history and the data are in ${kept}` };
  }
  removeScratchDir(results);
  return verdict;
}

async function checkScenario(
  programs: TestPrograms,
  scenario: string,
  options: Options,
  report: Report,
): Promise<Verdict> {
  const title = `robustness: ${scenario}`;
  let verdict = await runScenario(programs, scenario, options, report);
  for (let setups = 1; verdict.kind === 'no-fault' && setups < setupsMax; setups++) {
    report.repeatSetup(title, verdict.reason);
    verdict = await runScenario(programs, scenario, options, report);
  }
  const isSlowWithEtcd = async () =>
    (await runScenario(programs, scenario, { ...options, serverUnderTest: options.reference }, report)).kind === 'slow';
  if (verdict.kind === 'validated') report.pass(`${title}: ${verdict.fault}`);
  else if (verdict.kind === 'slow' && (await isSlowWithEtcd()))
    report.skip(title, `${options.reference} is too slow here too`);
  else report.fail(title, verdict.reason);
  return verdict;
}

function reportHistories(verdicts: readonly Verdict[], report: Report): void {
  const histories = verdicts.filter((verdict) => verdict.kind === 'validated');
  const requests = histories.reduce((sum, history) => sum + history.requests, 0);
  report.note(`robustness: ${histories.length} histories validated, with ${requests} successful requests`);
  for (const fault of new Set(histories.map((history) => history.fault).sort())) {
    report.note(`  ${fault}: ${histories.filter((history) => history.fault === fault).length}`);
  }
}

export async function runRobustnessSuite(options: Options, report: Report): Promise<void> {
  const matches = (scenario: string) => scenario.toLowerCase().includes(options.filter.toLowerCase());
  for (const scenario of options.quick ? [] : gofailScenarios.filter(matches)) {
    report.skip(`robustness: ${scenario}`, "needs a failpoint inside etcd's code");
  }
  const chosen = (options.quick ? quickScenarios : scenarios).filter(matches);
  const problem =
    chosen.length === 0 ? 'no scenario that can run matches the filter' : await buildTestPrograms(['robustness']);
  if (problem !== undefined) {
    report.fail('robustness', problem);
    return;
  }
  const programs = new TestPrograms();
  const verdicts: Verdict[] = [];
  const endMs = Date.now() + options.minutes * 60_000;
  do {
    for (const scenario of chosen) verdicts.push(await checkScenario(programs, scenario, options, report));
  } while (Date.now() < endMs || (options.fault !== undefined && verdicts.length < options.rounds));
  reportHistories(verdicts, report);
}
