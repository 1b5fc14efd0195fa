import { availableParallelism } from 'node:os';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { findExclusionReason, quickTests } from './excluded-tests.ts';
import { readOutcome, type TestOutcome } from './outcome.ts';
import { buildTestPrograms, type PackageName, packages, type TestedPrograms, TestPrograms } from './test-programs.ts';

// Runs etcd's end-to-end tests with the server under test instead of etcd. Each test runs once. A test that also fails
// with the real etcd on this machine is skipped.

/** These tests load all processors, so they run alone. The time limits of etcd's tests assume one test at a time. */
const loadTest = /^Test(?:WatchDelay|EtcdHealthyWithTinySnapshot|CtlV3AuthCertCNWithWithConcurrent)/;

/** These tests kill a member just after a write, and then edit that write in the database. */
const testsOfCommittedWrites: readonly string[] = ['TestHTTPLivezReadyzHandler'];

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
  const env = testsOfCommittedWrites.includes(name) ? { ETCD_BACKEND_BATCH_LIMIT: '1' } : {};
  const { stdout, stderr, exit } = await programs.run(packageName, name, tested, { env });
  return readOutcome(name, `${stdout}${stderr}`, exit);
}

async function checkTest(programs: TestPrograms, test: Test, options: Options, report: Report): Promise<void> {
  const outcome = await runTest(programs, test, { server: options.serverUnderTest, tools: options.tools });
  const hasFailed = failedOf(outcome).length > 0;
  const referenceFailures = hasFailed
    ? failedOf(await runTest(programs, test, { server: options.reference, tools: '3.7' }))
    : [];
  for (const [name, result] of outcome.results) {
    const title = `upstream: ${test.packageName}: ${name}`;
    if (result === 'passed') report.pass(title);
    else if (result === 'skipped') report.skip(title, 'the test skips itself');
    else if (referenceFailures.includes(name)) report.skip(title, `fails with ${options.reference} too`);
    else report.fail(title, outcome.output);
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
  // Many tests must start three members and end within ten seconds, so each test gets a processor.
  const concurrency = programs.isolated ? availableParallelism() : 1;
  const queue = tests.filter(({ name }) => !loadTest.test(name)).values();
  const work = async (): Promise<void> => {
    for (const test of queue) await checkTest(programs, test, options, report);
  };
  await Promise.all(Array.from({ length: concurrency }, work));
  for (const test of tests) if (loadTest.test(test.name)) await checkTest(programs, test, options, report);
}
