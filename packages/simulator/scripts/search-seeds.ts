// Runs the simulator on seeds until one fails. This module runs in the process of a mutation; see check-mutation.ts.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { hasCode } from '@quorate/base';
import type { Verdict } from '../../../scripts/mutations/report.ts';
import { verdictOfError } from '../../../scripts/mutations/report.ts';
import type { Scenario } from '../src/index.ts';
import {
  drawScenario,
  failureFile,
  models,
  readScenarioFile,
  runScenario,
  shrink,
  writeScenarioFile,
} from '../src/index.ts';
import { makeSimulationDeps } from '../src/node/simulation-deps.ts';

/**
 * Each seed runs the model test `model`, or the file `scenario`, or else a scenario that is drawn with `draw`. With
 * `out`, the search shrinks the failing scenario and writes it to a folder as a regression scenario.
 */
export interface Search {
  seeds: number[];
  model?: keyof typeof models;
  scenario?: string;
  draw: Parameters<typeof drawScenario>[1];
  out?: { folder: string; name: string; why: string } | undefined;
}

// A mutation may leave a rejected promise without a handler when its node has crashed. That does not end the run.
process.on('unhandledRejection', (error) => {
  let cause = error;
  while (cause instanceof Error && !hasCode(cause, 'io/stopped')) ({ cause } = cause);
  if (!hasCode(cause, 'io/stopped')) throw error;
});

async function writeFailure(
  failing: Scenario,
  checker: string,
  { folder, name, why }: NonNullable<Search['out']>,
  run: Parameters<typeof shrink>[2],
) {
  const shrunk = await shrink(failing, checker, run);
  if (shrunk === undefined) throw new Error(`seed ${failing.seed} does not fail again`);
  const file = failureFile(failing, shrunk.violation, shrunk.scenario);
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, `${name.replaceAll(' ', '-')}.json`), writeScenarioFile({ ...file, why, mutation: name }));
}

export async function search(
  { seeds, model, scenario: path, draw, out }: Search,
  onSeed: (seed: number) => void,
): Promise<Verdict> {
  const stored = path === undefined ? undefined : readScenarioFile(readFileSync(path, 'utf8')).scenario;
  const run = async (scenario: Scenario) => {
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
