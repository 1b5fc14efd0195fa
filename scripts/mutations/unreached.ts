// Prints the lines that no quick test runs, of the code from which mutations are drawn. No quick test can
// detect a mutation of such a line. The programs that tests start do not count.
//
//     node scripts/mutations/unreached.ts                       runs `npm test`, and counts the lines by folder
//     node scripts/mutations/unreached.ts --in proxy/src/watch  also prints the lines of this folder or file
//     node scripts/mutations/unreached.ts --in proxy --tests packages/proxy
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import type { Profiler } from 'node:inspector';
import { stripTypeScriptTypes } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { root } from '../checkout.ts';
import { sourcesIn } from './scope.ts';

const { values } = parseArgs({
  options: { in: { type: 'string' }, tests: { type: 'string', multiple: true, default: [] } },
});

const modules = sourcesIn(root, values.in).map((source) => {
  const path = join(root, 'packages', source);
  const text = stripTypeScriptTypes(readFileSync(path, 'utf8'));
  return { source, url: pathToFileURL(path).href, text, reached: new Uint8Array(text.length) };
});

/** Marks the characters that a process has run. */
function addCoverage({ url, functions }: Profiler.ScriptCoverage) {
  const reached = modules.find((one) => one.url === url)?.reached;
  if (reached === undefined) return;
  const own = new Uint8Array(reached.length);
  // V8 lists an inner range after the range that contains it.
  for (const { count, startOffset, endOffset } of functions.flatMap(({ ranges }) => ranges))
    own.fill(Math.min(count, 1), startOffset, endOffset);
  for (let at = 0; at < own.length; at++) if (own[at] === 1) reached[at] = 1;
}

function unreachedLines({ text, reached }: (typeof modules)[number]) {
  const words = /\w+/g;
  return [...text.matchAll(/^(?!\s*(?:\/?\*|\/\/)).*$/gm)]
    .filter(({ 0: line, index }) => [...line.matchAll(words)].some((word) => reached[index + word.index] === 0))
    .map(([line]) => line);
}

const folder = mkdtempSync(join(tmpdir(), 'quorate-coverage-'));
// V8 does not count the blocks of a function from the cache. So the test of that cache fails here.
const env = { ...process.env, NODE_V8_COVERAGE: folder, NODE_DISABLE_COMPILE_CACHE: '1' };
spawnSync(process.execPath, ['scripts/test.ts', ...values.tests], { cwd: root, env, stdio: 'inherit' });
for (const name of readdirSync(folder)) {
  // A process that a test has killed can leave an incomplete file.
  const text = readFileSync(join(folder, name), 'utf8');
  if (text.endsWith('}')) JSON.parse(text).result.forEach(addCoverage);
}
rmSync(folder, { recursive: true });

const results = modules.map((one) => ({ source: one.source, lines: unreachedLines(one) }));
for (const { source, lines } of values.in === undefined ? [] : results)
  if (lines.length > 0) console.log([`== ${source}`, ...lines].join('\n'));
for (const [name, own] of Map.groupBy(results, ({ source }) => dirname(source)))
  console.log(`${name}: ${own.flatMap(({ lines }) => lines).length} lines`);
