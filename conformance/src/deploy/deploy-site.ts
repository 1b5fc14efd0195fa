import assert from 'node:assert/strict';
import { appendFileSync } from 'node:fs';
import { get } from 'node:http';
import { join } from 'node:path';
import { Child, run, scratchDir } from '@quorate/harness';
import { runScenarios } from '../autopilot/run-scenarios.ts';
import type { Scenario } from '../autopilot/scenario.ts';
import { BackupSite } from '../backup/backup-site.ts';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { deployFile, type Environment } from './settings.ts';

/** A site that also runs other programs than members. All of them start in its directory. */
export class DeploySite extends BackupSite {
  readonly children = new Map<Child, string>();

  path(...names: string[]): string {
    return join(this.directory, ...names);
  }

  /** Returns the output of a command that must succeed. */
  async run(program: string, ...args: string[]): Promise<string> {
    const { exit, stdout, stderr } = await run(program, args, { cwd: this.directory, timeoutMs: 600_000 });
    assert.ok(exit === 0, `${program} ${args.join(' ')} exits with ${exit}: ${stdout}${stderr}`);
    return stdout;
  }

  /** Starts a program that logs to NAME.log, and ends with the site at the latest. */
  spawn(name: string, program: string, ...args: string[]): Child {
    const child = new Child(program, args, { cwd: this.directory });
    child.process.stderr.on('data', (chunk) => appendFileSync(this.path(`${name}.log`), chunk));
    this.children.set(child, name);
    return child;
  }

  /** Writes ca.crt, tls.crt and tls.key. */
  async makeCertificates(): Promise<void> {
    await this.run(deployFile('kubernetes/make-certificates.sh'), '.');
  }

  override logTails(): string {
    const tails = [...this.children].map(([{ stderr }, name]) => `-- ${name}\n${stderr.slice(-3000)}`);
    return [...tails, super.logTails()].join('\n');
  }

  override async close(): Promise<void> {
    for (const child of this.children.keys()) child.signal('SIGKILL');
    await Promise.all([...this.children.keys()].map(({ exited }) => exited));
    await super.close();
  }
}

/** Runs one scenario after the other, because the deployments have fixed ports. */
export const runOnSites = (scenarios: Scenario<DeploySite>[], options: Options, report: Report) =>
  runScenarios(scenarios, { options, report, concurrency: 1, newSite: () => new DeploySite(scratchDir('deploy')) });

/** Returns the words before a command that must see only these variables and the PATH. */
export function withOnly(environment: Environment): [string, ...string[]] {
  const variables = Object.entries({ PATH: process.env.PATH, ...environment });
  return ['/usr/bin/env', '-i', ...variables.map(([name, value]) => `${name}=${value}`)];
}

/** Probes a URL over a new connection, as the kubelet does. */
export function responds(url: string, timeoutMs = 5_000): Promise<boolean> {
  return new Promise((resolve) => {
    const options = { agent: false, signal: AbortSignal.timeout(timeoutMs) };
    get(url, options, (response) => resolve(response.resume().statusCode === 200)).on('error', () => resolve(false));
  });
}
