import { runScenarios } from '../autopilot/run-scenarios.ts';
import { labNeeds } from '../lab/host.ts';
import { Page } from '../lab/page.ts';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { Machines } from './machines.ts';
import { productionScenarios } from './scenarios.ts';

/** Runs the commands of docs/production.md in the lab. */
export async function runProductionSuite(options: Options, report: Report): Promise<void> {
  if (options.quick) return report.skip('production', 'the suite has no quick form');
  if (report.lacks('production', ...labNeeds())) return;
  const page = new Page('production');
  await runScenarios(productionScenarios(page, report), {
    options,
    report,
    concurrency: 1,
    newSite: () => new Machines(),
  });
  if (options.filter === '' && report.failureCount === 0)
    report.verdict('every command of the page runs', page.untaken);
}
