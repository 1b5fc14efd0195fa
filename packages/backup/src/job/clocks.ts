import type { Clock } from '@quorate/base';
import { hex32 } from '../format/names.ts';

/** The wall clock has jumped if it gains or loses this much between two readings. */
const jumpMs = 1_000;

/** The times of one job id can be compared with each other. */
export interface WallTime {
  readonly wallMs: number;
  readonly job: string;
}

/** Reads the wall clock, and gives the job its next id whenever that clock jumps. */
export class WallClock {
  private readonly clock: Clock;
  private readonly firstId: number;
  private readonly onJump: (byMs: number) => void;
  private offsetMs: number;
  private jumps = 0;
  private job: string;

  constructor(clock: Clock, firstId: number, onJump: (byMs: number) => void) {
    this.clock = clock;
    this.firstId = firstId;
    this.onJump = onJump;
    this.offsetMs = clock.wallMs() - clock.nowMs();
    this.job = hex32(firstId);
  }

  read(): WallTime {
    const wallMs = this.clock.wallMs();
    const byMs = wallMs - this.clock.nowMs() - this.offsetMs;
    this.offsetMs += byMs;
    if (Math.abs(byMs) > jumpMs) {
      this.job = hex32((this.firstId + ++this.jumps) >>> 0);
      this.onJump(byMs);
    }
    return { wallMs: Math.floor(wallMs), job: this.job };
  }

  isOwn(job: string): boolean {
    return (Number.parseInt(job, 16) - this.firstId) >>> 0 <= this.jumps;
  }
}

/** Counts only the time for which jobs have written a timeline. The wall clock cannot move it. */
export class RunClock {
  private readonly clock: Clock;
  private offsetMs: number;
  private lastMs: number;

  constructor(clock: Clock, startRunMs: number) {
    this.clock = clock;
    this.offsetMs = startRunMs - clock.nowMs();
    this.lastMs = startRunMs;
  }

  /** Returns a run time after all that it has returned or seen. */
  next(): number {
    this.lastMs = Math.max(this.lastMs + 1, Math.floor(this.clock.nowMs() + this.offsetMs));
    return this.lastMs;
  }

  /** Catches up with another job. */
  see(runMs: number): void {
    if (runMs <= this.lastMs) return;
    this.offsetMs = Math.max(this.offsetMs, runMs - this.clock.nowMs());
    this.lastMs = runMs;
  }
}
