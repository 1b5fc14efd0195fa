import type { Clock, Timer } from '@quorate/base';
import type { Scheduler } from './scheduler.ts';

/**
 * The delay of a deferred callback. It is not zero, so that simulated time advances even when callbacks always defer
 * others.
 */
const deferMs = 0.01;
/** Every simulation begins on 2026-01-01. */
const epochMs = 1_767_225_600_000;

/** Schedules callbacks of one process of a node. */
export interface ProcessScheduler {
  readonly scheduler: Scheduler;
  /** Runs the callback at this time, or after a pause of the process; never after a crash. */
  at(atMs: number, callback: () => void): Timer;
}

/** The error of a node's clock. */
export interface ClockSkew {
  /** Local milliseconds per simulated millisecond. */
  readonly rate: number;
  /** The error of the wall clock. It may change at any time. */
  wallOffsetMs: number;
}

/** The clock of one process of a node. Its timers end with the process. */
export class SimulatedClock implements Clock {
  private readonly nodeProcess: ProcessScheduler;
  private readonly skew: ClockSkew;

  constructor(nodeProcess: ProcessScheduler, skew: ClockSkew) {
    this.nodeProcess = nodeProcess;
    this.skew = skew;
  }

  nowMs(): number {
    return 1_000 + this.nodeProcess.scheduler.nowMs * this.skew.rate;
  }

  wallMs(): number {
    return Math.floor(epochMs + this.nodeProcess.scheduler.nowMs * this.skew.rate + this.skew.wallOffsetMs);
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    return this.nodeProcess.at(
      this.nodeProcess.scheduler.nowMs + Math.max(deferMs, delayMs / this.skew.rate),
      callback,
    );
  }

  defer(callback: () => void): void {
    this.nodeProcess.at(this.nodeProcess.scheduler.nowMs + deferMs, callback);
  }
}

/** Returns the exact clock of a process that never pauses or ends. */
export const steadyClock = (scheduler: Scheduler): Clock =>
  new SimulatedClock({ scheduler, at: (atMs, run) => scheduler.at(atMs, run) }, { rate: 1, wallOffsetMs: 0 });
