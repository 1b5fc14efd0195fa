export type Result = 'passed' | 'failed' | 'skipped';

export interface TestOutcome {
  /** The results by the names of the tests without subtests, as in `TestKVPut/PeerTLS`. */
  readonly results: ReadonlyMap<string, Result>;
  /** The output about failures, for the report. */
  readonly output: string;
}

const resultWords = { PASS: 'passed', FAIL: 'failed', SKIP: 'skipped' } as const;

/**
 * This check of the test framework races with tests that end while one of their processes is stopping, with any server.
 */
const leakedGoroutines = 'Unexpected goroutines running after all test(s)';

/**
 * Parses the output of `go test -v`. A test whose process exits without a result, by a panic or a timeout, has failed.
 *
 * @param test the test or subtest that was selected
 */
export function readOutcome(test: string, output: string, exit: number | string): TestOutcome {
  const all = new Map<string, Result>();
  for (const [, word, name] of output.matchAll(/^\s*--- (PASS|FAIL|SKIP): (\S+) \(/gm)) {
    if (word !== undefined && name !== undefined) all.set(name, resultWords[word as keyof typeof resultWords]);
  }
  const isExplained = exit === 0 || output.includes(leakedGoroutines) || [...all.values()].includes('failed');
  if (!all.has(test) || !isExplained) all.set(`${test}/exit`, 'failed');
  const names = [...all.keys()];
  const results = new Map([...all].filter(([name]) => !names.some((other) => other.startsWith(`${name}/`))));
  // The test itself has failed when all its subtests have passed.
  if (all.get(test) === 'failed' && ![...results.values()].includes('failed')) results.set(test, 'failed');
  return { results, output: failureText(output, all) };
}

/**
 * Returns the lines of test files (`file_test.go:12: …`) with their details, without the log of the framework. It
 * leaves out the lines of subtests that have passed, which would push those of a failure out of the report.
 */
function failureText(output: string, results: ReadonlyMap<string, Result>): string {
  const kept: string[] = [];
  let hasPassed = false;
  for (const line of output.split('\n')) {
    const name = /^\s*=== (?:RUN|PAUSE|CONT|NAME) +(\S*)/.exec(line)?.[1];
    if (name !== undefined) hasPassed = results.get(name) === 'passed';
    else if (/^--- (PASS|FAIL|SKIP): /.test(line)) hasPassed = false;
    if (name === undefined && !hasPassed && line.trim() !== '' && !/^\s*logger\.go:\d+: /.test(line)) kept.push(line);
  }
  return kept.slice(-60).join('\n');
}
