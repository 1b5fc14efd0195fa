import { readFileSync } from 'node:fs';
import { crashPoints, withoutFaults } from '../crash-points.ts';
import { drawScenario } from '../faults/draw-scenario.ts';
import { runScenario } from '../run.ts';
import type { Scenario } from '../scenario.ts';
import { readScenarioFile } from '../scenario-file.ts';
import { describeTotals } from '../totals.ts';
import { type Options, readOptions, usage } from './options.ts';
import { reportFailure, reportFaults, reportViolations } from './report-failure.ts';
import { type FailedRun, runMany } from './run-many.ts';
import { runModelSeeds } from './run-model-seeds.ts';
import { makeSimulationDeps } from './simulation-deps.ts';

// A reader of the trace may close the pipe early, as `head` does.
process.stdout.on('error', (error) => {
  if (!('code' in error) || error.code !== 'EPIPE') throw error;
  process.exit();
});

/** Reads the command line; exits with the usage text when it is invalid. */
function optionsOrUsage(): Options {
  try {
    return readOptions(process.argv.slice(2));
  } catch (error) {
    console.error(`sim: ${(error as Error).message}\n\n${usage}`);
    process.exit(2);
  }
}

function readScenario(path: string): Scenario {
  try {
    const { why, scenario } = readScenarioFile(readFileSync(path, 'utf8'));
    if (why !== '') console.log(why);
    return scenario;
  } catch (error) {
    console.error(`sim: cannot read ${path}: ${(error as Error).message}`);
    process.exit(2);
  }
}

async function runOne(scenario: Scenario, trace: boolean): Promise<boolean> {
  const startedMs = performance.now();
  const result = await runScenario(
    scenario,
    makeSimulationDeps(trace ? (line) => process.stdout.write(line) : undefined),
  );
  const tookMs = Math.round(performance.now() - startedMs);
  const counts = `${result.acknowledged} acknowledged, ${result.unknown} unknown, ${result.history.log.length} entries`;
  const simulation = `${Math.round(result.durationMs)} ms simulated in ${tookMs} ms, ${result.events} events`;
  console.log(`seed ${scenario.seed}: ${counts}, ${simulation}, trace ${result.traceHash}`);
  if (result.violations.length === 0) return true;
  reportViolations(result.violations);
  reportFaults(scenario.faults);
  return false;
}

function* drawScenarios(first: number, count: number): Generator<Scenario> {
  for (let seed = first; seed < first + count; seed++) yield drawScenario(seed, options);
}

/** Runs all scenarios and writes the failing ones to files. `noun` is the plural that the summary uses for them. */
async function runAll(
  scenarios: Iterator<Scenario>,
  noun: string,
  nameOf: (failed: FailedRun) => string,
): Promise<boolean> {
  const endMs = minutes === undefined ? Number.POSITIVE_INFINITY : performance.now() + minutes * 60_000;
  const mayContinue = (failures: number) => performance.now() < endMs && !(stop && failures > 0);
  const { totals, failed, tookMs } = await runMany(scenarios, jobs, mayContinue);
  console.log(describeTotals(totals));
  const which = failed.length === 0 ? '' : `: ${failed.map(nameOf).join(', ')}`;
  console.log(`${failed.length} of ${totals.runs} ${noun} failed, in ${(tookMs / 1000).toFixed(1)} s${which}`);
  for (const one of failed) {
    if (stop) console.log(`${nameOf(one)} ${one.violations[0]?.checker}: ${one.violations[0]?.text}`);
    else await reportFailure(nameOf(one), one, out);
  }
  return failed.length === 0;
}

const nameOfSeed = ({ scenario }: FailedRun) => `seed-${scenario.seed}`;
const nameOfCrashPoint = ({ scenario, index }: FailedRun) => `seed-${scenario.seed}-crash-${index}`;

/** Runs a scenario again and again, with a crash at each of its crash points. */
async function runCrashes(drawn: Scenario, stride: number): Promise<boolean> {
  const scenario = withoutFaults(drawn);
  const { activity, violations } = await runScenario(scenario, makeSimulationDeps());
  reportViolations(violations);
  const passed = await runAll(crashPoints(scenario, activity, stride), 'crashes', nameOfCrashPoint);
  return passed && violations.length === 0;
}

function run(): Promise<boolean> {
  const model = (['client', 'replica', 'autopilot', 'backup', 'disks'] as const).find((name) => options[name]);
  if (model !== undefined) return runModelSeeds(model, options);
  const { scenario, seed, everyCrash, from, seeds } = options;
  if (scenario !== undefined) return runOne(readScenario(scenario), options.trace);
  if (seed === undefined) {
    const count = minutes === undefined ? seeds : Number.MAX_SAFE_INTEGER;
    return runAll(drawScenarios(from, count), 'seeds', nameOfSeed);
  }
  const drawn = drawScenario(seed, options);
  return everyCrash === undefined ? runOne(drawn, options.trace) : runCrashes(drawn, everyCrash);
}

const options = optionsOrUsage();
const { minutes, jobs, stop, out } = options;
if (options.help) console.log(usage);
else if (!(await run())) process.exitCode = 1;
