// The reporter of `npm test`. It prints a character for each test, then the failures, the reasons of the skipped tests
// and the totals.
import { existsSync, readFileSync } from 'node:fs';
import { SourceMap } from 'node:module';
import { dirname, relative, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { inspect } from 'node:util';

const columns = 100;
/** The end of a file's output usually has the cause of its crash. */
const outputCharsMax = 8000;

/**
 * Replaces positions in compiled files with those in the sources. `--enable-source-maps` would do the same, but it
 * reads the map of every module that a test loads.
 * @param {string} text
 */
function withSourcePositions(text) {
  return text.replace(/(file:\/\/\S+?\.m?js):(\d+):(\d+)/g, (position, url, line, column) => {
    const path = fileURLToPath(url);
    if (!existsSync(`${path}.map`)) return `${relative('.', path)}:${line}:${column}`;
    const entry = new SourceMap(JSON.parse(readFileSync(`${path}.map`, 'utf8'))).findEntry(line - 1, column - 1);
    if (!('originalLine' in entry)) return position;
    const source = relative('.', resolve(dirname(path), entry.originalSource));
    return `${source}:${entry.originalLine + 1}:${entry.originalColumn + 1}`;
  });
}

/**
 * @param {import('node:test/reporters').TestEvent & { type: 'test:fail' }} event
 * @param {Map<string, string>} outputs
 */
function describeFailure({ data: { name, file = '', line = 1, column = 1, details } }, outputs) {
  const cause = details.error.cause ?? details.error;
  // A process that crashes is reported as a test with the name of its file.
  const output = name === file ? (outputs.get(file) ?? '') : '';
  const text = `${output}${typeof cause === 'string' ? cause : inspect(cause)}`.replace(/^/gm, '    ');
  return withSourcePositions(`FAIL  ${name} (${pathToFileURL(file)}:${line}:${column})\n${text}\n\n`);
}

/** @param {AsyncIterable<import('node:test/reporters').TestEvent>} events */
// biome-ignore lint/style/noDefaultExport: Node.js loads the default export.
export default async function* report(events) {
  /** @type {Map<string, number>} */
  const skips = new Map();
  /** @type {Map<string, string>} */
  const outputs = new Map();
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
