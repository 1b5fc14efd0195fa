import { readFileSync } from 'node:fs';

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
