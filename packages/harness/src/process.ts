import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { closeSync, existsSync, openSync, readFileSync } from 'node:fs';
import { killAtEnd } from './clean-up.ts';
import { recordIncidents, watchForIncidents } from './incidents.ts';
import { isQuorateCommand } from './programs.ts';

export interface RunOptions {
  readonly stdin?: string | undefined;
  readonly env?: Readonly<NodeJS.ProcessEnv> | undefined;
  /** The process gets only `env`, and no variable of this process. */
  readonly isEnvComplete?: boolean | undefined;
  /** The process appends all its output to this file, so that the output costs this process no time. */
  readonly logFile?: string | undefined;
  readonly cwd?: string | undefined;
  readonly timeoutMs?: number | undefined;
  /** The command runs Quorate under another name. */
  readonly isQuorate?: boolean | undefined;
}

export interface RunResult {
  readonly stdout: string;
  readonly stderr: string;
  /** The exit status, or `signal NAME`; 'timeout' when the timeout has killed the process. */
  readonly exit: number | string;
}

const DEFAULT_RUN_TIMEOUT_MS = 30_000;
const LOG_TIMEOUT_MS = 60_000;
const STOP_TIMEOUT_MS = 20_000;
const endingSignals: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM', 'SIGKILL'];

/** A child process whose output is collected. The end of the run kills the process. */
export class Child {
  /** With a log file, the process has no streams for its output. */
  readonly process: ChildProcessWithoutNullStreams;
  private readonly stdoutChunks: Buffer[] = [];
  private readonly stderrChunks: Buffer[] = [];
  private readonly outputListeners = new Set<() => void>();
  private readonly logFile: string | undefined;
  private exitValue: number | string | undefined;
  /** The exits that a step has caused or expects. */
  private causedExits: Set<number | string> | 'any' = new Set();
  readonly exited: Promise<number | string>;

  constructor(command: string, args: readonly string[], options: RunOptions = {}) {
    this.logFile = options.logFile;
    const output = this.logFile === undefined ? 'pipe' : openSync(this.logFile, 'a');
    this.process = spawn(command, args, {
      cwd: options.cwd,
      env: { ...(options.isEnvComplete ? {} : process.env), ...options.env },
      stdio: ['pipe', output, output],
    }) as ChildProcessWithoutNullStreams;
    killAtEnd(this.process);
    if (options.isQuorate ?? isQuorateCommand(command, args)) watchForIncidents(this);
    if (output !== 'pipe') closeSync(output);
    this.process.stdout?.on('data', (chunk: Buffer) => this.collect(this.stdoutChunks, chunk));
    this.process.stderr?.on('data', (chunk: Buffer) => this.collect(this.stderrChunks, chunk));
    // The child may exit before it has read all input. That is not an error here; its exit status shows the result.
    this.process.stdin.on('error', () => undefined);
    this.exited = new Promise((resolve) => {
      this.process.once('error', (error) => this.finish(`cannot run: ${error.message}`, resolve));
      this.process.once('close', (code, signal) => this.finish(code ?? `signal ${signal}`, resolve));
    });
  }

  private collect(chunks: Buffer[], chunk: Buffer): void {
    chunks.push(chunk);
    for (const listener of this.outputListeners) listener();
  }

  private finish(value: number | string, resolve: (value: number | string) => void): void {
    if (this.exitValue === undefined) this.exitValue = value;
    recordIncidents(this);
    for (const listener of this.outputListeners) listener();
    resolve(this.exitValue);
  }

  get pid(): number {
    return this.process.pid as number;
  }

  get exit(): number | string | undefined {
    return this.exitValue;
  }

  get hasExitedByItself(): boolean {
    return this.exitValue !== undefined && this.causedExits !== 'any' && !this.causedExits.has(this.exitValue);
  }

  /** Allows the process to end by itself, and returns its exit. The process may have ended already. */
  expectExit(): Promise<number | string> {
    this.causedExits = 'any';
    return this.exited;
  }

  get stdout(): string {
    return Buffer.concat(this.stdoutChunks).toString('utf8');
  }

  get stderr(): string {
    return Buffer.concat(this.stderrChunks).toString('utf8');
  }

  /** All output of the process. */
  get log(): string {
    return this.logFile === undefined ? `${this.stdout}${this.stderr}` : readFileSync(this.logFile, 'utf8');
  }

  /** The log without the results that a command prints. It is empty if the log file was removed. */
  get errorLog(): string {
    if (this.logFile === undefined) return this.stderr;
    return existsSync(this.logFile) ? this.log : '';
  }

  /** Waits until the collected output matches. Throws an error with the output if the process ends first. */
  async waitForLog(pattern: RegExp): Promise<RegExpExecArray> {
    await this.waitForOutput(() => pattern.test(this.log), LOG_TIMEOUT_MS);
    const match = pattern.exec(this.log);
    if (match !== null) return match;
    throw new Error(
      `${this.process.spawnfile} (exit: ${this.exit}) has not logged ${pattern}:\n${this.log.slice(-4000)}`,
    );
  }

  /**
   * Resolves to true when `condition` returns true, and to false when the process exits or the timeout expires first.
   */
  waitForOutput(condition: () => boolean, timeoutMs: number): Promise<boolean> {
    return new Promise((resolve) => {
      const check = (): void => {
        if (condition()) done(true);
        else if (this.exitValue !== undefined) done(false);
      };
      const timer = setTimeout(() => done(condition()), timeoutMs);
      const done = (value: boolean): void => {
        clearTimeout(timer);
        this.outputListeners.delete(check);
        resolve(value);
      };
      this.outputListeners.add(check);
      check();
    });
  }

  signal(signal: NodeJS.Signals): void {
    if (this.exitValue !== undefined) return;
    if (this.causedExits !== 'any' && endingSignals.includes(signal)) this.causedExits.add(`signal ${signal}`).add(0);
    this.process.kill(signal);
  }

  /** Sends a signal and waits for the exit. Kills the process if the exit takes too long, which is an incident. */
  stop(signal: NodeJS.Signals = 'SIGTERM', timeoutMs = STOP_TIMEOUT_MS): Promise<number | string> {
    this.signal(signal);
    const timer = setTimeout(() => this.process.kill('SIGKILL'), timeoutMs);
    return this.exited.finally(() => clearTimeout(timer));
  }
}

/** Runs a command until it exits. */
export async function run(command: string, args: readonly string[], options: RunOptions = {}): Promise<RunResult> {
  const child = new Child(command, args, options);
  child.process.stdin.end(options.stdin ?? '');
  let timedOut = false;
  const timer = setTimeout(() => {
    timedOut = true;
    child.signal('SIGKILL');
  }, options.timeoutMs ?? DEFAULT_RUN_TIMEOUT_MS);
  const exit = await child.expectExit();
  clearTimeout(timer);
  return { stdout: child.stdout, stderr: child.stderr, exit: timedOut ? 'timeout' : exit };
}
