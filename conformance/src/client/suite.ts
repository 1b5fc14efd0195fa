import { removeScratchDir, type ServerKind, scratchDir, serverProgram } from '@quorate/harness';
import { type Options, referencesOf } from '../options.ts';
import type { Report } from '../support/report.ts';
import { errorText } from '../support/text.ts';
import { contentionScenarios } from './contention-scenarios.ts';
import { keyValueScenarios } from './key-value-scenarios.ts';
import { lockScenarios } from './lock-scenarios.ts';
import { ProcessCluster } from './process-cluster.ts';
import { registrationScenarios } from './registration-scenarios.ts';
import type { Scenario } from './scenario.ts';
import { runSoak } from './soak.ts';
import { tokenScenarios } from './token-scenarios.ts';

const scenarios: readonly Scenario[] = [
  ...keyValueScenarios,
  ...lockScenarios,
  ...contentionScenarios,
  ...tokenScenarios,
  ...registrationScenarios,
];

/** Runs the client of the project against three members of each server kind, while members and connections fail. */
export async function runClientSuite(options: Options, report: Report): Promise<void> {
  const kinds = new Set<ServerKind>([options.serverUnderTest, ...referencesOf(options)]);
  for (const kind of kinds) {
    if (report.lacks(`client with ${kind}`, serverProgram(kind))) continue;
    for (const scenario of scenarios) {
      const name = `client with ${kind}: ${scenario.name}`;
      if (name.includes(options.filter)) await runScenario(kind, { ...scenario, name }, options, report);
    }
    const minutes = options.minutes;
    const name = `client with ${kind}: ${minutes} minutes with faults`;
    if (minutes === 0 || !name.includes(options.filter)) continue;
    const run = (cluster: ProcessCluster) =>
      runSoak(cluster, { minutes, seed: options.seed, report, hasStaleRenewals: kind !== 'quorate' });
    await runScenario(kind, { name, run }, options, report);
  }
}

async function runScenario(
  kind: ServerKind,
  { name, flags, run }: Scenario<ProcessCluster>,
  options: Options,
  report: Report,
): Promise<void> {
  const directory = scratchDir('client');
  let cluster: ProcessCluster | undefined;
  try {
    cluster = await ProcessCluster.start(kind, directory, flags);
    const figures = await run(cluster);
    if (typeof figures === 'string') report.note(`${name}: ${figures}`);
    report.pass(name);
  } catch (error) {
    const stack = error instanceof Error ? error.stack : undefined;
    report.fail(name, `${stack ?? errorText(error)}\n${options.verbose ? (cluster?.logTails() ?? '') : ''}`);
  } finally {
    await cluster?.close();
    if (!options.keep) removeScratchDir(directory);
  }
}
