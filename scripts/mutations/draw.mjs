// Draws mutations at random from the code that handles data or access, and prints how many of them the tests detect. A
// seed draws the same mutations as long as that code is unchanged.
//
//     npm run mutations -- --count 50 --seed 2          the score of `npm test`
//     npm run mutations -- --count 50 --seed 2 --slow   also that of the long tests and the short suites
//     npm run mutations -- --count 50 --seed 2 7 31     runs only these two of them
//     npm run mutations -- --in proxy/src/watch         draws only from this folder or file
//     npm run mutations -- --in proxy/src/watch --tests proxy/src/watch   runs only these tests, in seconds
import { availableParallelism } from 'node:os';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { parseArgs } from 'node:util';
import { nextBelow, SeededRandom } from '@quorate/base';
import { root } from '../checkout.mjs';
import { isLongTest, packageOf, testFiles, testsOfTier } from '../test-files.mjs';
import { MutatedCopy, testCommand } from './mutated-copy.mjs';
import { Controls, describeOutcome, runMutant } from './run-mutant.mjs';
import { inPackages, mutationsIn } from './scope.mjs';
import { sift } from './sift.mjs';

const goals = { quick: 0.75, slow: 0.92 };
const groupSizeMax = 64;
/** These are the suites of `.ci/run` that measure no times. */
const shortSuites = 'grpc watch auth proxy gateway kill tls mixed agreement autopilot backup damage full-disk';
const suiteCommand = (/** @type {string} */ name) => ({
  args: ['conformance/dist/main.js', '--suite', name, '--quick'],
  silenceMsMax: 300_000,
});
/** These tests compare the text of the build, so they would detect a mutation without running it. */
const textTests = /scripts[\\/]mutation[\w-]*\.test\.mjs$/;
/** Each package has its own command, because a command runs again after each detection. */
const testCommands = (/** @type {string} */ tier, /** @type {number} */ silenceMsMax) => {
  const files = testsOfTier(root, tier).filter((path) => !textTests.test(path));
  return [...Map.groupBy(files, (path) => packageOf(root, path)).values()].map((own) =>
    testCommand(
      own.map((path) => relative(root, path)),
      silenceMsMax,
    ),
  );
};
const commands = {
  quick: testCommands('quick', 40_000),
  slow: [...testCommands('long', 200_000), ...shortSuites.split(' ').map(suiteCommand)],
};

const { values, positionals } = parseArgs({
  options: {
    count: { type: 'string', default: '50' },
    seed: { type: 'string', default: '1' },
    in: { type: 'string' },
    tests: { type: 'string', multiple: true },
    slow: { type: 'boolean', default: false },
  },
  allowPositionals: true,
});
const quickTestsIn = (/** @type {string} */ path) =>
  testFiles(root, resolve(root, 'packages', inPackages(path))).filter((one) => !isLongTest(one));
const chosenTests = values.tests?.flatMap(quickTestsIn);
if (chosenTests?.length === 0) throw new Error(`${values.tests} has no quick test`);
const [candidates, random] = [mutationsIn(root, values.in), new SeededRandom(Number(values.seed))];
const length = Math.min(Number(values.count), candidates.length);
console.log(`drawing ${length} of ${candidates.length} mutations`);
const drawn = Array.from({ length }, (_, i) => ({
  number: i + 1,
  ...candidates.splice(nextBelow(random, candidates.length), 1)[0],
})).filter(({ number }) => positionals.length === 0 || positionals.includes(String(number)));

/** @typedef {(typeof drawn)[number]} Drawn */
/** A mutation that throws in its own line is too easy to detect. It is `broken`, and does not count. */
const results = /** @type {Map<Drawn, 'quick' | 'slow' | 'broken'>} */ (new Map());
const survivors = () => drawn.filter((one) => !results.has(one));

/** @param {Drawn} mutation @param {'quick' | 'slow' | 'broken'} result @param {string} text */
function record(mutation, result, text) {
  results.set(mutation, result);
  console.log(`${mutation.number} ${mutation.source}: ${text}`);
}

/** The quick tests in the folder of a module detect many mutations, and need no new build. */
async function runNearTests() {
  const [controls, queue] = [new Controls(), drawn.values()];
  async function work() {
    for (const mutation of queue) {
      const tests = chosenTests ?? quickTestsIn(dirname(mutation.source));
      if (tests.length === 0) continue;
      const checks = { tests, processorMsMax: 30_000, silenceMsMax: 30_000 };
      const outcome = await controls.confirm(await runMutant({ ...checks, edits: [mutation] }), checks);
      if ('throws' in outcome) record(mutation, 'broken', describeOutcome(outcome));
      else if (outcome.kind === 'detected') record(mutation, 'quick', describeOutcome(outcome));
    }
  }
  await Promise.all(Array.from({ length: availableParallelism() }, work));
}

/** @param {Drawn} a @param {Drawn} b */
const overlap = (a, b) => a.file === b.file && a.from.split('\n').some((line) => b.from.split('\n').includes(line));

/** Two mutations of the same lines get different groups. @param {Drawn[]} mutations */
function groupsOf(mutations) {
  /** @type {Drawn[][]} */
  const groups = [];
  for (const one of mutations) {
    const group = groups.find((all) => all.length < groupSizeMax && !all.some((other) => overlap(one, other)));
    if (group === undefined) groups.push([one]);
    else group.push(one);
  }
  return groups;
}

/** Runs the commands on the survivors that `isChosen` accepts, with one copy of the checkout for each processor. */
async function runCommands(
  /** @type {MutatedCopy[]} */ copies,
  /** @type {'quick' | 'slow'} */ tier,
  /** @type {(mutation: Drawn, command: (typeof commands.quick)[number]) => boolean} */ isChosen,
) {
  const queue = commands[tier].values();
  async function work(/** @type {MutatedCopy} */ copy) {
    for (const command of queue)
      for (const group of groupsOf(survivors().filter((one) => isChosen(one, command)))) {
        const rest = group.filter((one) => !results.has(one));
        for (const [mutation, text] of await sift(rest, command, (...run) => copy.run(...run)))
          if (!results.has(mutation)) record(mutation, tier, `${tier} tests: ${text}`);
      }
  }
  await Promise.all(copies.map(work));
}

/** A detection costs a build for each halving of its group. So the tests of a package first get only its mutations. */
async function runFarTests() {
  const copies = Array.from({ length: availableParallelism() }, () => new MutatedCopy(root));
  for (const copy of copies) process.on('exit', () => copy.close());
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));
  for (const tier of /** @type {('quick' | 'slow')[]} */ (values.slow ? ['quick', 'slow'] : ['quick']))
    for (const wantsOwn of [true, false])
      await runCommands(copies, tier, ({ source }, { args }) => {
        const folder = join('packages', source.split('/')[0], sep);
        return args.some((path) => path.startsWith(folder)) === wantsOwn;
      });
}

/** @param {string} name @param {Drawn[]} mutations */
function printScore(name, mutations) {
  const count = (/** @type {string} */ result) => mutations.filter((one) => results.get(one) === result).length;
  const all = values.slow ? `, and all tests ${count('quick') + count('slow')}` : '';
  console.log(`${name}: of ${mutations.length - count('broken')} mutations, npm test detects ${count('quick')}${all}`);
}

await runNearTests();
if (values.tests === undefined) await runFarTests();

for (const { number, source, line, changed } of survivors())
  console.log(`${number} ${source}: NOT DETECTED\n    - ${line}\n    + ${changed}`);
for (const [name, own] of Map.groupBy(drawn, ({ source }) => source.split('/')[0])) printScore(name, own);
printScore('total', drawn);
const counted = drawn.filter((one) => results.get(one) !== 'broken').length;
process.exitCode = survivors().length <= (1 - goals[values.slow ? 'slow' : 'quick']) * counted ? 0 : 1;
