import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import type { MemberConfig } from '../config/config.ts';

/** Returns the memory limit of this process's container, or Infinity. */
export function containerLimitBytes(): number {
  // `process.constrainedMemory` would take a reservation of cgroup v1 for a limit.
  const limitBytes = cgroupLimitBytes(readOrEmpty);
  return limitBytes < totalmem() ? limitBytes : Number.POSITIVE_INFINITY;
}

/** Lowers the memory limit of a configuration to the limit of this process's container. */
export function withContainerLimit(config: MemberConfig): MemberConfig {
  const limitBytes = containerLimitBytes();
  if (!Number.isFinite(limitBytes)) return config;
  return { ...config, memoryLimitBytes: Math.min(limitBytes, config.memoryLimitBytes ?? limitBytes) };
}

/** Returns the lowest memory limit of this process's cgroup and its parents, or Infinity. */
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
