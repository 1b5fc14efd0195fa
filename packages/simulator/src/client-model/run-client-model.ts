import { chance, pick, sourceOf } from '@quorate/simulated-io';
import { SimulatedCluster, type SimulationDeps } from '../cluster/simulated-cluster.ts';
import { hasResolved } from '../has-resolved.ts';
import type { Violation } from '../history/history.ts';
import type { Scenario } from '../scenario.ts';
import { defaultScenario } from '../scenario-file.ts';
import { dataPrefix } from './change-log.ts';
import { counterKey, increment, readRange, writeBurst } from './key-activities.ts';
import { fencedPrefix, hold, observe, queueNames, useLease } from './lock-activities.ts';
import { Model } from './model.ts';
import { Operator } from './operator.ts';
import { Program } from './program.ts';
import { mirrorKeys, watchKeys } from './watch-activities.ts';

export interface ModelResult {
  readonly violations: readonly Violation[];
  /** Counts how often each checker has run. */
  readonly checks: Readonly<Record<string, number>>;
}

const activities = [
  ...[writeBurst, writeBurst, watchKeys, watchKeys, watchKeys, hold, hold, hold],
  ...[mirrorKeys, increment, readRange, observe, useLease],
];
/** Calls end and abandoned leases expire within this time after the last activity has begun. */
const settleMs = 7_000;
const limitMs = 120_000;

/** Runs random programs with the client library against a simulated cluster, and checks the promises of the library. */
export async function runClientModel(seed: number, deps: SimulationDeps): Promise<ModelResult> {
  // Most promises do not depend on the number of members, and one member is faster.
  const members = pick(sourceOf(seed, 'members'), [1, 1, 3]);
  const flags = Array.from({ length: members }, () => ['--heartbeat-interval=100', '--election-timeout=500']);
  const scenario: Scenario = { ...defaultScenario(members), seed, members, flags };
  const model = new Model(new SimulatedCluster(scenario, deps));
  const work = run(model, scenario).catch((error: Error) => model.check('simulator', false, String(error.stack)));
  model.check('liveness', await model.cluster.scheduler.run(hasResolved(work), limitMs), 'the run does not end');
  return { violations: [...model.violations, ...model.cluster.violations], checks: model.checks };
}

async function run(model: Model, scenario: Scenario): Promise<void> {
  const { scheduler } = model.cluster;
  const operator = new Operator(model, scenario);
  await operator.startCluster();
  const running = Promise.all([0, 1].map((slot) => runPrograms(model, scenario.seed, `program${slot}`)));
  await operator.disturb();
  model.isEnding = true;
  const programs = await running;
  await scheduler.delay(settleMs);
  await operator.readLog(`${dataPrefix}last`);
  await scheduler.delay(300);
  for (const check of model.finalChecks) check();
  checkLogs(model);
  await Promise.all(programs.map((program) => program.close()));
}

/**
 * Begins activities until the end of the run. A new program replaces one that has closed its client.
 * @returns the last program
 */
async function runPrograms(model: Model, seed: number, name: string): Promise<Program> {
  const random = sourceOf(seed, name);
  for (let number = 0; ; number++) {
    const program = new Program(model, `${name}.${number}`, random, chance(random, 0.3));
    while (!program.isClosed) {
      if (model.isEnding) return program;
      program.start(pick(random, activities));
      program.sometime(0.02, () => void program.close());
      await program.pause(250);
    }
  }
}

function checkLogs(model: Model): void {
  for (const { changes } of model.logs) {
    const numbersOf = (key: string) => changes.filter((one) => one.key === key).map(({ value }) => Number(value));
    const counts = numbersOf(counterKey);
    // An update that spans a restore may find another value at the revision that it has read.
    if (model.logs.length === 1)
      model.check(
        'update',
        counts.every((count, i) => count === i + 1),
        `the counter was ${counts}`,
      );
    for (const name of queueNames) {
      const tokens = numbersOf(fencedPrefix + name);
      model.check(
        'fencing',
        tokens.every((token, i) => token >= (tokens[i - 1] ?? 0)),
        `the tokens of ${name} were ${tokens}`,
      );
    }
  }
}
