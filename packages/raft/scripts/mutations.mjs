// The mutation check finds out whether the tests of this package detect the classic mistakes in Raft of
// mutation-table.mjs.
//
//     npm run raft:mutations                    runs all kinds of tests on each mutation (some minutes)
//     npm run raft:mutations -- --fast          stops at the first test that detects a mutation (under a minute)
//     npm run raft:mutations -- read lease      runs only the mutations with one of these words in their name
//
// Each mutation is applied to a copy of the built library and its tests in a temporary folder, so the sources need no
// hooks for it. There are four kinds of tests:
//
// - The random clusters of src/testing/cluster run with the seeds of an ordinary test run.
// - The scenario files run, with RAFT_TESTDATA also those of that folder.
// - The tests of the paper's claims are in src/testing/paper.
// - All other tests form the last kind.
//
// The check fails if no test detects a mutation, if the random clusters miss one that they should detect, or if the
// text to replace does not occur exactly once any more.
import { spawn } from 'node:child_process';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ROUNDS, STEPS } from '../dist/testing/cluster/seeds.js';
import { edited, mutations } from './mutation-table.mjs';

const scripts = dirname(fileURLToPath(import.meta.url));
const packageFolder = dirname(scripts);
/** A mutated build that prints nothing for this time counts as hung. */
const SILENCE_MS = 60_000;
const BASELINE_SEEDS = 100;

const isFast = process.argv.includes('--fast');
const words = process.argv.slice(2).filter((argument) => !argument.startsWith('-'));
const chosen = mutations.filter(({ name }) => words.length === 0 || words.some((word) => name.includes(word)));

/**
 * Runs Node. `shouldStop` gets all output so far, and the process is killed when it returns true. Returns the output
 * and the exit.
 */
function runNode(args, shouldStop) {
  return new Promise((resolve) => {
    const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'pipe'] });
    let output = '';
    let isHung = false;
    let timer;
    const watch = () => {
      clearTimeout(timer);
      timer = setTimeout(() => {
        isHung = true;
        child.kill('SIGKILL');
      }, SILENCE_MS);
    };
    const onData = (chunk) => {
      output += chunk;
      watch();
      if (shouldStop(output)) child.kill('SIGKILL');
    };
    watch();
    child.stdout.on('data', onData);
    child.stderr.on('data', onData);
    child.on('close', (code) => {
      clearTimeout(timer);
      resolve({ output, isHung, code });
    });
  });
}

/** Returns a text about the first seed that fails, or undefined if none fails. */
async function runClusters(folder, seeds) {
  const args = [join(scripts, 'find-seed.mjs'), join(folder, 'dist'), String(seeds), String(STEPS)];
  const { output, isHung, code } = await runNode(args, () => false);
  if (isHung) return 'hangs';
  const last = output.trim().split('\n').at(-1);
  if (code !== 0) return `crashes: ${last}`;
  const found = JSON.parse(last);
  return found === null ? undefined : `seed ${found.seed}, event ${found.events}: ${found.text}`;
}

/** Returns the name of the first test that fails, or undefined if none fails. */
async function runTests(folder, files) {
  if (files.length === 0) return undefined;
  const firstFailed = (output) => /^\s*not ok \d+ - (.*)\n/m.exec(output)?.[1];
  const args = ['--test', '--test-reporter=tap', ...files.map((file) => join(folder, 'dist', file))];
  const { output, isHung, code } = await runNode(args, (text) => firstFailed(text) !== undefined);
  if (isHung) return 'hangs';
  return firstFailed(output) ?? (code === 0 ? undefined : 'crashes');
}

function testFiles(folder, pattern) {
  const names = readdirSync(join(folder, 'dist'), { recursive: true }).map((name) => name.replaceAll('\\', '/'));
  return names.filter((name) => name.endsWith('.test.js') && pattern.test(name)).sort();
}

/**
 * Maps a kind of tests to the function that runs them on a copy of the package. Tests of documents and packaging are
 * left out.
 */
const kinds = {
  clusters: (folder) => runClusters(folder, ROUNDS),
  scenarios: (folder) => runTests(folder, testFiles(folder, /^testing\/golden/)),
  paper: (folder) => runTests(folder, testFiles(folder, /^testing\/paper\/(?!claims)/)),
  others: (folder) => runTests(folder, testFiles(folder, /^(?!testing\/(?:golden|paper\/|cluster\/|package\/))/)),
};

/** Copies the build and the test data, and applies the edits. Returns the folder, or undefined if an edit is stale. */
function copyOf(edits) {
  const folder = mkdtempSync(join(tmpdir(), 'raft-mutant-'));
  const isWanted = (path) => !/\.(map|ts)$|tsbuildinfo/.test(path);
  for (const name of ['dist', 'testdata', 'package.json']) {
    cpSync(join(packageFolder, name), join(folder, name), { recursive: true, filter: isWanted });
  }
  // The tests import the harness.
  symlinkSync(join(packageFolder, '..', '..', 'node_modules'), join(folder, 'node_modules'), 'junction');
  for (const edit of edits) {
    const path = join(folder, 'dist', edit.file);
    const text = edited(readFileSync(path, 'utf8'), edit);
    if (text === undefined) {
      rmSync(folder, { recursive: true });
      return undefined;
    }
    writeFileSync(path, text);
  }
  return folder;
}

/**
 * Runs the tests on a mutation. Returns the test or seed that caught it for each kind, or undefined if an edit is
 * stale.
 * @param {import('./mutation-table.mjs').Mutation} mutation
 */
async function check({ edits, clustersMayMiss }) {
  const folder = copyOf(edits);
  if (folder === undefined) return undefined;
  const caught = {};
  try {
    for (const [kind, run] of Object.entries(kinds)) {
      if (isFast && kind === 'clusters' && clustersMayMiss !== undefined) continue;
      const by = await run(folder);
      if (by !== undefined) caught[kind] = by;
      if (isFast && by !== undefined) break;
    }
  } finally {
    rmSync(folder, { recursive: true });
  }
  return caught;
}

/** Checks that all tests pass without a mutation. Otherwise the results would have no meaning. */
async function checkBaseline() {
  const folder = /** @type {string} */ (copyOf([]));
  for (const [kind, run] of Object.entries(kinds)) {
    const failed = await (kind === 'clusters' ? runClusters(folder, BASELINE_SEEDS) : run(folder));
    if (failed === undefined) continue;
    console.error(`raft:mutations: ${kind} fail without any mutation: ${failed}`);
    process.exit(1);
  }
  rmSync(folder, { recursive: true });
}

/**
 * Returns a table with one line for each mutation: the number of seeds until one caught it, and the other kinds that
 * caught it.
 */
function tableOf(results) {
  const cell = (caught, kind) => {
    const by = caught[kind];
    if (by === undefined) return '-';
    const seed = /^seed (\d+)/.exec(by)?.[1];
    return seed === undefined ? 'yes' : `after ${Number(seed) + 1}`;
  };
  const names = Object.keys(kinds);
  const rows = results.map(({ name, caught }) => [name, ...names.map((kind) => cell(caught, kind))]);
  const counts = names.map((kind) => results.filter(({ caught }) => caught[kind] !== undefined).length);
  const table = [['', ...names], ...rows, ['caught by', ...counts.map(String)]];
  return table.map(
    ([name, ...cells]) =>
      name.padEnd(48) +
      cells
        .map((text) => text.padEnd(16))
        .join('')
        .trimEnd(),
  );
}

await checkBaseline();
const results = [];
const problems = [];
for (const mutation of chosen) {
  const { name, why, clustersMayMiss } = mutation;
  const caught = await check(mutation);
  console.log(`${name}\n    ${why}`);
  if (caught === undefined) {
    problems.push(`${name}: stale, what it replaces is not there exactly once`);
    continue;
  }
  results.push({ name, caught });
  for (const [kind, by] of Object.entries(caught)) console.log(`    ${kind.padEnd(9)} ${by}`);
  if (clustersMayMiss !== undefined) console.log(`    clusters may miss it: ${clustersMayMiss}`);
  if (Object.keys(caught).length === 0) problems.push(`${name}: survives`);
  else if (caught.clusters === undefined && clustersMayMiss === undefined)
    problems.push(`${name}: survives the clusters`);
}
console.log(`\n${tableOf(results).join('\n')}\n`);
for (const problem of problems) console.error(problem);
const outcome = problems.length === 0 ? 'all are caught' : `${problems.length} problems`;
console.log(`${chosen.length} mutations, ${outcome}${isFast ? ' (each only until something did)' : ''}`);
process.exit(problems.length === 0 ? 0 : 1);
