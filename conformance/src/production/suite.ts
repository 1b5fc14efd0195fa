import assert from 'node:assert/strict';
import { existsSync, readdirSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { repositoryDir, run, scratchDir } from '@quorate/harness';
import { runScenarios } from '../autopilot/run-scenarios.ts';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { Machines } from './machines.ts';
import { Page } from './page.ts';
import { productionScenarios } from './scenarios.ts';

/** Installs the package, and returns its command. Returns undefined if the package is not built. */
async function install(): Promise<string | undefined> {
  const packages = join(repositoryDir, '.build', 'packages');
  const tarball = (existsSync(packages) ? readdirSync(packages) : []).find((name) => /^quorate-\d.*\.tgz$/.test(name));
  if (tarball === undefined) return undefined;
  const prefix = scratchDir('installed');
  const args = ['install', '--global', '--offline', `--prefix=${prefix}`, join(packages, tarball)];
  const { exit, stderr } = await run('npm', args, { timeoutMs: 600_000 });
  assert.equal(exit, 0, stderr);
  return join(prefix, 'bin', 'quorate');
}

/** Runs the commands of docs/production.md with the installed package, or with the command in QUORATE_COMMAND. */
export async function runProductionSuite(options: Options, report: Report): Promise<void> {
  const command = process.env.QUORATE_COMMAND || (await install());
  if (command === undefined) return report.missing('production', 'the package is not built (npm run package)');
  const page = new Page();
  const newSite = () => new Machines(dirname(resolve(command)));
  await runScenarios(productionScenarios(page, report), { options, report, concurrency: 1, newSite });
  if (options.filter === '' && report.failureCount === 0)
    report.verdict('every command of the page runs', page.untaken);
}
