// Checks whether the simulator detects the bugs of mutation-table.ts.
//
//     npm run sim:mutations                  runs each with its seed `detectedAt`, then with seeds from 1 on
//     npm run sim:mutations -- lease watch   only those with one of these words in their name
//     npm run sim:mutations -- --shard 2/3   only every third, from the second on
//     npm run sim:mutations -- --from 1000   starts with another seed
//     npm run sim:mutations -- --scenarios   with the scenarios of ../scenarios, each with the mutation that it names
//     npm run sim:mutations -- --out FOLDER  shrinks each failing scenario and writes it there
//     npm run sim:mutations -- --markdown    prints the results as a table
//
// The command fails unless a check detects every mutation, and passes without the mutation. See
// scripts/mutations/report.ts in the root folder for what counts as a detection.
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import type { Outcome } from '../../../scripts/mutations/run-mutant.ts';
import { Controls, describeOutcome } from '../../../scripts/mutations/run-mutant.ts';
import { checkMutation } from './check-mutation.ts';
import { mutations } from './mutation-table.ts';
import type { Mutation } from './mutations/edit.ts';

const scripts = dirname(fileURLToPath(import.meta.url));
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    from: { type: 'string', default: '1' },
    operations: { type: 'string', default: '400' },
    jobs: { type: 'string', default: '2' },
    shard: { type: 'string', default: '1/1' },
    scenarios: { type: 'boolean', default: false },
    out: { type: 'string' },
    markdown: { type: 'boolean', default: false },
  },
});
/** A mutation with the scenario file that must detect it, or seeds without one. */
export interface Task {
  mutation: Mutation;
  scenario?: string;
}

/** @returns the scenarios that name a mutation */
function scenarioTasks(): Task[] {
  const folder = join(dirname(scripts), 'scenarios');
  return readdirSync(folder).flatMap((file) => {
    const scenario = join(folder, file);
    const { mutation: name } = JSON.parse(readFileSync(scenario, 'utf8'));
    const mutation = mutations.find((one) => one.name === name);
    if (name !== undefined && mutation === undefined) throw new Error(`${file} names the unknown mutation '${name}'`);
    return mutation === undefined ? [] : [{ mutation: { ...mutation, seeds: 1 }, scenario }];
  });
}

const tasks: Task[] = values.scenarios ? scenarioTasks() : mutations.map((mutation) => ({ mutation }));
const [shard = 1, shards = 1] = values.shard.split('/').map(Number);
const chosen = tasks
  .filter(({ mutation: { name } }) => positionals.length === 0 || positionals.some((word) => name.includes(word)))
  .filter((_, index) => index % shards === shard - 1);
const jobs = Number(values.jobs);
if (chosen.length === 0 || !(jobs >= 1)) {
  console.error(`sim:mutations: ${chosen.length === 0 ? 'no mutation is selected' : '--jobs must be 1 or more'}`);
  process.exit(1);
}

/** Prints progress. With --markdown standard output contains only the table. */
const log = values.markdown ? console.error : console.log;

/** @returns a row of the table */
function rowOf({ name, why, seeds, script, test }: Mutation, outcome: Outcome): string {
  const bound = test !== undefined ? '' : script === undefined ? seeds : `${seeds} (\`${script}\`)`;
  const result =
    outcome.kind === 'detected'
      ? `${outcome.seed ?? ''} | ${outcome.checker}`
      : `${outcome.kind === 'passed' ? 'not detected' : outcome.kind} | `;
  return `| ${name} | ${why} | ${bound} | ${result} |`;
}

const startedMs = Date.now();
const waiting = [...chosen.entries()];
const controls = new Controls();
const options = { from: Number(values.from), operations: Number(values.operations), out: values.out };
const outcomes: Outcome[] = [];
await Promise.all(
  Array.from({ length: jobs }, async () => {
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      const [index, { mutation, scenario }] = next;
      const outcome = await checkMutation(mutation, { ...options, scenario }, controls);
      outcomes[index] = outcome;
      const hasShifted = outcome.kind === 'detected' && !values.scenarios && outcome.seed !== mutation.detectedAt;
      const note = hasShifted ? ` (detectedAt is ${mutation.detectedAt ?? 'missing'})` : '';
      log(`${mutation.name.padEnd(60)} ${describeOutcome(outcome)}${note}`);
    }
  }),
);
if (values.markdown) {
  console.log('| Bug | Effect | Seeds | Detected at seed | Checker |\n| --- | --- | --: | --: | --- |');
  for (const [index, { mutation }] of chosen.entries()) console.log(rowOf(mutation, outcomes[index] as Outcome));
}
const count = (kind: string) => outcomes.filter((outcome) => outcome.kind === kind).length;
const seedsRun = outcomes.reduce((sum, { runs }) => sum + runs, 0);
const tookSeconds = Math.round((Date.now() - startedMs) / 1000);
log(`${count('detected')} of ${chosen.length} mutations detected, in ${seedsRun} seeds and ${tookSeconds} s`);
if (count('detected') < chosen.length) {
  log(`${count('passed')} not detected, ${count('invalid')} invalid, ${count('inconclusive')} inconclusive`);
  process.exitCode = 1;
}
