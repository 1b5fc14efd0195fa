import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { LoadResult } from './h2load.ts';
import { runProgram } from './run-program.ts';
import type { Server } from './servers.ts';

/** etcd's own load generator, which uses the official client for Go. */
const program = fileURLToPath(new URL('../../conformance/.bin/benchmark', import.meta.url));

export const hasEtcdLoad = (): boolean => existsSync(program);

export interface EtcdLoad {
  readonly connections: number;
  /** The number of concurrent calls over all connections. */
  readonly clients: number;
  /** The command of the load generator with its flags, for example `put --total=1000`. */
  readonly command: readonly string[];
}

/** Spreads the load over the servers. @throws Error when the load generator fails or reports errors */
export async function runEtcdLoad(servers: readonly Server[], load: EtcdLoad): Promise<LoadResult> {
  const authorityFile = servers[0]?.authorityFile;
  const args = [
    '--precise',
    `--endpoints=${servers.map(({ port }) => `127.0.0.1:${port}`).join(',')}`,
    `--conns=${load.connections}`,
    `--clients=${load.clients}`,
  ];
  if (authorityFile !== undefined) args.push(`--cacert=${authorityFile}`);
  args.push(...load.command);
  const output = await runProgram(program, args);
  const seconds = (pattern: RegExp) => Number(pattern.exec(output)?.[1]);
  const errors = /Error distribution:([\s\S]*)/.exec(output)?.[1];
  const perSecond = seconds(/Requests\/sec:\s+([\d.]+)/);
  if (errors !== undefined || !Number.isFinite(perSecond))
    throw new Error(`benchmark ${args.join(' ')}: ${errors ?? output.slice(-2000)}`);
  return { perSecond, p50: seconds(/ 50% in ([\d.]+)/) * 1000, p99: seconds(/ 99% in ([\d.]+)/) * 1000 };
}
