import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import type { MemberConfig } from '../config/config.ts';

/** Lowers the memory limit of a configuration to the limit of this process's container. */
export function withContainerLimit(config: MemberConfig): MemberConfig {
  // `process.constrainedMemory` would take a reservation of cgroup v1 for a limit.
  const limitBytes = cgroupLimitBytes(readOrEmpty);
  if (limitBytes >= totalmem()) return config;
  return { ...config, memoryLimitBytes: Math.min(limitBytes, config.memoryLimitBytes ?? limitBytes) };
}

/**
 * Returns the lowest memory limit of this process's cgroup and its parents, or Infinity.
 * The launchers in `packages/cli/bin` read the same files, because they run before this code is loaded.
 */
export function cgroupLimitBytes(read: (path: string) => string): number {
  const texts: (string | undefined)[] = [];
  for (const [, v1, group = ''] of read('/proc/self/cgroup').matchAll(/^\d+:(memory)?:(.*?)\/?$/gm)) {
    for (const names = group.split('/'); names.length > 0; names.pop()) {
      const folder = `/sys/fs/cgroup${v1 ? '/memory' : ''}${names.join('/')}`;
      texts.push(read(`${folder}/${v1 ? 'memory.limit_in_bytes' : 'memory.max'}`));
      // Version 1 also tells the limit of the parents that a container cannot see.
      if (v1) texts.push(/^hierarchical_memory_limit (\d+)/m.exec(read(`${folder}/memory.stat`))?.[1]);
      else texts.push(read(`${folder}/memory.high`));
    }
  }
  return Math.min(...texts.map(Number).filter((bytes) => bytes > 0));
}

function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
