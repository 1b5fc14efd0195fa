import { availableParallelism } from 'node:os';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { findExclusionReason, quickTests } from './excluded-tests.ts';
import { readOutcome, type TestOutcome } from './outcome.ts';
import { buildTestPrograms, type PackageName, packages, type TestedPrograms, TestPrograms } from './test-programs.ts';

// Runs etcd's end-to-end tests with the server under test instead of etcd. Many tests give a cluster only ten seconds,
// so a test that fails beside others runs again alone, and only that result counts. A test that also fails with the
// real etcd on this machine is skipped.

/** The tests mostly wait for their clusters, so more of them run at once than there are processors. */
const testsPerProcessor = 1.5;

interface Test {
  readonly packageName: PackageName;
  readonly name: string;
}

function failedOf(outcome: TestOutcome): string[] {
  return [...outcome.results].filter(([, result]) => result === 'failed').map(([name]) => name);
}

async function runTest(
  programs: TestPrograms,
  { packageName, name }: Test,
  tested: TestedPrograms,
): Promise<TestOutcome> {
  const { stdout, stderr, exit } = await programs.run(packageName, name, tested);
  return readOutcome(name, `${stdout}${stderr}`, exit);
}

const testedPrograms = ({ serverUnderTest: server, tools }: Options): TestedPrograms => ({ server, tools });

const titleOf = ({ packageName }: Test, name: string): string => `upstream: ${packageName}: ${name}`;

/** Runs a test with nothing beside it. A failure counts only if the real etcd passes. */
async function runAlone(programs: TestPrograms, test: Test, options: Options, report: Report): Promise<void> {
  report.note(`runs again alone: ${titleOf(test, test.name)}`);
  const outcome = await runTest(programs, test, testedPrograms(options));
  const hasFailed = failedOf(outcome).length > 0;
  const referenceFailures = hasFailed
    ? failedOf(await runTest(programs, test, { server: options.reference, tools: '3.7' }))
    : [];
  reportOutcome(test, outcome, referenceFailures, options, report);
}

function reportOutcome(
  test: Test,
  { results, output }: TestOutcome,
  referenceFailures: readonly string[],
  options: Options,
  report: Report,
): void {
  for (const [name, result] of results) {
    const title = titleOf(test, name);
    if (result === 'passed') report.pass(title);
    else if (result === 'skipped') report.skip(title, 'the test skips itself');
    else if (referenceFailures.includes(name)) report.skip(title, `fails with ${options.reference} too`);
    else report.fail(title, output);
  }
}

async function chooseTests(programs: TestPrograms, options: Options, report: Report): Promise<Test[]> {
  const chosen: Test[] = [];
  for (const packageName of packages) {
    for (const name of await programs.list(packageName)) {
      if (!name.toLowerCase().includes(options.filter.toLowerCase())) continue;
      if (options.quick && !quickTests.includes(name)) continue;
      const reason = findExclusionReason(packageName, name);
      if (reason === undefined) chosen.push({ packageName, name });
      else report.skip(`upstream: ${packageName}: ${name}`, reason);
    }
  }
  return chosen;
}

export async function runUpstreamSuite(options: Options, report: Report): Promise<void> {
  const problem = await buildTestPrograms(packages);
  if (problem !== undefined) {
    report.missing('upstream', problem);
    return;
  }
  const programs = new TestPrograms();
  const tests = await chooseTests(programs, options, report);
  const concurrency = programs.isolated ? Math.ceil(availableParallelism() * testsPerProcessor) : 1;
  const again: Test[] = [];
  const work = async (): Promise<void> => {
    for (let test = tests.shift(); test !== undefined; test = tests.shift()) {
      const outcome = await runTest(programs, test, testedPrograms(options));
      if (failedOf(outcome).length > 0) again.push(test);
      else reportOutcome(test, outcome, [], options, report);
    }
  };
  await Promise.all(Array.from({ length: concurrency }, work));
  for (const test of again) await runAlone(programs, test, options, report);
}
