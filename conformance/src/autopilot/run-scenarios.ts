import { renameSync } from 'node:fs';
import { removeScratchDir, serverProgram } from '@quorate/harness';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { errorText } from '../support/text.ts';
import type { AnySite, Scenario } from './scenario.ts';

interface Run<Place extends AnySite> {
  readonly options: Options;
  readonly report: Report;
  readonly concurrency: number;
  readonly newSite: () => Place;
}

/** Runs the scenarios that the options select, each on a site of its own. */
export async function runScenarios<Place extends AnySite>(
  scenarios: readonly Scenario<Place>[],
  run: Run<Place>,
): Promise<void> {
  const { filter, quick } = run.options;
  const queue = scenarios.filter(({ name, isQuick }) => name.includes(filter) && (isQuick === true || !quick));
  const work = async () => {
    for (let next = queue.shift(); next !== undefined; next = queue.shift()) await runScenario(next, run);
  };
  await Promise.all(Array.from({ length: run.concurrency }, work));
}

async function runScenario<Place extends AnySite>(
  { name, needs = [], keepsFailure, run }: Scenario<Place>,
  { options, report, newSite }: Run<Place>,
): Promise<void> {
  if (needs.includes('previous') && options.previous === undefined)
    return report.skip(name, 'it needs the option --previous');
  if (report.lacks(name, ...needs.filter((need) => need !== 'previous').map(serverProgram))) return;
  const site = newSite();
  let keptPath: string | undefined;
  try {
    await run(site, options);
    report.pass(name);
  } catch (error) {
    if (keepsFailure && !options.keep) keptPath = `${site.directory}-failed`;
    const kept = keptPath === undefined ? [] : [`The logs and directories are in ${keptPath}`];
    report.fail(name, [errorText(error), site.logTails(), ...kept].join('\n'));
  } finally {
    await site.close();
    if (keptPath !== undefined) renameSync(site.directory, keptPath);
    if (!options.keep) removeScratchDir(site.directory);
  }
}
