import assert from 'node:assert/strict';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { repositoryDir, run, scratchDir } from '@quorate/harness';
import { runScenarios } from '../autopilot/run-scenarios.ts';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { Machines } from './machines.ts';
import { Page } from './page.ts';
import { productionScenarios } from './scenarios.ts';

/** Runs the commands of docs/production.md with the installed package. */
export async function runProductionSuite(options: Options, report: Report): Promise<void> {
  const packages = join(repositoryDir, '.build', 'packages');
  const tarball = (existsSync(packages) ? readdirSync(packages) : []).find((name) => /^quorate-\d.*\.tgz$/.test(name));
  if (tarball === undefined) return report.missing('production', 'the package is not built (npm run package)');
  const prefix = scratchDir('installed');
  const install = ['install', '--global', '--offline', `--prefix=${prefix}`, join(packages, tarball)];
  const { exit, stderr } = await run('npm', install, { timeoutMs: 600_000 });
  assert.equal(exit, 0, stderr);
  const page = new Page();
  const newSite = () => new Machines(join(prefix, 'bin'));
  await runScenarios(productionScenarios(page, report), { options, report, concurrency: 1, newSite });
  if (options.filter === '' && report.failureCount === 0)
    report.verdict('every command of the page runs', page.untaken);
}
