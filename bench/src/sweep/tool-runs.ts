import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type RunOptions, run, type ToolName, toolProgram } from '@quorate/harness';
import { median } from '../rows.ts';

export type ToolOptions = Pick<RunOptions, 'stdin' | 'env'>;

const timeoutMs = 120_000;
const bareStarts = 9;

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
    const memoryFile = join(this.directory, 'memory');
    // GNU time has the memory, but only Bash has the time in milliseconds.
    const script = 'TIMEFORMAT="%3U %3S"; time command time --format=%M --output="$0" "$@"';
    const { stdout, stderr, exit } = await run('bash', ['-c', script, memoryFile, ...command], {
      ...options,
      timeoutMs,
    });
    if (exit !== 0) throw new Error(`${command.join(' ').slice(0, 200)} ended with ${exit}: ${stderr.slice(-500)}`);
    const [, user, system] = /([\d.]+) ([\d.]+)\n$/.exec(stderr.replaceAll(',', '.')) ?? [];
    const peakBytes = Number(readFileSync(memoryFile, 'utf8')) * 1024;
    return { stdout, cpuMs: (Number(user) + Number(system)) * 1000, peakBytes };
  }
}
