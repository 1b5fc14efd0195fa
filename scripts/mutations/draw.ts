// Draws mutations at random from the code that handles data or access, and prints how many of them the tests detect. A
// seed draws the same mutations as long as that code is unchanged.
//
//     npm run mutations -- --count 50 --seed 2          the score of `npm test`
//     npm run mutations -- --count 50 --seed 2 --slow   also that of the long tests and the short suites
//     npm run mutations -- --count 50 --seed 2 7 31     runs only these two of them
//     npm run mutations -- --in proxy/src/watch         draws only from this folder or file
//     npm run mutations -- --in proxy/src/watch --tests proxy/src/watch   runs only these tests, in seconds
import assert from 'node:assert/strict';
import { availableParallelism } from 'node:os';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { parseArgs } from 'node:util';
import { nextBelow, SeededRandom } from '@quorate/base';
import { root } from '../checkout.ts';
import { isLongTest, packageOf, testFiles, testsOfTier } from '../test-files.ts';
import { MutatedCopy, testCommand } from './mutated-copy.ts';
import { Controls, describeOutcome, runMutant } from './run-mutant.ts';
import { inPackages, mutationsIn } from './scope.ts';
import { sift } from './sift.ts';

const goals = { quick: 0.75, slow: 0.92 };
const groupSizeMax = 64;
/** These are the suites of `.ci/run` that measure no times. */
const shortSuites = 'grpc watch auth proxy gateway kill tls mixed agreement autopilot backup damage full-disk';
const suiteCommand = (name: string) => ({
  args: ['conformance/src/main.ts', '--suite', name, '--quick'],
  silenceMsMax: 300_000,
});
/** These tests compare the text of the sources, so they would detect a mutation without running it. */
const textTests = /scripts[\\/]mutation[\w-]*\.test\.ts$/;
/** Each package has its own command, because a command runs again after each detection. */
const testCommands = (tier: string, silenceMsMax: number) => {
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
const quickTestsIn = (path: string) =>
  testFiles(resolve(root, 'packages', inPackages(path))).filter((one) => !isLongTest(one));
const chosenTests = values.tests?.flatMap(quickTestsIn);
if (chosenTests?.length === 0) throw new Error(`${values.tests} has no quick test`);
const [candidates, random] = [mutationsIn(root, values.in), new SeededRandom(Number(values.seed))];
const length = Math.min(Number(values.count), candidates.length);
console.log(`drawing ${length} of ${candidates.length} mutations`);
const drawn = Array.from({ length }, (_, i) => ({
  number: i + 1,
  ...(candidates.splice(nextBelow(random, candidates.length), 1)[0] ?? assert.fail()),
})).filter(({ number }) => positionals.length === 0 || positionals.includes(String(number)));

export type Drawn = (typeof drawn)[number];

/** A mutation that throws in its own line is too easy to detect. It is `broken`, and does not count. */
const results = new Map() as Map<Drawn, 'quick' | 'slow' | 'broken'>;
const survivors = () => drawn.filter((one) => !results.has(one));

function record(mutation: Drawn, result: 'quick' | 'slow' | 'broken', text: string) {
  results.set(mutation, result);
  console.log(`${mutation.number} ${mutation.file}: ${text}`);
}

/** The quick tests in the folder of a module detect many mutations, and need no new build. */
async function runNearTests() {
  const [controls, queue] = [new Controls(), drawn.values()];
  async function work() {
    for (const mutation of queue) {
      const tests = chosenTests ?? quickTestsIn(dirname(mutation.file));
      if (tests.length === 0) continue;
      const checks = { tests, processorMsMax: 30_000, silenceMsMax: 30_000 };
      const outcome = await controls.confirm(await runMutant({ ...checks, edits: [mutation] }), checks);
      if ('throws' in outcome) record(mutation, 'broken', describeOutcome(outcome));
      else if (outcome.kind === 'detected') record(mutation, 'quick', describeOutcome(outcome));
    }
  }
  await Promise.all(Array.from({ length: availableParallelism() }, work));
}

const overlap = (a: Drawn, b: Drawn) =>
  a.file === b.file && a.from.split('\n').some((line) => b.from.split('\n').includes(line));

/** Two mutations of the same lines get different groups. */
function groupsOf(mutations: Drawn[]) {
  const groups: Drawn[][] = [];
  for (const one of mutations) {
    const group = groups.find((all) => all.length < groupSizeMax && !all.some((other) => overlap(one, other)));
    if (group === undefined) groups.push([one]);
    else group.push(one);
  }
  return groups;
}

/** Runs the commands on the survivors that `isChosen` accepts, with one copy of the checkout for each processor. */
async function runCommands(
  copies: MutatedCopy[],
  tier: 'quick' | 'slow',
  isChosen: (mutation: Drawn, command: (typeof commands.quick)[number]) => boolean,
) {
  const queue = commands[tier].values();
  async function work(copy: MutatedCopy) {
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
  for (const tier of (values.slow ? ['quick', 'slow'] : ['quick']) as ('quick' | 'slow')[])
    for (const wantsOwn of [true, false])
      await runCommands(copies, tier, ({ file }, { args }) => {
        const folder = join('packages', file.split('/')[0] ?? '', sep);
        return args.some((path) => path.startsWith(folder)) === wantsOwn;
      });
}

function printScore(name: string, mutations: Drawn[]) {
  const count = (result: string) => mutations.filter((one) => results.get(one) === result).length;
  const all = values.slow ? `, and all tests ${count('quick') + count('slow')}` : '';
  console.log(`${name}: of ${mutations.length - count('broken')} mutations, npm test detects ${count('quick')}${all}`);
}

await runNearTests();
if (values.tests === undefined) await runFarTests();

for (const { number, file, line, changed } of survivors())
  console.log(`${number} ${file}: NOT DETECTED\n    - ${line}\n    + ${changed}`);
for (const [name = '', own] of Map.groupBy(drawn, ({ file }) => file.split('/')[0] ?? '')) printScore(name, own);
printScore('total', drawn);
const counted = drawn.filter((one) => results.get(one) !== 'broken').length;
process.exitCode = survivors().length <= (1 - goals[values.slow ? 'slow' : 'quick']) * counted ? 0 : 1;
