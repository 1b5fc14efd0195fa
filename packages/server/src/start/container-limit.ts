import { readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { totalmem } from 'node:os';
import type { MemberConfig } from '../config/config.ts';

const groupsPath = '/proc/self/cgroup';
const belowMachine = (bytes: number): number => (bytes < totalmem() ? bytes : Number.POSITIVE_INFINITY);

/** Returns the memory limit of this process's container, or Infinity. */
export function containerLimitBytes(): number {
  // `process.constrainedMemory` would take a reservation of cgroup v1 for a limit.
  return belowMachine(cgroupLimitBytes(readOrEmpty));
}

/** Lowers the memory limit of a configuration to the limit of this process's container. */
export function withContainerLimit(config: MemberConfig): MemberConfig {
  const limitBytes = containerLimitBytes();
  if (!Number.isFinite(limitBytes)) return config;
  return { ...config, memoryLimitBytes: Math.min(limitBytes, config.memoryLimitBytes ?? limitBytes) };
}

/** Reads the limit again, without blocking the event loop. */
export async function currentContainerLimitBytes(): Promise<number> {
  const read = (path: string) => readFile(path, 'utf8').catch(() => '');
  return belowMachine(lowestLimit(await Promise.all(limitPaths(await read(groupsPath)).map(read))));
}

/** Returns the lowest memory limit of this process's cgroup and its parents, or Infinity. */
export const cgroupLimitBytes = (read: (path: string) => string): number =>
  lowestLimit(limitPaths(read(groupsPath)).map((path) => read(path)));

function limitPaths(groups: string): string[] {
  const paths: string[] = [];
  for (const [, v1, group = ''] of groups.matchAll(/^\d+:(memory)?:(.*?)\/?$/gm)) {
    // In `memory.stat`, version 1 also tells the limit of the parents that a container cannot see.
    const files = v1 ? ['memory.limit_in_bytes', 'memory.stat'] : ['memory.max', 'memory.high'];
    for (const names = group.split('/'); names.length > 0; names.pop())
      paths.push(...files.map((file) => `/sys/fs/cgroup${v1 ? '/memory' : ''}${names.join('/')}/${file}`));
  }
  return paths;
}

function lowestLimit(texts: readonly string[]): number {
  const limits = texts.map((text) => Number(/^(?:hierarchical_memory_limit )?(\d+)$/m.exec(text)?.[1]));
  return Math.min(...limits.filter((bytes) => bytes > 0));
}

function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
