// Runs the simulator on seeds until one fails. This module runs in the process of a mutation; see check-mutation.mjs.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { hasCode } from '@quorate/base';
import { verdictOfError } from '../../../scripts/mutations/report.mjs';
import {
  drawScenario,
  failureFile,
  models,
  readScenarioFile,
  runScenario,
  shrink,
  writeScenarioFile,
} from '../dist/index.js';
import { makeSimulationDeps } from '../dist/node/simulation-deps.js';

/**
 * Each seed runs the model test `model`, or the file `scenario`, or else a scenario that is drawn with `draw`. With
 * `out`, the search shrinks the failing scenario and writes it to a folder as a regression scenario.
 * @typedef {{ seeds: number[], model?: string, scenario?: string, draw: Parameters<typeof drawScenario>[1],
 *   out?: { folder: string, name: string, why: string } | undefined }} Search
 */
/** @typedef {import('../dist/index.js').Scenario} Scenario */

// A mutation may leave a rejected promise without a handler when its node has crashed. That does not end the run.
process.on('unhandledRejection', (error) => {
  let cause = error;
  while (cause instanceof Error && !hasCode(cause, 'io/stopped')) ({ cause } = cause);
  if (!hasCode(cause, 'io/stopped')) throw error;
});

/**
 * @param {Scenario} failing
 * @param {string} checker
 * @param {NonNullable<Search['out']>} out
 * @param {Parameters<typeof shrink>[2]} run
 */
async function writeFailure(failing, checker, { folder, name, why }, run) {
  const shrunk = await shrink(failing, checker, run);
  if (shrunk === undefined) throw new Error(`seed ${failing.seed} does not fail again`);
  const file = failureFile(failing, shrunk.violation, shrunk.scenario);
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, `${name.replaceAll(' ', '-')}.json`), writeScenarioFile({ ...file, why, mutation: name }));
}

/**
 * @param {Search} options
 * @param {(seed: number) => void} onSeed
 * @returns {Promise<import('../../../scripts/mutations/report.mjs').Verdict>}
 */
export async function search({ seeds, model, scenario: path, draw, out }, onSeed) {
  const stored = path === undefined ? undefined : readScenarioFile(readFileSync(path, 'utf8')).scenario;
  /** @param {Scenario} scenario */
  const run = async (scenario) => {
    onSeed(scenario.seed);
    const deps = makeSimulationDeps();
    return (await (model ? models[model](scenario.seed, deps) : runScenario(scenario, deps))).violations;
  };
  for (const seed of seeds) {
    const scenario = stored === undefined ? drawScenario(seed, draw) : { ...stored, seed };
    const [violation] = await run(scenario);
    if (violation === undefined) continue;
    const { checker, text } = violation;
    // A model test reports an error of its own code under this name.
    if (checker === 'simulator') return verdictOfError(text);
    if (out !== undefined && model === undefined) await writeFailure(scenario, checker, out, run);
    return { kind: 'detected', checker, text };
  }
  return { kind: 'passed' };
}
