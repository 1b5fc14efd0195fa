// The mutation check finds out whether the tests of this package detect the classic mistakes in Raft of
// mutation-table.ts.
//
//     npm run raft:mutations                    runs all kinds of tests on each mutation (some minutes)
//     npm run raft:mutations -- --fast          stops at the first test that detects a mutation (under a minute)
//     npm run raft:mutations -- read lease      runs only the mutations with one of these words in their name
//
// There are four kinds of tests:
//
// - The random clusters of src/testing/cluster run with the seeds of an ordinary test run.
// - The scenario files run, with RAFT_TESTDATA also those of that folder.
// - The tests of the paper's claims are in src/testing/paper.
// - All other tests form the last kind.
//
// The check fails if no test detects a mutation, if the random clusters miss one that they should detect, or if a run
// is invalid or inconclusive. See scripts/mutations/report.ts in the root folder for what counts as a detection.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Edit } from '../../../scripts/mutations/edit.ts';
import type { Outcome } from '../../../scripts/mutations/run-mutant.ts';
import { Controls, describeOutcome, runMutant } from '../../../scripts/mutations/run-mutant.ts';
import { ROUNDS } from '../src/testing/cluster/seeds.ts';
import type { Mutation } from './mutation-table.ts';
import { mutations } from './mutation-table.ts';

/** @param path relative to this folder */
const pathOf = (path: string) => fileURLToPath(new URL(path, import.meta.url));
const sources = pathOf('../src');
/** A seed or a test of this package needs less than a second. */
const processorMsMax = 30_000;
const controls = new Controls();

const isFast = process.argv.includes('--fast');
const words = process.argv.slice(2).filter((argument) => !argument.startsWith('-'));
const chosen = mutations.filter(({ name }) => words.length === 0 || words.some((word) => name.includes(word)));
if (chosen.length === 0) {
  console.error('raft:mutations: no mutation has such a name');
  process.exit(1);
}

async function runClusters(edits: Edit[]) {
  const checksOf = (from: number, seeds: number) => ({
    search: { module: pathOf('find-seed.ts'), options: { from, seeds } },
    processorMsMax,
  });
  const outcome = await runMutant({ edits, ...checksOf(0, ROUNDS) });
  return controls.confirm(outcome, checksOf(outcome.seed ?? 0, 1));
}

/** @param pattern selects the test files */
async function runTests(edits: Edit[], pattern: RegExp) {
  const tests = readdirSync(sources, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.test.ts') && pattern.test(name.replaceAll('\\', '/')))
    .map((name) => join(sources, name))
    .sort();
  return controls.confirm(await runMutant({ edits, tests, processorMsMax }), { tests, processorMsMax });
}

/** Maps a kind of tests to the function that runs them. The tests of the packaging are left out. */
const kinds: Record<string, (edits: Edit[]) => Promise<Outcome>> = {
  clusters: runClusters,
  scenarios: (edits) => runTests(edits, /^testing\/golden/),
  paper: (edits) => runTests(edits, /^testing\/paper\//),
  others: (edits) => runTests(edits, /^(?!testing\/(?:golden|paper\/|cluster\/|package\/))/),
};

/** Runs the tests on a mutation, and returns the outcome of each kind that has run. */
async function check({ edits, clustersMayMiss }: Mutation) {
  const inPackage = edits.map((edit) => ({ ...edit, file: `raft/src/${edit.file}` }));
  const outcomes: Map<string, Outcome> = new Map();
  for (const [kind, run] of Object.entries(kinds)) {
    if (isFast && kind === 'clusters' && clustersMayMiss !== undefined) continue;
    const outcome = await run(inPackage);
    outcomes.set(kind, outcome);
    if (outcome.kind === 'invalid' || (isFast && outcome.kind !== 'passed')) break;
  }
  return outcomes;
}

function problemOf({ clustersMayMiss }: Mutation, outcomes: Map<string, Outcome>) {
  const verdicts = [...outcomes.values()].map(({ kind }) => kind);
  if (verdicts.includes('invalid')) return 'invalid';
  if (verdicts.includes('inconclusive')) return 'inconclusive';
  if (!verdicts.includes('detected')) return 'survives';
  if (outcomes.get('clusters')?.kind !== 'detected' && clustersMayMiss === undefined) return 'survives the clusters';
  return undefined;
}

/**
 * Returns a table with one line for each mutation: the number of seeds until one caught it, and the other kinds that
 * caught it.
 */
function tableOf(results: { name: string; outcomes: Map<string, Outcome> }[]) {
  const cell = (outcome: Outcome | undefined) => {
    if (outcome === undefined || outcome.kind === 'passed') return '-';
    if (outcome.kind !== 'detected') return outcome.kind;
    return outcome.seed === undefined ? 'yes' : `after ${outcome.runs}`;
  };
  const names = Object.keys(kinds);
  const rows = results.map(({ name, outcomes }) => [name, ...names.map((kind) => cell(outcomes.get(kind)))]);
  const counts = names.map((kind) => results.filter(({ outcomes }) => outcomes.get(kind)?.kind === 'detected').length);
  const table = [['', ...names], ...rows, ['caught by', ...counts.map(String)]];
  return table.map(
    ([name = '', ...cells]) =>
      name.padEnd(48) +
      cells
        .map((text) => text.padEnd(16))
        .join('')
        .trimEnd(),
  );
}

const results = [];
const problems = [];
for (const mutation of chosen) {
  const { name, why, clustersMayMiss } = mutation;
  const outcomes = await check(mutation);
  results.push({ name, outcomes });
  console.log(`${name}\n    ${why}`);
  for (const [kind, outcome] of outcomes)
    if (outcome.kind !== 'passed') console.log(`    ${kind.padEnd(9)} ${describeOutcome(outcome)}`);
  if (clustersMayMiss !== undefined) console.log(`    clusters may miss it: ${clustersMayMiss}`);
  const problem = problemOf(mutation, outcomes);
  if (problem !== undefined) problems.push(`${name}: ${problem}`);
}
console.log(`\n${tableOf(results).join('\n')}\n`);
for (const problem of problems) console.error(problem);
const outcome = problems.length === 0 ? 'all are caught' : `${problems.length} problems`;
console.log(`${chosen.length} mutations, ${outcome}${isFast ? ' (each only until something did)' : ''}`);
if (problems.length > 0) process.exitCode = 1;
