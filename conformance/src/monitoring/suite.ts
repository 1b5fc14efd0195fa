import { readFileSync } from 'node:fs';
import { programOnPath, run, scratchDir } from '@quorate/harness';
import { runScenarios } from '../autopilot/run-scenarios.ts';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { faultScenarios } from './faults.ts';
import { runHealthyLoad } from './healthy-load.ts';
import { outageScenarios } from './outages.ts';
import { rulesPath } from './prometheus.ts';
import { WatchedSite } from './watched-site.ts';

/** The scenarios wait for their alerts most of the time. */
const concurrency = 4;

/** Checks the alert rules and the Grafana dashboard with a real Prometheus. */
export async function runMonitoringSuite(options: Options, report: Report): Promise<void> {
  if (report.lacks('suite monitoring', ...['prometheus', 'promtool', 'strace'].map(programOnPath))) return;
  const { exit, stdout, stderr } = await run('promtool', ['check', 'rules', '--lint-fatal', rulesPath]);
  report.verdict('promtool passes the rules', exit === 0 ? [] : [stdout + stderr]);
  const silent = new Set(readFileSync(rulesPath, 'utf8').match(/(?<=- alert: )\w+/g));
  const onFired = (name: string, description: string) => {
    if (silent.delete(name) && options.verbose) report.note(`      ${name}: ${description}`);
  };
  const settings = { options, report, concurrency, newSite: () => new WatchedSite(scratchDir('monitoring'), onFired) };
  await runScenarios(
    [...outageScenarios, ...faultScenarios].map((one) => ({ ...one, name: `fault: ${one.name}`, isQuick: true })),
    settings,
  );
  if ('fault: '.includes(options.filter)) report.verdict('every alert has fired in a fault', [...silent]);
  const runLoad = (site: WatchedSite) => runHealthyLoad(site, options.minutes || 10, report);
  await runScenarios([{ name: 'no alert fires under healthy load', run: runLoad }], settings);
}
