import assert from 'node:assert/strict';
import {
  Child,
  removeScratchDir,
  type ServerKind,
  scratchDir,
  type ToolName,
  toolProgram,
  waitUntil,
} from '@quorate/harness';
import { Cluster, snapshotArgs } from '../support/cluster.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import { errorText } from '../support/text.ts';

export const TIMEOUT_MS = 30_000;

/** Returns flags with which a restart depends on the database, because the log begins at a recent snapshot. */
export const flagsOf = (kind: ServerKind): string[] => snapshotArgs(kind, 10, 200);

export async function withCluster(
  kinds: readonly ServerKind[],
  work: (cluster: Cluster) => Promise<void>,
): Promise<void> {
  const directory = scratchDir('mistakes');
  const cluster = await Cluster.start({ kinds, directory, extraArgs: flagsOf });
  try {
    await work(cluster);
  } catch (error) {
    throw new Error(`${errorText(error)}\n${cluster.logTails()}`);
  } finally {
    await cluster.close();
    removeScratchDir(directory);
  }
}

export function startTool(name: ToolName, ...args: readonly string[]): Child {
  const program = toolProgram(name, 'quorate');
  assert.ok(program.found);
  return new Child(program.command, [...program.args, ...args]);
}

export async function runTool(name: ToolName, ...args: readonly string[]): Promise<void> {
  const tool = startTool(name, ...args);
  assert.equal(await tool.expectExit(), 0, tool.stderr);
}

/** Writes the keys `PREFIX0` and so on. It repeats a put until it is acknowledged. */
export async function putKeys(member: ClusterMember, prefix: string, count: number, valueBytes = 1): Promise<void> {
  const value = Buffer.alloc(valueBytes, 'v');
  const put = async (i: number) => (await member.call('KV.Put', { key: Buffer.from(`${prefix}${i}`), value }, 5000)).ok;
  await Promise.all(Array.from({ length: count }, (_, i) => waitUntil('a put', TIMEOUT_MS, () => put(i))));
}

export async function countKeys(member: ClusterMember, prefix: string): Promise<number> {
  const range = { key: Buffer.from(prefix), range_end: Buffer.from(`${prefix}~`), count_only: true };
  return Number((await member.waitForRange(`a read of ${member.name}`, range, TIMEOUT_MS)).count);
}
