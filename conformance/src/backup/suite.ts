import { scratchDir } from '@quorate/harness';
import { runScenarios } from '../autopilot/run-scenarios.ts';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { BackupSite } from './backup-site.ts';
import { catchUpScenarios } from './catch-up-scenarios.ts';
import { clockScenarios } from './clock-scenarios.ts';
import { corruptionScenarios } from './corruption-scenarios.ts';
import { gapScenarios } from './gap-scenarios.ts';
import { proxyScenarios } from './proxy-scenarios.ts';
import { restoreScenarios } from './restore-scenarios.ts';
import { retentionScenarios } from './retention-scenarios.ts';
import { withEachServer } from './scenario.ts';
import { sharedTargetScenarios } from './shared-target-scenarios.ts';
import { upgradeScenarios } from './upgrade-scenarios.ts';

/** The scenarios wait for the intervals of the job most of the time. */
const concurrency = 4;

/** Puts `quorate backup` into situations in which a healthy job could save, keep or restore the wrong data. */
export async function runBackupSuite(options: Options, report: Report): Promise<void> {
  const run = { options, report, newSite: () => new BackupSite(scratchDir('backup')) };
  const scenarios = [
    retentionScenarios,
    clockScenarios,
    sharedTargetScenarios,
    corruptionScenarios,
    gapScenarios,
    proxyScenarios,
    restoreScenarios,
    upgradeScenarios,
  ].flat();
  await runScenarios(scenarios.flatMap(withEachServer), { ...run, concurrency });
  // These scenarios measure a time, so each runs alone.
  await runScenarios(catchUpScenarios.flatMap(withEachServer), { ...run, concurrency: 1 });
}
