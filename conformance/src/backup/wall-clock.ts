import { renameSync, writeFileSync } from 'node:fs';

export const hourMs = 3_600_000;
export const dayMs = 24 * hourMs;
export const yearMs = 365 * dayMs;

/** The wall clock of the jobs and the backup commands of a scenario. The servers keep the real one. */
export class WallClock {
  private readonly path: string;
  private offsetMs = 0;

  constructor(path: string) {
    this.path = path;
    this.jump(0);
  }

  /** The variables that give a process this clock. */
  get env(): Record<string, string> {
    const preload = `--import=${new URL('./shift-clock.ts', import.meta.url)}`;
    return { NODE_OPTIONS: `${process.env.NODE_OPTIONS ?? ''} ${preload}`, CLOCK_OFFSET_FILE: this.path };
  }

  nowMs(): number {
    return Date.now() + this.offsetMs;
  }

  jump(byMs: number): void {
    this.offsetMs += byMs;
    // A process must never read a file that is half written.
    writeFileSync(`${this.path}.new`, String(this.offsetMs));
    renameSync(`${this.path}.new`, this.path);
  }
}

export const timeFlag = (timeMs: number): string => `--time=${new Date(timeMs).toISOString()}`;
