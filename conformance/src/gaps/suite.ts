import { scratchDir } from '@quorate/harness';
import { runScenarios } from '../autopilot/run-scenarios.ts';
import { DeploySite } from '../deploy/deploy-site.ts';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { clientScenarios } from './client-scenarios.ts';
import { etcdScenarios } from './etcd-scenarios.ts';
import { resolverScenarios } from './resolver-scenarios.ts';

/** Runs clients and etcd members on data whose revision a restore has raised without a compaction. */
export function runGapsSuite(options: Options, report: Report): Promise<void> {
  const newSite = () => new DeploySite(scratchDir('gaps'));
  const scenarios = [...clientScenarios, ...resolverScenarios, ...etcdScenarios];
  return runScenarios(scenarios, { options, report, concurrency: 2, newSite });
}
