import { readFileSync } from 'node:fs';

const SAMPLE_INTERVAL_MS = 10;

/** Returns the memory of a process that the kernel cannot reclaim without swap space, or 0 if the process has ended. */
export function anonymousBytes(pid: number): number {
  try {
    return Number(/RssAnon:\s+(\d+) kB/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0) * 1024;
  } catch {
    return 0;
  }
}

/** Records the largest anonymous memory of a process. */
export class MemorySampler {
  private readonly pid: () => number;
  private readonly timer = setInterval(() => this.sample(), SAMPLE_INTERVAL_MS);
  private peakBytes = 0;

  constructor(pid: () => number) {
    this.pid = pid;
  }

  /** Returns the largest sample since the previous call. */
  takePeakBytes(): number {
    this.sample();
    const { peakBytes } = this;
    this.peakBytes = 0;
    return peakBytes;
  }

  stop(): void {
    clearInterval(this.timer);
  }

  private sample(): void {
    this.peakBytes = Math.max(this.peakBytes, anonymousBytes(this.pid()));
  }
}
