// Runs compiled test files as `npm test` does.
import { join } from 'node:path';
import { Child } from '@quorate/harness';
import { root } from '../checkout.mjs';

/**
 * @param {readonly string[]} sources absolute paths
 * @returns {Promise<import('./result-reporter.mjs').TestResult[]>} in which `file` is the path of the source
 */
export async function runTests(sources) {
  const reporter = `--test-reporter=${new URL('result-reporter.mjs', import.meta.url)}`;
  const runner = new Child(process.execPath, [join(root, 'scripts', 'test.mjs'), reporter, ...sources]);
  const exit = await runner.exited;
  const results = (runner.stdout.match(/^\{.*/gm) ?? []).map((line) => JSON.parse(line));
  if (exit !== 0 && !results.some(({ outcome }) => outcome === 'failed'))
    throw new Error(`the tests have ended with ${exit}: ${runner.stderr}`);
  return results.map((result) => ({ ...result, file: result.file.replace(/\.js$/, '.ts') }));
}
