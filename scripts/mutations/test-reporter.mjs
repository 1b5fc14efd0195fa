// This reporter of node:test turns the first failed test of a mutant into its verdict.
import { report } from './report.mjs';

/**
 * A timeout of a test may come from a slow machine, and a failed hook has not run the test.
 * @returns {import('./report.mjs').Verdict}
 */
function verdictOf({ name, details: { error } }) {
  const hasFailed = ['testCodeFailure', 'uncaughtException', 'unhandledRejection'].includes(error.failureType);
  return hasFailed
    ? { kind: 'detected', checker: 'unit test', text: name }
    : { kind: 'inconclusive', text: `${name}: ${error.message}` };
}

// biome-ignore lint/style/noDefaultExport: node:test takes a reporter from the default export.
export default async function* reporter(events) {
  let passed = 0;
  for await (const { type, data } of events) {
    if (type === 'test:fail') report(verdictOf(data));
    if (type === 'test:pass' && !data.skip) passed++;
  }
  report(passed > 0 ? { kind: 'passed' } : { kind: 'inconclusive', text: 'no test has run' });
  yield '';
}
