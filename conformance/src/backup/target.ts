import assert from 'node:assert/strict';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { type RunResult, run, serverProgram } from '@quorate/harness';
import { TIMEOUT_MS } from '../autopilot/machine.ts';

export type Period = Readonly<{ timeline: string; firstRevision: number; lastRevision: number }>;

export function quorateProgram(): { readonly command: string; readonly args: readonly string[] } {
  const program = serverProgram('quorate');
  assert.ok(program.found);
  return program;
}

/** Returns the keys and values in the output of `backup export`. */
export function parseExport(stdout: string): Record<string, string> {
  const entries = (stdout.match(/.+/g) ?? []).map((line) => JSON.parse(line) as { key: string; value: string });
  return Object.fromEntries(entries.map(({ key, value }) => [key, value]));
}

/** The directory of a backup, with the commands that read it. */
export class Target {
  readonly location: string;
  readonly env: Record<string, string>;

  constructor(location: string, env: Record<string, string>) {
    this.location = location;
    this.env = env;
  }

  /** Runs a command of `quorate backup`, whatever its exit status is. */
  tryRun(...args: readonly string[]): Promise<RunResult> {
    const { command, args: first } = quorateProgram();
    const all = [...first, 'backup', ...args, `--from=${this.location}`];
    return run(command, all, { env: this.env, timeoutMs: 2 * TIMEOUT_MS });
  }

  /** Returns the output of a command that must succeed. */
  async run(...args: readonly string[]): Promise<string> {
    const { exit, stdout, stderr } = await this.tryRun(...args);
    assert.ok(exit === 0, `backup ${args.join(' ')} exits with ${exit}: ${stdout}${stderr}`);
    return stdout;
  }

  async export(...args: readonly string[]): Promise<Record<string, string>> {
    return parseExport(await this.run('export', ...args));
  }

  /** Runs an export that must stop, and then its last choice, which is the newest timeline. */
  async exportLastChoice(...args: readonly string[]): Promise<Record<string, string>> {
    const { exit, stderr } = await this.tryRun('export', ...args);
    assert.ok(exit === 1 && stderr.includes('Choose what to restore'), `backup export does not stop: ${stderr}`);
    return this.export(...args, stderr.trimEnd().split(' ').at(-1) ?? '');
  }

  async periods(): Promise<Period[]> {
    return JSON.parse(await this.run('list', '--write-out=json')).periods;
  }

  /** Returns the timelines that `list` offers. */
  async timelines(): Promise<string[]> {
    return [...new Set((await this.periods()).map(({ timeline }) => timeline))];
  }

  /** Returns the paths of the complete snapshots, in the order of their revisions. */
  snapshots(timeline: string): string[] {
    const folder = join(this.location, timeline, 'snapshots');
    const names = existsSync(folder) ? readdirSync(folder).sort() : [];
    return names.filter((name) => /\.db(\.age)?$/.test(name)).map((name) => join(folder, name));
  }

  allFiles(): string[] {
    return readdirSync(this.location, { recursive: true, encoding: 'utf8' }).sort();
  }
}
