// Draws mutations at random from the code that decides about data, access and leases, and prints how many of them the
// tests detect. A seed draws the same mutations as long as that code is unchanged.
//
//     npm run mutations -- --count 50 --seed 2
//     npm run mutations -- --count 50 --seed 2 7 31     runs only these two of them
import { readdirSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { nextBelow, SeededRandom } from '@quorate/base';
import { root } from '../checkout.mjs';
import { isLongTest, testFiles } from '../test-files.mjs';
import { candidatesOf } from './candidates.mjs';
import { Controls, describeOutcome, runMutant } from './run-mutant.mjs';

/** Each folder has a pattern for its modules, and the tests that run after those beside the module. */
const areas = {
  'state-machine/src/auth': [/./, 'state-machine/src/auth', 'state-machine/src/apply', 'server/src/services'],
  'state-machine/src/lease': [/./, 'state-machine/src/lease', 'state-machine/src/apply', 'server/src/services'],
  'state-machine/src/apply': [
    /^(applier|entry-checks|quota|alarm-store)\./,
    'state-machine/src/apply',
    'server/src/services',
  ],
  'state-machine/src/mvcc': [/^(txn|compactor)\./, 'state-machine/src/mvcc', 'state-machine/src/apply'],
  'server/src/auth': [/^(initial-auth|\w+-tokens)\./, 'server/src/auth', 'server/src/start/initial-auth'],
  'recovery/src/plan': [/^plan-/],
  'recovery/src/healing': [/^plan-/, 'server/src/healing/healing'],
  'autopilot/src/start': [/^(decide|prove)-/, 'autopilot/src/start'],
  'backup/src/job': [/^retention\./],
  'client/src/locks': [/^(task-guard|guarded-leadership|run-locked)\./, 'client/src/locks'],
};
const goal = 0.9;
const processorMsMax = 60_000;

const { values, positionals } = parseArgs({
  options: { count: { type: 'string', default: '50' }, seed: { type: 'string', default: '1' } },
  allowPositionals: true,
});
const packages = join(root, 'packages');

const candidates = Object.entries(areas).flatMap(([folder, [pattern, ...tested]]) =>
  readdirSync(join(packages, folder))
    .filter((name) => /^[\w-]+\.ts$/.test(name) && /** @type {RegExp} */ (pattern).test(name))
    .sort()
    .flatMap((name) => {
      const file = `${folder.replace('/src/', '/dist/')}/${name.replace(/ts$/, 'js')}`;
      const paths = [`${folder}/${name}`, ...tested.map(String)];
      return candidatesOf(file, readFileSync(join(packages, file), 'utf8')).map((one) => ({ ...one, paths }));
    }),
);

/** Returns the test files for each process: the quick tests of each path, and then each long test. */
function runsOf(/** @type {string[]} */ paths) {
  const groups = paths.map((path) => testFiles(root, join(packages, path)));
  const quick = groups.map((files, i) =>
    files.filter((file) => !isLongTest(file) && !groups.slice(0, i).flat().includes(file)),
  );
  return [...quick, ...[...new Set(groups.flat().filter(isLongTest))].map((file) => [file])].filter(
    ({ length }) => length > 0,
  );
}

const controls = new Controls();

/** @param {(typeof candidates)[number]} mutation */
async function check({ file, from, to, paths }) {
  /** @type {import('./run-mutant.mjs').Outcome} */
  let result = { kind: 'passed', runs: 0 };
  for (const tests of runsOf(paths)) {
    const checks = { tests, processorMsMax, silenceMsMax: 90_000 };
    const outcome = await controls.confirm(await runMutant({ ...checks, edits: [{ file, from, to }] }), checks);
    if (outcome.kind === 'detected' || 'throws' in outcome) return outcome;
    // A test that does not load the module says nothing about it.
    if (outcome.kind === 'inconclusive') result = outcome;
  }
  return result;
}

const random = new SeededRandom(Number(values.seed));
const drawn = Array.from({ length: Number(values.count) }, (_, i) => ({
  number: i + 1,
  mutation: candidates.splice(nextBelow(random, candidates.length), 1)[0],
})).filter(({ number }) => positionals.length === 0 || positionals.includes(String(number)));

const queue = drawn.values();
let detected = 0;
/** A mutation that throws in its own line is too easy to detect, and does not count. */
let counted = drawn.length;
async function work() {
  for (const { number, mutation } of queue) {
    const outcome = await check(mutation);
    if (outcome.kind === 'detected') detected++;
    if ('throws' in outcome) counted--;
    const change = outcome.kind === 'detected' ? '' : `\n    - ${mutation.line}\n    + ${mutation.changed}`;
    console.log(`${number} ${mutation.file}: ${describeOutcome(outcome)}${change}`);
  }
}
await Promise.all(Array.from({ length: availableParallelism() }, work));
console.log(`the tests have detected ${detected} of ${counted} mutations`);
process.exitCode = detected >= goal * counted ? 0 : 1;
