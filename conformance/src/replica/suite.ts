import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { scratchDir, sleep } from '@quorate/harness';
import { npmInstall } from '../../../scripts/package/commands.ts';
import { compileDeclarations } from '../../../scripts/package/declarations.ts';
import { stageLibrary } from '../../../scripts/package/library.ts';
import { runScenarios } from '../autopilot/run-scenarios.ts';
import type { Scenario } from '../autopilot/scenario.ts';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { killCounters, killWorker } from './examples.ts';
import { sendLargeState } from './large-state.ts';
import { Project } from './project.ts';
import { killDatabases } from './sqlite-faults.ts';
import { restartLargeDatabase } from './sqlite-restart.ts';

type Checks = Record<string, (project: Project, size: number) => Promise<string>>;

const scenarioMsMax = 20 * 60_000;

/** Builds the library as a release does, and installs it into a package outside the checkout. */
async function install(): Promise<string> {
  const [library, packageDir] = [scratchDir('library'), scratchDir('replica')];
  compileDeclarations();
  await stageLibrary('replica', library);
  writeFileSync(join(packageDir, 'package.json'), '{ "private": true, "type": "module" }\n');
  await npmInstall(packageDir, '--install-links', library);
  return packageDir;
}

/** Tries the installed package `@quorate/replica` with real processes. */
export async function runReplicaSuite(options: Options, report: Report): Promise<void> {
  const packageDir = await install();
  const scenarioOf = (name: string, check: Checks[string], size: number): Scenario<Project> => ({
    name,
    isQuick: true,
    async run(project) {
      const summary = await new Promise((resolve, reject) => {
        project.fail = reject;
        void sleep(scenarioMsMax, new Error('the scenario does not end'), { ref: false }).then(reject);
        check(project, size).then(resolve, reject);
      });
      report.note(`${name}: ${summary}`);
    },
  });
  const runAll = (checks: Checks, size: number, concurrency: number) => {
    const scenarios = size === 0 ? [] : Object.entries(checks).map(([name, check]) => scenarioOf(name, check, size));
    return runScenarios(scenarios, { options, report, concurrency, newSite: () => new Project(packageDir) });
  };
  // The kills often wait for elections, so they run together. The later scenarios measure times, so they run alone.
  await runAll({ 'sqlite-faults': killDatabases, 'job-queue': killWorker, counter: killCounters }, options.rounds, 2);
  await runAll({ 'large-state': sendLargeState, 'sqlite-restart': restartLargeDatabase }, options.megabytes, 1);
}
