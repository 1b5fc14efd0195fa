import { removeScratchDir, type ServerKind, scratchDir, serverProgram } from '@quorate/harness';
import type { Options } from '../options.ts';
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
  try {
    return await scenario.run(kind, directory, (text) => report.note(`${scenario.name}, ${kind}: ${text}`));
  } finally {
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
    try {
      const expected = await runScenario(scenario, reference, keep, report);
      const found = await runScenario(scenario, serverUnderTest, keep, report);
      if (expected.join('\n') !== scenario.expected.join('\n')) {
        report.fail(
          `${name}: the reference`,
          `expected\n${scenario.expected.join('\n')}\nfound\n${expected.join('\n')}`,
        );
      } else if (found.join('\n') === expected.join('\n')) report.pass(name);
      else
        report.fail(name, `${reference} gives\n${expected.join('\n')}\n${serverUnderTest} gives\n${found.join('\n')}`);
    } catch (error) {
      report.fail(name, errorText(error));
    }
  }
}
