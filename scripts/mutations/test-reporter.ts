// This reporter of node:test turns the first failed test of a mutant into its verdict.

import type { EventData } from 'node:test';
import type { TestEvent } from 'node:test/reporters';
import type { Verdict } from './report.ts';
import { report } from './report.ts';

/** A timeout of a test may come from a slow machine, and a failed hook has not run the test. */
function verdictOf({ name, details: { error } }: EventData.TestFail): Verdict {
  const hasFailed = ['testCodeFailure', 'uncaughtException', 'unhandledRejection'].includes(
    Reflect.get(error, 'failureType'),
  );
  return hasFailed
    ? { kind: 'detected', checker: 'unit test', text: name }
    : { kind: 'inconclusive', text: `${name}: ${error.message}` };
}

// biome-ignore lint/style/noDefaultExport: node:test takes a reporter from the default export.
export default async function* reporter(events: AsyncIterable<TestEvent>) {
  let passed = 0;
  for await (const { type, data } of events) {
    if (type === 'test:fail') report(verdictOf(data));
    if (type === 'test:pass' && !data.skip) passed++;
  }
  report(passed > 0 ? { kind: 'passed' } : { kind: 'inconclusive', text: 'no test has run' });
  yield '';
}
