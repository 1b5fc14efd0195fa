import { totalmem } from 'node:os';
import type { MemberConfig } from '../config/config.ts';

/** Lowers the memory limit of a configuration to the limit of this process's container. */
export function withContainerLimit(config: MemberConfig): MemberConfig {
  // Without a limit, the versions of Node.js return undefined, 0 or 2^64.
  const limitBytes = process.constrainedMemory?.() ?? 0;
  if (limitBytes <= 0 || limitBytes >= totalmem()) return config;
  return { ...config, memoryLimitBytes: Math.min(limitBytes, config.memoryLimitBytes ?? limitBytes) };
}
