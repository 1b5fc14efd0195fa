// The reporter of `npm test`. It prints a character for each test, then the failures, the reasons of the skipped tests
// and the totals.
import { relative } from 'node:path';
import type { TestEvent } from 'node:test/reporters';
import { inspect } from 'node:util';

const columns = 100;
/** The end of a file's output usually has the cause of its crash. */
const outputCharsMax = 8000;

function describeFailure(
  { data: { name, file = '', line = 1, column = 1, details } }: TestEvent & { type: 'test:fail' },
  outputs: Map<string, string>,
) {
  const cause = details.error.cause ?? details.error;
  // A process that crashes is reported as a test with the name of its file.
  const output = name === file ? (outputs.get(file) ?? '') : '';
  const text = `${output}${typeof cause === 'string' ? cause : inspect(cause)}`.replace(/^/gm, '    ');
  return `FAIL  ${name} (${relative('.', file)}:${line}:${column})\n${text}\n\n`;
}

// biome-ignore lint/style/noDefaultExport: Node.js loads the default export.
export default async function* report(events: AsyncIterable<TestEvent>) {
  const skips: Map<string, number> = new Map();
  const outputs: Map<string, string> = new Map();
  const failures = [];
  let [passed, skipped] = [0, 0];
  for await (const event of events) {
    if (event.type === 'test:stderr' || event.type === 'test:stdout') {
      const { file, message } = event.data;
      outputs.set(file, `${outputs.get(file) ?? ''}${message}`.slice(-outputCharsMax));
    }
    if (event.type !== 'test:pass' && event.type !== 'test:fail') continue;
    const { skip, todo, name, details } = event.data;
    let mark = '.';
    if (skip || todo) {
      const reason = [skip, todo].find((one) => typeof one === 'string') ?? `no reason is given for "${name}"`;
      skips.set(reason, (skips.get(reason) ?? 0) + 1);
      skipped += 1;
      mark = 's';
    } else if (event.type === 'test:fail') {
      // The failed subtests have been counted.
      if (Reflect.get(event.data.details.error, 'failureType') === 'subtestsFailed') continue;
      failures.push(event);
      mark = 'F';
    } else if (details.type === 'suite') continue;
    else passed += 1;
    yield (passed + failures.length + skipped) % columns === 0 ? `${mark}\n` : mark;
  }
  yield '\n\n';
  for (const failure of failures) yield describeFailure(failure, outputs);
  for (const [reason, count] of skips) yield `${count} skipped: ${reason}\n`;
  yield `${passed} passed, ${failures.length} failed, ${skipped} skipped\n`;
}
