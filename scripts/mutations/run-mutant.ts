// Runs checks on a mutation of the product, and decides whether they have detected it. The mutation changes the
// modules while a process of its own loads them, so the sources never contain it.
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { testEnvironment } from '../test-environment.ts';
import type { Edit } from './edit.ts';
import { killGroup } from './kill-group.ts';
import type { Report, Verdict } from './report.ts';

/**
 * A run has either `tests`, which are paths of test files, or a `search`. The module of a search exports
 * `async search(options, onSeed)`, which calls `onSeed` before each seed and returns a verdict.
 *
 * A seed or test that uses `processorMsMax` of processor time is an endless loop. A run that makes no progress for
 * `silenceMsMax` of real time is inconclusive.
 */
export interface Run {
  edits: Edit[];
  tests?: string[];
  search?: { module: string; options: object };
  processorMsMax?: number;
  silenceMsMax?: number;
}

/** `seed` is the last seed that has started, and `runs` is the number of such seeds. */
export type Outcome = Verdict & { seed?: number; runs: number };

const defaultLimits = { processorMsMax: 120_000, silenceMsMax: 15 * 60_000 };
/** Without a mutation, a seed or test must stay this many times below the limit of an endless loop. */
const controlMargin = 2;

function spawnMutant(run: Run) {
  const args = [
    `--test-reporter=${new URL('test-reporter.ts', import.meta.url)}`,
    fileURLToPath(new URL('mutant.ts', import.meta.url)),
    JSON.stringify({ ...run, parentPid: process.pid }),
  ];
  // With NODE_TEST_CONTEXT, node:test ignores the reporter.
  const { NODE_TEST_CONTEXT, ...env } = testEnvironment;
  const detached = process.platform !== 'win32';
  return spawn(process.execPath, args, { env, detached, stdio: ['ignore', 'ignore', 'pipe', 'pipe'] });
}

/** Runs the checks once. No process of the run remains when the promise resolves. */
export function runMutant(run: Run): Promise<Outcome> {
  const { processorMsMax, silenceMsMax } = { ...defaultLimits, ...run };
  const child = spawnMutant({ ...run, processorMsMax });
  const unloaded = new Set(run.edits.map(({ file }) => file));
  let position: { seed?: number; runs: number } = { runs: 0 };
  let outcome: Outcome | undefined;
  let errors = '';

  const end = (verdict: Verdict) => {
    const isUnproven = unloaded.size > 0 && (verdict.kind === 'detected' || verdict.kind === 'passed');
    outcome ??= isUnproven
      ? { kind: 'invalid', text: `the run has not loaded ${[...unloaded].join(', ')}`, ...position }
      : { ...verdict, ...position };
    if (child.pid !== undefined) killGroup(child.pid);
  };
  const timer = setTimeout(
    () => end({ kind: 'inconclusive', text: `no progress in ${silenceMsMax} ms` }),
    silenceMsMax,
  );
  createInterface(child.stdio[3] as Readable).on('line', (line) => {
    const message: Report = JSON.parse(line);
    timer.refresh();
    if (message.kind === 'loaded') unloaded.delete(message.file);
    else if (message.kind === 'seed') position = { seed: message.seed, runs: position.runs + 1 };
    else if (message.kind !== 'progress') end(message);
  });
  child.stderr?.on('data', (chunk) => {
    errors = `${errors}${chunk}`.slice(-10_000);
  });
  child.on('error', (error) => end({ kind: 'inconclusive', text: String(error) }));
  // A process that a test has started may hold the pipes open.
  child.on('exit', () => killGroup(child.pid as number));
  return new Promise((resolve) => {
    child.on('close', (code, signal) => {
      clearTimeout(timer);
      const reason = /^.*error.*$/im.exec(errors)?.[0] ?? 'no result';
      const text = `the process has ended with ${signal ?? `code ${code}`}: ${reason}`;
      resolve(outcome ?? { kind: 'inconclusive', text, ...position });
    });
  });
}

/** Runs checks without a mutation, and remembers the results, because many mutations share a seed or a test file. */
export class Controls {
  #outcomes: Map<string, Promise<Outcome>> = new Map();

  /** Returns the outcome of a mutation, but a detection only if the same checks pass without the mutation. */
  async confirm(outcome: Outcome, checks: Omit<Run, 'edits'>): Promise<Outcome> {
    if (outcome.kind !== 'detected') return outcome;
    const key = JSON.stringify([checks.tests, checks.search]);
    const processorMsMax = (checks.processorMsMax ?? defaultLimits.processorMsMax) / controlMargin;
    const running = this.#outcomes.get(key) ?? runMutant({ ...checks, edits: [], processorMsMax });
    this.#outcomes.set(key, running);
    const control = await running;
    if (control.kind === 'passed') return outcome;
    return { kind: 'inconclusive', text: `the check fails without the mutation: ${control.text}`, runs: outcome.runs };
  }
}

export function describeOutcome(outcome: Outcome) {
  if (outcome.kind === 'passed') return `NOT DETECTED${outcome.runs > 0 ? ` in ${outcome.runs} runs` : ''}`;
  const seed = outcome.seed === undefined ? '' : `seed ${outcome.seed}, `;
  if (outcome.kind === 'detected') return `${seed}${outcome.checker}: ${outcome.text.split('\n')[0]?.slice(0, 160)}`;
  return `${outcome.kind.toUpperCase()}: ${seed}${outcome.text}`;
}
