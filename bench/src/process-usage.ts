import { readdirSync, readFileSync, writeFileSync } from 'node:fs';

/** The resources that a process has used since its start. */
export interface Usage {
  readonly cpuMs: number;
  readonly mainThreadMs: number;
  /** Bytes that the kernel wrote, or will write, to a disk for the process. */
  readonly writtenBytes: number;
  /** Bytes that the kernel read from a disk for the process. */
  readonly readBytes: number;
  readonly peakBytes: number;
  /** The present memory without mapped files. */
  readonly anonymousBytes: number;
}

const clockTicksPerSecond = 100;

function cpuMsOf(stat: string): number {
  // The name of the program, in parentheses, may contain spaces. The numbers after it begin with field 3.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  // Ended children count too, because the launcher has one.
  return (fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) * 1000) / clockTicksPerSecond;
}

export function readUsage(pid: number): Usage {
  const read = (name: string) => readFileSync(`/proc/${pid}/${name}`, 'utf8');
  const fields = read('io') + read('status');
  const field = (name: string) => Number(new RegExp(`^${name}:\\s+(\\d+)`, 'm').exec(fields)?.[1] ?? 0);
  return {
    cpuMs: cpuMsOf(read('stat')),
    mainThreadMs: cpuMsOf(read(`task/${pid}/stat`)),
    writtenBytes: field('write_bytes'),
    readBytes: field('read_bytes'),
    peakBytes: field('VmHWM') * 1024,
    anonymousBytes: field('RssAnon') * 1024,
  };
}

/** Returns the times in which a thread has run, and in which it has waited for a core. */
function threadTimes(pid: number, thread: string | number): { runMs: number; waitMs: number } {
  const [run = 0, wait = 0] = readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8').split(' ').map(Number);
  return { runMs: run / 1e6, waitMs: wait / 1e6 };
}

/** Returns the processor time of the living threads of a process. Unlike `readUsage`, it does not count in ticks. */
export function exactCpuMs(pid: number): number {
  return readdirSync(`/proc/${pid}/task`).reduce((sum, thread) => sum + threadTimes(pid, thread).runMs, 0);
}

/** Returns a function that tells which share of its busy time since now the main thread has had a core. */
export function watchRunningShare(pid: number): () => number {
  const before = threadTimes(pid, pid);
  return () => {
    const now = threadTimes(pid, pid);
    const runMs = now.runMs - before.runMs;
    return runMs === 0 ? 1 : runMs / (runMs + now.waitMs - before.waitMs);
  };
}

/** Sets the `peakBytes` of a process to its present memory. */
export function resetPeakBytes(pid: number): void {
  writeFileSync(`/proc/${pid}/clear_refs`, '5');
}
