import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { Child, freePort, waitUntil } from '@quorate/harness';
import type { BackupTarget } from './backup-target.ts';
import { readUsage, type Usage } from './process-usage.ts';

export const quorateCommand = fileURLToPath(new URL('../../bin/quorate', import.meta.url));

/** Writes a secret key to the file. @returns the flag that encrypts for it */
export const encryptionFlag = (identityFile: string): string =>
  `--recipient=${execFileSync(quorateCommand, ['backup', 'keygen', identityFile], { encoding: 'utf8' }).trim()}`;

export interface JobHealth {
  readonly httpStatus: number;
  readonly healthy: boolean;
  readonly timeline: string;
  /** Is 0 until the timeline can be restored. */
  readonly savedRevision: number;
  readonly problem?: string;
}

export interface JobOptions {
  readonly endpoint: string;
  readonly logFile: string;
  readonly flags?: readonly string[];
  /** Another build, with its first arguments. */
  readonly program?: { readonly command: string; readonly args: readonly string[] };
}

const healthIntervalMs = 100;
const healthTimeoutMs = 5_000;
const stopTimeoutMs = 60_000;

/** A process of `quorate backup run`. */
export class BackupJob {
  private readonly child: Child;
  private readonly port: number;

  private constructor(child: Child, port: number) {
    this.child = child;
    this.port = port;
  }

  static async start(target: BackupTarget, options: JobOptions): Promise<BackupJob> {
    const { endpoint, logFile, flags = [], program = { command: quorateCommand, args: [] } } = options;
    const port = await freePort();
    const args = [`--endpoints=${endpoint}`, `--to=${target.location}`, `--listen-metrics=127.0.0.1:${port}`, ...flags];
    const words = [...program.args, 'backup', 'run', ...args];
    return new BackupJob(new Child(program.command, words, { env: target.env, isEnvComplete: true, logFile }), port);
  }

  /** The exit code or the signal that has ended the job; undefined while it runs. */
  get exit(): number | string | undefined {
    return this.child.exit;
  }

  expectExit(): Promise<number | string> {
    return this.child.expectExit();
  }

  get metricsAddress(): string {
    return `127.0.0.1:${this.port}`;
  }

  get log(): string {
    return this.child.log;
  }

  usage(): Usage {
    return readUsage(this.child.pid);
  }

  /** Returns undefined if the job does not respond. */
  async health(): Promise<JobHealth | undefined> {
    try {
      const signal = AbortSignal.timeout(healthTimeoutMs);
      const response = await fetch(`http://${this.metricsAddress}/health`, { signal });
      return { ...((await response.json()) as JobHealth), httpStatus: response.status };
    } catch {
      return undefined;
    }
  }

  /** Waits until the job reports a health that `isExpected` accepts. @throws Error if the job ends first */
  async waitFor(what: string, isExpected: (health: JobHealth) => boolean, timeoutMs = 120_000): Promise<JobHealth> {
    let health: JobHealth | undefined;
    const isReached = async (): Promise<boolean> => {
      if (this.exit !== undefined) throw new Error('the job has ended');
      health = await this.health();
      return health !== undefined && isExpected(health);
    };
    await waitUntil(what, timeoutMs, isReached, healthIntervalMs).catch((error: Error) =>
      this.fail(`reports ${JSON.stringify(health)} instead of ${what} (${error.message})`),
    );
    return health as JobHealth;
  }

  whenSaved(revision: number, timeoutMs?: number): Promise<JobHealth> {
    return this.waitFor(`saving revision ${revision}`, ({ savedRevision }) => savedRevision >= revision, timeoutMs);
  }

  signal(signal: NodeJS.Signals): void {
    this.child.signal(signal);
  }

  /** @throws Error unless the job ends with this exit code, which is 1 if it cannot reach the cluster */
  async stop(expectedExit = 0): Promise<void> {
    if (this.exit !== undefined) this.fail('has ended before SIGTERM');
    const exit = await this.child.stop('SIGTERM', stopTimeoutMs);
    if (exit !== expectedExit) this.fail(`ends with ${exit} after SIGTERM`);
  }

  async kill(): Promise<void> {
    await this.child.stop('SIGKILL');
  }

  private fail(problem: string): never {
    assert.fail(`the backup job ${problem}:\n${this.log.slice(-2000)}`);
  }
}
