// A reporter for `node --test`, which prints one line of JSON for each test.
import { inspect } from 'node:util';

/**
 * @typedef {{ file: string, name: string, outcome: 'passed' | 'failed' | 'skipped', details: string, durationMs: number
 * }} TestResult
 */

const outputCharsMax = 4000;

/** @param {AsyncIterable<import('node:test/reporters').TestEvent>} events */
// biome-ignore lint/style/noDefaultExport: Node.js loads the default export.
export default async function* report(events) {
  /** @type {Map<string, string>} */
  const outputs = new Map();
  for await (const { type, data } of events) {
    if (type === 'test:stderr')
      outputs.set(data.file, `${outputs.get(data.file) ?? ''}${data.message}`.slice(-outputCharsMax));
    if (type !== 'test:pass' && type !== 'test:fail') continue;
    const { file = '', name, skip, todo, details } = data;
    const error = type === 'test:fail' ? data.details.error : undefined;
    // The subtests have their own lines.
    if (error === undefined ? details.type === 'suite' : Reflect.get(error, 'failureType') === 'subtestsFailed')
      continue;
    const outcome = skip || todo ? 'skipped' : error === undefined ? 'passed' : 'failed';
    // A process that crashes is reported as a test with the name of its file.
    const output = file.endsWith(name) ? (outputs.get(file) ?? outputs.get(name) ?? '') : '';
    yield `${JSON.stringify({ file, name, outcome, durationMs: details.duration_ms, details: error === undefined ? '' : `${output}${inspect(error.cause ?? error)}` })}\n`;
  }
}
