import { join } from 'node:path';
import {
  conformanceDir,
  freePort,
  launch,
  prepareServer,
  removeScratchDir,
  run,
  type ServerKind,
  scratchDir,
} from '@quorate/harness';
import { MEBIBYTE } from '../maintenance/memory.ts';
import type { Options } from '../options.ts';
import { CertificateAuthority } from '../tls/certificates.ts';
import { type MemoryCap, mebibytes } from './memory-cap.ts';
import { anonymousBytes, MemorySampler } from './memory-sampler.ts';

export const HONEST_CLIENT = 'honestclient';
/** The program ends a case by itself before this time. */
const CLIENT_TIMEOUT_MS = 900_000;

/** go/honestclient/cases.go describes the fields. */
export interface HonestCase {
  readonly name: string;
  readonly isSlow: boolean;
  readonly needsAutopilot: boolean;
  readonly needsTls: boolean;
  readonly needsOwnServer: boolean;
  readonly writtenBytes: number;
  readonly heldBytes: number;
  readonly putMsMax?: number;
}

/** Describes the server and the client of a case or a pair. */
interface Plan extends Partial<Pick<HonestCase, 'needsAutopilot' | 'needsTls'>> {
  readonly args: readonly string[];
  readonly quotaBytes?: number;
}

interface ClientResult {
  readonly elapsedMs: number;
  readonly longestPutMs: number;
  readonly databaseBytes: number;
  readonly repeats: number;
  readonly problems?: readonly string[];
}

export type Outcome = Required<ClientResult> & { readonly peakBytes: number };

async function runClient<Result>({ quick }: Options, ...args: string[]): Promise<Result> {
  const program = join(conformanceDir, '.bin', HONEST_CLIENT);
  const { exit, stdout, stderr } = await run(program, [`-quick=${quick}`, ...args], { timeoutMs: CLIENT_TIMEOUT_MS });
  if (exit !== 0) throw new Error(`${HONEST_CLIENT} ended (${exit}): ${stderr.slice(0, 2000)}`);
  return JSON.parse(stdout);
}

export const listHonestCases = (options: Options): Promise<HonestCase[]> => runClient(options, '-list');

async function flagsOf(
  { needsAutopilot, needsTls, quotaBytes = 8192 * MEBIBYTE }: Plan,
  kind: ServerKind,
  directory: string,
  urls: string,
): Promise<string[]> {
  const flags = [`--quota-backend-bytes=${quotaBytes}`];
  if (needsTls) {
    // With --auto-tls, etcd would use the curve P-521, whose handshakes are much slower.
    const { cert, key } = await (await CertificateAuthority.create(directory, 'ca')).issue('server');
    flags.push(`--cert-file=${cert}`, `--key-file=${key}`, `--listen-client-urls=${urls}`);
  }
  // etcd hashes the password for each login. At the default cost, a crowd would take all cores for a long time.
  if (kind !== 'quorate') flags.push('--bcrypt-cost=4');
  else if (needsAutopilot) flags.push('--autopilot');
  return flags;
}

/** Runs a case or a pair on a new server, so that the memory of one case does not count for the next case. */
export async function runHonestCase(
  plan: Plan,
  kind: ServerKind,
  cap: MemoryCap | undefined,
  options: Options,
): Promise<Outcome> {
  const [directory, clientPort, tlsEndpoint] = [
    scratchDir('honest'),
    await freePort(),
    `127.0.0.1:${await freePort()}`,
  ];
  const extraArgs = await flagsOf(plan, kind, directory, `http://127.0.0.1:${clientPort},https://${tlsEndpoint}`);
  const files = { dataDir: join(directory, 'data'), logFile: join(directory, 'server.log') };
  const prepared = await prepareServer(kind, { ...files, clientPort, extraArgs });
  const server = await launch(cap?.applyTo(prepared) ?? prepared);
  const { child, endpoint } = server;
  const sampler = new MemorySampler(() => child.pid);
  try {
    const result = await runClient<ClientResult>(
      options,
      `-endpoint=${endpoint}`,
      `-tls-endpoint=${tlsEndpoint}`,
      ...plan.args,
    );
    const problems = [...(result.problems ?? [])];
    const peakBytes = sampler.takePeakBytes();
    if (cap !== undefined && peakBytes > cap.bytes) problems.push(`the member held ${mebibytes(peakBytes)}`);
    if (anonymousBytes(child.pid) === 0)
      problems.push(`the member ended (${await child.exited})`, server.logTail(3).slice(-600));
    return { ...result, problems, peakBytes };
  } finally {
    sampler.stop();
    await server.kill();
    if (!options.keep) removeScratchDir(directory);
  }
}
