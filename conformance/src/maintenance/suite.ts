import { removeScratchDir, type ServerKind, scratchDir, serverProgram } from '@quorate/harness';
import type { Options } from '../options.ts';
import { Cluster } from '../support/cluster.ts';
import type { Report } from '../support/report.ts';
import { errorText } from '../support/text.ts';
import { corruptionScenarios } from './corruption.ts';
import { downgradeScenarios } from './downgrade.ts';
import { limitScenarios } from './limits.ts';
import { overloadScenarios } from './overload.ts';
import { peerRequestScenarios } from './peer-requests.ts';
import type { Scenario } from './scenario.ts';
import { warningScenarios } from './warnings.ts';

const scenarios: readonly Scenario[] = [
  ...downgradeScenarios,
  ...corruptionScenarios,
  ...limitScenarios,
  ...overloadScenarios,
  ...warningScenarios,
  ...peerRequestScenarios,
];

async function runScenario(scenario: Scenario, kind: ServerKind, keep: boolean, report: Report): Promise<string[]> {
  const directory = scratchDir('maintenance');
  const kinds = scenario.kinds?.(kind) ?? [kind];
  let cluster: Cluster | undefined;
  try {
    cluster = await Cluster.start({ kinds, directory, extraArgs: () => scenario.args ?? [] });
    return await scenario.run(cluster, (text) => report.note(`${scenario.name}, ${kind}: ${text}`));
  } catch (error) {
    throw cluster === undefined ? error : new Error(`${kinds.join(', ')}: ${errorText(error)}\n${cluster.logTails()}`);
  } finally {
    await cluster?.close();
    if (!keep) removeScratchDir(directory);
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
}
