import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { Child, type RunOptions, type ToolName, toolProgram } from '@quorate/harness';
import { median } from '../rows.ts';

export interface ToolOptions extends Pick<RunOptions, 'stdin' | 'env'> {
  /** The exit codes that are no failure. The default is 0. */
  readonly exitCodes?: readonly number[];
  /** A command that never ends by itself is killed when this resolves. The signal aborts if it has ended before. */
  readonly stopAfter?: (stdout: Readable, signal: AbortSignal) => Promise<void>;
}

/** Returns a `stopAfter` that waits for an ASCII text in the output. */
export const printed = (text: string) => (stdout: Readable) =>
  new Promise<void>((resolve) => {
    let tail = '';
    stdout.on('data', (chunk: Buffer) => {
      tail = tail.slice(-text.length) + chunk.toString('latin1');
      if (tail.includes(text)) resolve();
    });
  });

const timeoutMs = 120_000;
const bareStarts = 9;
/** GNU time ends with this code if its program was killed. */
const killedCode = 137;

/** Runs the tools of etcd or of Quorate, and adds up what they use. */
export class ToolRuns {
  /** The processor time of all runs. For Quorate's tools, the start of a Node.js without a program does not count. */
  cpuMs = 0;
  private peakBytes = 0;
  private bareStartMs: Promise<number> | undefined;
  private readonly isQuorate: boolean;
  private readonly directory: string;

  constructor(isQuorate: boolean, directory: string) {
    this.isQuorate = isQuorate;
    this.directory = directory;
  }

  /** @throws Error if the tool fails */
  async run(tool: ToolName, args: readonly string[], options: ToolOptions = {}): Promise<string> {
    const program = toolProgram(tool, this.isQuorate ? 'quorate' : '3.7');
    if (!program.found) throw new Error(program.reason);
    this.bareStartMs ??= this.isQuorate ? this.measureBareStart() : Promise.resolve(0);
    const bareStartMs = await this.bareStartMs;
    const { stdout, cpuMs, peakBytes } = await this.measure([program.command, ...program.args, ...args], options);
    this.cpuMs += Math.max(1, cpuMs - bareStartMs);
    this.peakBytes = Math.max(this.peakBytes, peakBytes);
    return stdout;
  }

  /** Returns the largest memory of a run since the last call. */
  takePeakBytes(): number {
    const { peakBytes } = this;
    this.peakBytes = 0;
    return peakBytes;
  }

  private async measureBareStart(): Promise<number> {
    const samples: number[] = [];
    for (let i = 0; i < bareStarts; i++) samples.push((await this.measure([process.execPath, '--eval=0'], {})).cpuMs);
    return median(samples) ?? 0;
  }

  private async measure(command: readonly string[], options: ToolOptions) {
    const { stdin = '', env, stopAfter, exitCodes = [stopAfter ? killedCode : 0] } = options;
    const [memoryFile, pidFile] = [join(this.directory, 'memory'), join(this.directory, 'pid')];
    // GNU time has the memory, but only Bash has the time in milliseconds.
    const script = 'TIMEFORMAT="%3U %3S"; time command time --quiet --format=%M --output="$0" "$@"';
    const notePid = stopAfter ? ['sh', '-c', 'echo $$ > "$0"; exec "$@"', pidFile] : [];
    const child = new Child('bash', ['-c', script, memoryFile, ...notePid, ...command], { env });
    child.process.stdin.end(stdin);
    const ended = new AbortController();
    const exited = child.expectExit();
    const timeout = sleep(timeoutMs, 'timeout', { signal: ended.signal });
    const stopped = stopAfter ? [stopAfter(child.process.stdout, ended.signal)] : [];
    const first = await Promise.race([exited, timeout, ...stopped]).finally(() => {
      ended.abort();
      if (child.exit === undefined)
        process.kill(stopAfter ? Number(readFileSync(pidFile, 'utf8')) : child.pid, 'SIGKILL');
    });
    const exit = first ?? (await exited);
    const { stdout, stderr } = child;
    if (typeof exit !== 'number' || !exitCodes.includes(exit))
      throw new Error(`${command.join(' ').slice(0, 200)} ended with ${exit}: ${stderr.slice(-500)}`);
    const [, user, system] = /([\d.]+) ([\d.]+)\n$/.exec(stderr.replaceAll(',', '.')) ?? [];
    const peakBytes = Number(readFileSync(memoryFile, 'utf8')) * 1024;
    return { stdout, cpuMs: (Number(user) + Number(system)) * 1000, peakBytes };
  }
}
