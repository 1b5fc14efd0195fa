import type { Options } from '../options.ts';
import { serverProgram } from '../support/programs.ts';
import type { Report } from '../support/report.ts';
import { removeScratchDir, scratchDir } from '../support/server.ts';
import { errorText } from '../support/text.ts';
import { doctorScenarios } from './doctor-scenarios.ts';
import { historyScenarios } from './history-scenarios.ts';
import { repairScenarios } from './repair-scenarios.ts';
import type { Scenario } from './scenario.ts';
import { Site } from './site.ts';
import { spaceScenarios } from './space-scenarios.ts';
import { strangerScenarios } from './stranger-scenarios.ts';
import { upgradeScenarios } from './upgrade-scenarios.ts';
import { walScenarios } from './wal-scenarios.ts';

/** The scenarios wait for timeouts most of the time. */
const concurrency = 2;

/** Puts members with the autopilot into situations in which a wrong decision loses data, and follows their advice literally. */
export async function runAutopilotSuite(options: Options, report: Report): Promise<void> {
  const queue = [
    historyScenarios,
    strangerScenarios,
    repairScenarios,
    upgradeScenarios,
    walScenarios,
    spaceScenarios,
    doctorScenarios,
  ]
    .flat()
    .filter(({ name, isQuick }) => name.includes(options.filter) && (isQuick === true || !options.quick));
  const work = async () => {
    for (let next = queue.shift(); next !== undefined; next = queue.shift()) await runScenario(next, options, report);
  };
  await Promise.all(Array.from({ length: concurrency }, work));
}

async function runScenario({ name, needs = [], run }: Scenario, options: Options, report: Report): Promise<void> {
  const [missing] = needs.flatMap((kind) => {
    if (kind === 'previous') return options.previous === undefined ? ['it needs the option --previous'] : [];
    const program = serverProgram(kind);
    return program.found ? [] : [program.reason];
  });
  if (missing !== undefined) return report.skip(name, missing);
  const site = new Site(scratchDir('autopilot'));
  try {
    await run(site, options);
    report.pass(name);
  } catch (error) {
    report.fail(name, [errorText(error), ...site.machines.map((machine) => machine.logTail())].join('\n'));
  } finally {
    await site.close();
    if (!options.keep) removeScratchDir(site.directory);
  }
}
