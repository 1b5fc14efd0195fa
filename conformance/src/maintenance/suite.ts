import { removeScratchDir, type ServerKind, scratchDir, serverProgram } from '@quorate/harness';
import type { Options } from '../options.ts';
import { Cluster, type ClusterOptions } from '../support/cluster.ts';
import type { Report } from '../support/report.ts';
import { errorText } from '../support/text.ts';
import { corruptionScenarios } from './corruption.ts';
import { downgradeScenarios } from './downgrade.ts';
import { limitScenarios } from './limits.ts';
import { newerReleaseChecks } from './newer-release.ts';
import { overloadScenarios } from './overload.ts';
import { peerRequestScenarios } from './peer-requests.ts';
import type { ReleaseCheck } from './release-check.ts';
import type { Scenario } from './scenario.ts';
import { warningScenarios } from './warnings.ts';
import { killedDowngradeCheck, wayBackCheck } from './way-back.ts';

const scenarios: readonly Scenario[] = [
  ...downgradeScenarios,
  ...corruptionScenarios,
  ...limitScenarios,
  ...overloadScenarios,
  ...warningScenarios,
  ...peerRequestScenarios,
];

const releaseChecks: readonly ReleaseCheck[] = [wayBackCheck, killedDowngradeCheck, ...newerReleaseChecks];

async function withCluster<Result>(
  options: Omit<ClusterOptions, 'directory'>,
  keep: boolean,
  work: (cluster: Cluster, directory: string) => Promise<Result>,
): Promise<Result> {
  const directory = scratchDir('maintenance');
  let cluster: Cluster | undefined;
  try {
    cluster = await Cluster.start({ ...options, directory });
    return await work(cluster, directory);
  } catch (error) {
    if (cluster === undefined) throw error;
    throw new Error(`${options.kinds.join(', ')}: ${errorText(error)}\n${cluster.logTails()}`);
  } finally {
    await cluster?.close();
    if (!keep) removeScratchDir(directory);
  }
}

function runScenario(scenario: Scenario, kind: ServerKind, keep: boolean, report: Report): Promise<string[]> {
  const options = { kinds: scenario.kinds?.(kind) ?? [kind], extraArgs: () => scenario.args ?? [] };
  return withCluster(options, keep, (cluster) =>
    scenario.run(cluster, (text) => report.note(`${scenario.name}, ${kind}: ${text}`)),
  );
}

async function runReleaseChecks({ filter, keep }: Options, report: Report): Promise<void> {
  for (const check of releaseChecks) {
    const name = `maintenance ${check.name}`;
    if (!name.includes(filter) || report.lacks(name, ...check.needs())) continue;
    await report.check(name, () => withCluster({ kinds: check.kinds(), extraArgs: check.args }, keep, check.run));
  }
}

/**
 * Compares maintenance: background jobs of members, and operations of operators. Each scenario runs with each server
 * kind and must give the same lines.
 */
export async function runMaintenanceSuite(options: Options, report: Report): Promise<void> {
  const { reference, serverUnderTest, keep } = options;
  if (report.lacks('maintenance', serverProgram(reference))) return;
  for (const scenario of scenarios) {
    const name = `maintenance ${scenario.name}`;
    if (!name.includes(options.filter)) continue;
    await report.guard(name, async () => {
      const wanted = scenario.expected.join('\n');
      const expected = (await runScenario(scenario, reference, keep, report)).join('\n');
      const found = (await runScenario(scenario, serverUnderTest, keep, report)).join('\n');
      if (expected !== wanted) report.fail(`${name}: the reference`, `expected\n${wanted}\nfound\n${expected}`);
      else if (found === expected) report.pass(name);
      else report.fail(name, `${reference} gives\n${expected}\n${serverUnderTest} gives\n${found}`);
    });
  }
  if (serverUnderTest === 'quorate') await runReleaseChecks(options, report);
}
