import { scratchDir } from '@quorate/harness';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { doctorScenarios } from './doctor-scenarios.ts';
import { historyScenarios } from './history-scenarios.ts';
import { moveScenarios } from './move-scenarios.ts';
import { recoverScenarios } from './recover-scenarios.ts';
import { repairScenarios } from './repair-scenarios.ts';
import { replacementScenarios } from './replacement-scenarios.ts';
import { runScenarios } from './run-scenarios.ts';
import { Site } from './site.ts';
import { spaceScenarios } from './space-scenarios.ts';
import { strangerScenarios } from './stranger-scenarios.ts';
import { upgradeScenarios } from './upgrade-scenarios.ts';
import { walScenarios } from './wal-scenarios.ts';

/** The scenarios wait for timeouts most of the time. */
const concurrency = 2;

/**
 * Puts members with the autopilot into situations in which a wrong decision loses data, and follows their advice
 * literally.
 */
export async function runAutopilotSuite(options: Options, report: Report): Promise<void> {
  const scenarios = [
    historyScenarios,
    strangerScenarios,
    repairScenarios,
    replacementScenarios,
    recoverScenarios,
    upgradeScenarios,
    walScenarios,
    spaceScenarios,
    doctorScenarios,
    moveScenarios,
  ].flat();
  await runScenarios(scenarios, { options, report, concurrency, newSite: () => new Site(scratchDir('autopilot')) });
}
