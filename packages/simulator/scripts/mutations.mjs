// Checks whether the simulator detects the bugs of mutation-table.mjs.
//
//     npm run sim:mutations                  runs each with its seed in MUTATIONS.md, then with seeds from 1 on
//     npm run sim:mutations -- lease watch   only those with one of these words in their name
//     npm run sim:mutations -- --from 1000   starts with another seed
//     npm run sim:mutations -- --scenarios   with the scenarios of ../scenarios, each with the mutation that it names
//     npm run sim:mutations -- --out FOLDER  shrinks each failing scenario and writes it there
//     npm run sim:mutations -- --markdown    prints the results as a table
//
// Each mutation changes the built product while it is loaded, in its own process; the sources contain no hooks for it.
// The command fails when a mutation is not detected within its number of seeds, when its edits do not match the build,
// or when a seed fails without a mutation.
import { spawn } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { mutations } from './mutation-table.mjs';

const scripts = dirname(fileURLToPath(import.meta.url));
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    from: { type: 'string', default: '1' },
    operations: { type: 'string', default: '400' },
    jobs: { type: 'string', default: '2' },
    scenarios: { type: 'boolean', default: false },
    out: { type: 'string' },
    markdown: { type: 'boolean', default: false },
  },
});
/**
 * A mutation with the scenario file that must detect it, or seeds without one.
 * @typedef {{ mutation: import('./mutations/edit.mjs').Mutation, scenario?: string }} Task
 */

/** @returns {Task[]} the scenarios that name a mutation */
function scenarioTasks() {
  const folder = join(dirname(scripts), 'scenarios');
  return readdirSync(folder).flatMap((file) => {
    const scenario = join(folder, file);
    const { mutation: name } = JSON.parse(readFileSync(scenario, 'utf8'));
    const mutation = mutations.find((one) => one.name === name);
    if (name !== undefined && mutation === undefined) throw new Error(`${file} names the unknown mutation '${name}'`);
    return mutation === undefined ? [] : [{ mutation, scenario }];
  });
}

const tasks = values.scenarios ? scenarioTasks() : mutations.map((mutation) => ({ mutation }));
const chosen = tasks.filter(
  ({ mutation: { name } }) => positionals.length === 0 || positionals.some((word) => name.includes(word)),
);
/** A mutation that needs longer for one seed hangs, which counts as a detection. */
const hangMs = 120_000;
const baselineSeeds = 20;

/** @typedef {{ found: { seed: number, checker: string, text: string } | null, runs: number, error?: string }} Result */

/**
 * @param {string} name of a mutation, or `none`
 * @param {string[]} what the options of find-violation.mjs for the seeds or the scenario
 * @returns {Promise<Result>}
 */
function find(name, what) {
  return new Promise((resolve, reject) => {
    const args = [join(scripts, 'find-violation.mjs'), name, ...what];
    const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'pipe'] });
    let output = '';
    let errors = '';
    let isHung = false;
    const hangs = () => {
      isHung = true;
      child.kill('SIGKILL');
    };
    let timer = setTimeout(hangs, hangMs);
    child.stdout.on('data', (chunk) => {
      output += chunk;
      clearTimeout(timer);
      timer = setTimeout(hangs, hangMs);
    });
    child.stderr.on('data', (chunk) => {
      errors += chunk;
    });
    child.on('close', (code) => {
      clearTimeout(timer);
      const done = output.split('\n').filter((line) => line !== '');
      const seed = Number(done.at(-1)?.slice('seed '.length));
      const failed = (text) => resolve({ found: { seed, checker: 'process', text }, runs: done.length });
      if (isHung) failed('hangs');
      else if (errors.includes('stale mutation')) reject(new Error(/stale mutation.*/.exec(errors)?.[0]));
      // No seed ran, so nothing was detected.
      else if (errors.includes('ERR_MODULE_NOT_FOUND')) reject(new Error('a module is missing: run npm run build'));
      else if (code !== 0) failed(`crashes: ${errors.trim().split('\n')[0]}`);
      else resolve(JSON.parse(done.at(-1) ?? 'null'));
    });
  });
}

/** Prints progress. With --markdown standard output contains only the table. */
const log = values.markdown ? console.error : console.log;

/** @param {number} count */
const seeds = (count) => ['--seeds', String(count), '--from', values.from, '--operations', values.operations];

/** @param {import('./mutations/edit.mjs').Mutation} mutation */
const modeOf = ({ model, isSlow, hasLimits }) =>
  model ? [`--model=${model}`] : isSlow ? ['--slow'] : hasLimits ? ['--limits'] : [];

const recordedRows = readFileSync(join(dirname(scripts), 'MUTATIONS.md'), 'utf8').split('\n');

/**
 * The seed that has detected a mutation before usually does so again, which saves the search.
 * @param {import('./mutations/edit.mjs').Mutation} mutation
 */
function seedsOf({ name, seeds: count }) {
  const recorded = recordedRows
    .find((row) => row.startsWith(`| ${name} |`))
    ?.split(' | ')
    .at(-2);
  return [...seeds(count), ...(recorded === undefined ? [] : ['--first', recorded])];
}

/**
 * Runs a mutation. A scenario must pass without it.
 *
 * @param {Task} task
 * @returns {Promise<Result>}
 */
async function runMutation({ mutation, scenario }) {
  const out = values.out === undefined ? [] : ['--out', values.out];
  if (mutation.test) {
    const file = ['--test', join(scripts, '../..', mutation.test)];
    if ((await find('none', file)).found !== null) throw new Error(`${mutation.test} fails without any mutation`);
    return find(mutation.name, file);
  }
  if (scenario === undefined)
    return find(mutation.name, [...seedsOf(mutation), ...modeOf(mutation), ...(mutation.model ? [] : out)]);
  const { found } = await find('none', ['--scenario', scenario]);
  if (found !== null) throw new Error(`${scenario} fails without any mutation: ${found.checker}: ${found.text}`);
  return find(mutation.name, ['--scenario', scenario, ...out]);
}

/**
 * @param {Result} result
 * @returns {string} the result as text
 */
function describe({ found, runs, error }) {
  if (error !== undefined) return error;
  if (found === null) return `NOT DETECTED in ${runs} runs`;
  return `${found.checker === 'unit test' ? '' : `seed ${found.seed}, `}${found.checker}: ${found.text.slice(0, 160)}`;
}

/**
 * @param {import('./mutations/edit.mjs').Mutation} mutation
 * @param {Result} result
 * @returns {string} a row of the table
 */
function rowOf({ name, why, seeds, script, test }, { found, error }) {
  if (test !== undefined && found !== null) return `| ${name} | ${why} | | | unit test |`;
  const bound = script === undefined ? seeds : `${seeds} (\`${script}\`)`;
  const detected = found?.seed ?? (error === undefined ? 'not detected' : 'stale');
  return `| ${name} | ${why} | ${bound} | ${detected} | ${found?.checker ?? ''} |`;
}

const startedMs = Date.now();
const waiting = [...chosen];
/** @type {Map<Task, Result>} */
const results = new Map();
const modes = new Set(values.scenarios ? [] : chosen.map(({ mutation }) => modeOf(mutation)[0]));
for (const mode of modes) {
  const { found } = await find('none', [...seeds(baselineSeeds), ...(mode ? [mode] : [])]);
  if (found !== null) {
    console.error(`sim:mutations: seed ${found.seed} fails without any mutation: ${found.checker}: ${found.text}`);
    process.exit(1);
  }
}
await Promise.all(
  Array.from({ length: Number(values.jobs) }, async () => {
    for (let task = waiting.shift(); task !== undefined; task = waiting.shift()) {
      const result = await runMutation(task).catch((error) => ({ found: null, runs: 0, error: String(error) }));
      results.set(task, result);
      log(`${task.mutation.name.padEnd(60)} ${describe(result)}`);
    }
  }),
);
if (values.markdown) {
  console.log('| Bug | Effect | Seeds | Detected at seed | Checker |\n| --- | --- | --: | --: | --- |');
  for (const task of chosen) {
    const result = results.get(task);
    if (result !== undefined) console.log(rowOf(task.mutation, result));
  }
}
const detected = [...results.values()].filter(({ found }) => found !== null).length;
const seedsRun = [...results.values()].reduce((sum, { runs }) => sum + runs, 0);
const tookSeconds = Math.round((Date.now() - startedMs) / 1000);
log(`${detected} of ${chosen.length} mutations detected, in ${seedsRun} seeds and ${tookSeconds} s`);
if (detected < chosen.length) process.exitCode = 1;
