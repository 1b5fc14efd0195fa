// Checks the promise of compatibility. It takes the tests, examples and blocks of code of each release that use only
// published names, and compiles and runs them unchanged against today's packages. Build the checkout first.
//
//     node scripts/promise/main.mjs          compiles all programs, and runs all except the slow tests
//     node scripts/promise/main.mjs --all    also runs the slow tests
//     node scripts/promise/main.mjs WORD     runs only the programs whose paths contain a word
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import { parseArgs } from 'node:util';
import { startTestCluster } from '@quorate/testing';
import { root } from '../checkout.mjs';
import { tierOf } from '../test-files.mjs';
import { exceptions } from './exceptions.mjs';
import { checkOwnPrograms } from './own-programs.mjs';
import { prepareRelease } from './prepare-release.mjs';
import { runScript } from './run-script.mjs';
import { runTests } from './run-tests.mjs';
import { problemsOf } from './verdict.mjs';

/** @typedef {import('./prepare-release.mjs').ReleasedProgram} ReleasedProgram */
/** @typedef {import('./verdict.mjs').Failure} Failure */

/** The commits of the releases, the oldest first. */
const releases = ['928fac0a', '4616e076'];

/** Each of these long tests needs about half a minute. */
const slowest = /\/(?:autopilot|etcd-members|high-revision|main|recovery|slow-endpoint|three-processes)\.long\./;
/** On a busy machine, the released form of this test can wait for a snapshot that its node does not need. */
const racing = /\/slow-restore\.long\./;
const isSlow = (/** @type {ReleasedProgram} */ { path }) =>
  tierOf(path) === 'nightly' || slowest.test(path) || racing.test(path);

/** @param {readonly ReleasedProgram[]} programs @returns {Promise<Failure[]>} */
async function runScripts(programs) {
  const cluster = await startTestCluster();
  /** @type {Failure[]} */
  const failures = [];
  for (const { release, path } of programs) {
    const code = readFileSync(join(folder, release, path.replace(/\.mts$/, '.mjs')), 'utf8');
    await runScript(folder, code, cluster).catch(({ message }) =>
      failures.push({ release, path, name: 'run', details: message }),
    );
  }
  await cluster.stop();
  return failures;
}

/** @param {readonly ReleasedProgram[]} programs */
async function runTestFiles(programs) {
  if (programs.length === 0) return [];
  const results = await runTests(programs.map(({ release, path }) => join(folder, release, path)));
  return results.map((result) => {
    // A process that crashes is reported with the file that has loaded its tests.
    const [release, ...parts] = relative(folder, result.file).split(sep);
    return { ...result, release, path: parts.join('/') };
  });
}

/** @param {string} release */
function summaryOf(release) {
  const own = programs.filter((program) => program.release === release);
  const count = (/** @type {ReleasedProgram['kind']} */ kind) => own.filter((program) => program.kind === kind).length;
  const digests = new Set(own.map(({ digest }) => digest));
  const ran = chosen.filter(({ kind, digest }) => kind === 'test' && digests.has(digest));
  const tests = results.filter((result) =>
    ran.some((one) => one.release === result.release && one.parts.includes(result.path)),
  );
  const skipped = tests.filter(({ outcome }) => outcome === 'skipped').length;
  return (
    `${release}: ${count('test')} test files, ${count('example')} examples, ${count('block')} blocks and ` +
    `${count('types')} programs for the compiler qualify. ${ran.length} test files with ${tests.length} tests have run` +
    ` (${skipped} skipped).`
  );
}

const { values, positionals: words } = parseArgs({ options: { all: { type: 'boolean' } }, allowPositionals: true });
mkdirSync(join(root, '.build'), { recursive: true });
// The folder is inside the checkout, so that the names of packages resolve to today's build.
const folder = mkdtempSync(join(root, '.build', 'promise-'));
process.on('exit', () => rmSync(folder, { recursive: true, force: true }));

const prepared = releases.map((release) => prepareRelease(release, join(folder, release)));
const programs = prepared.flatMap((release) => release.programs);
const distinct = programs.filter((program) => program === programs.find(({ digest }) => digest === program.digest));
const chosen = distinct.filter((program) =>
  words.length > 0 ? words.some((word) => program.path.includes(word)) : values.all || !isSlow(program),
);
const [results, scriptFailures, own] = await Promise.all([
  runTestFiles(chosen.filter(({ kind }) => kind === 'test')),
  runScripts(chosen.filter(({ kind }) => kind === 'example' || kind === 'block')),
  checkOwnPrograms(join(folder, 'own')),
]);

// A program that several releases have fails to compile in each of them, and is reported for the oldest.
const compileFailures = prepared
  .flatMap((release) => release.failures)
  .filter(({ release, path }) =>
    distinct.some((one) => one.release === release && [...one.parts, ...one.modules].includes(path)),
  );
const failed = results.filter(({ outcome }) => outcome === 'failed');
const leftOut = distinct.filter((program) => !chosen.includes(program));
const problems = problemsOf([...compileFailures, ...failed, ...scriptFailures, ...own.failures], exceptions, leftOut);
for (const problem of problems) console.log(`${problem}\n`);
for (const release of releases) console.log(summaryOf(release));
console.log(`scripts/released: ${own.count} programs.`);
console.log(`promise: ${problems.length} problems, ${exceptions.length} exceptions`);
process.exitCode = problems.length === 0 ? 0 : 1;
