import assert from 'node:assert/strict';
import { type RunResult, run, type ToolName, toolProgram, waitUntil } from '@quorate/harness';
import type { ClusterMember } from '../support/cluster-member.ts';

const VERSION_TIMEOUT_MS = 60_000;

/** Runs one of Quorate's tools. */
export function runTool(tool: ToolName, ...args: readonly string[]): Promise<RunResult> {
  const program = toolProgram(tool, 'quorate');
  assert.ok(program.found);
  return run(program.command, [...program.args, ...args]);
}

/** Runs a command of etcdctl that must succeed, and returns its output. Spaces separate the arguments. */
export type Etcdctl = (command: string) => Promise<string>;

export function etcdctlFor({ endpoint }: ClusterMember, ...flags: readonly string[]): Etcdctl {
  return async (command) => {
    const common = [`--endpoints=${endpoint}`, '--dial-timeout=20s', '--command-timeout=20s', ...flags];
    const { exit, stdout, stderr } = await runTool('etcdctl', ...common, ...command.split(' '));
    assert.equal(exit, 0, `etcdctl ${command}: ${stderr}`);
    return stdout;
  };
}

export const statusCommand = 'endpoint status --cluster -w table';

/** Waits until the table of the status shows this value for all members. */
export function waitForColumn(etcdctl: Etcdctl, column: string, value: string): Promise<void> {
  return waitUntil(`${column} to be ${value}`, VERSION_TIMEOUT_MS, async () => {
    const lines = (await etcdctl(statusCommand)).split('\n').filter((line) => line.startsWith('│'));
    const [head = [], ...rows] = lines.map((line) => line.split('│').map((cell) => cell.trim()));
    return rows.length > 0 && rows.every((row) => row[head.indexOf(column)] === value);
  });
}
