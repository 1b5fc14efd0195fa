import { type RunSteps, Scheduler } from '@quorate/simulation';
import type { Action, Settings } from '../model/actions.ts';
import type { Frame } from '../model/views.ts';
import { Cluster } from './cluster.ts';

/** A run ends at the first of these limits. They bound its memory, and the time that a replay takes. */
export const limits = { steps: 50_000, actions: 500, timeMs: 3_600_000 } as const;

/** A moment between two events of the scheduler. Several events may have the same time. */
export interface Position {
  readonly events: number;
  readonly atMs: number;
}

export interface TimedAction extends Position {
  readonly action: Action;
}

/** A cluster with its history. The settings and the actions determine every frame. Only one method may run at a time. */
export class Run {
  readonly settings: Settings;
  readonly frames: Frame[] = [];
  private readonly runSteps: RunSteps;
  private readonly scheduler: Scheduler;
  private readonly cluster: Cluster;
  private readonly history: { readonly timed: TimedAction; readonly firstFrame: number }[] = [];

  constructor(runSteps: RunSteps, settings: Settings) {
    this.runSteps = runSteps;
    this.settings = settings;
    this.scheduler = new Scheduler(runSteps);
    // Time passes only while an event is waiting, and a cluster of crashed nodes has none.
    this.scheduler.at(Number.POSITIVE_INFINITY, () => {});
    this.cluster = new Cluster(this.scheduler, settings, (frame) => this.frames.push(frame));
  }

  static async replay(
    runSteps: RunSteps,
    settings: Settings,
    actions: readonly TimedAction[],
    end: Position,
  ): Promise<Run> {
    const run = new Run(runSteps, settings);
    for (const timed of actions) {
      await run.moveTo(timed);
      await run.act(timed.action);
    }
    await run.moveTo(end);
    return run;
  }

  get position(): Position {
    return { events: this.scheduler.events, atMs: this.scheduler.nowMs };
  }

  get actions(): TimedAction[] {
    return this.history.map(({ timed }) => timed);
  }

  get isOver(): boolean {
    return this.frames.length >= limits.steps || this.scheduler.nowMs >= limits.timeMs;
  }

  get acceptsActions(): boolean {
    return !this.isOver && this.history.length < limits.actions;
  }

  /** Runs events until the condition holds after one of them, or until the time `untilMs`. */
  async advance(isDone: () => boolean, untilMs: number): Promise<void> {
    const limitMs = Math.min(Math.max(untilMs, this.scheduler.nowMs), limits.timeMs);
    await this.scheduler.run(() => this.isOver || isDone(), limitMs);
  }

  private async moveTo({ events, atMs }: Position): Promise<void> {
    await this.advance(() => this.scheduler.events >= events, atMs);
    if (atMs > this.scheduler.nowMs) await this.advance(() => false, atMs);
  }

  /** Takes an action now, if the run accepts any. */
  async act(action: Action): Promise<void> {
    if (!this.acceptsActions) return;
    this.history.push({ timed: { ...this.position, action }, firstFrame: this.frames.length });
    this.cluster.act(action);
    // The promises of the action settle before this returns.
    await this.advance(() => true, 0);
  }

  /** Returns a run that ends at this frame and time, or with the event of the frame. It is this run if that ends there already. */
  async upTo(index: number, atMs: number): Promise<Run> {
    const { event } = this.frames[index] as Frame;
    const kept = this.history.filter(({ firstFrame }) => firstFrame <= index).map(({ timed }) => timed);
    const isAtEnd = kept.length === this.history.length && event === this.frames.at(-1)?.event;
    if (isAtEnd && atMs === this.scheduler.nowMs) return this;
    return Run.replay(this.runSteps, this.settings, kept, { events: event, atMs });
  }
}

/** Returns one line for each step. Equal runs have equal traces, in Node.js and in every browser. */
export function traceOf(frames: readonly Frame[]): string {
  return frames.map(({ atMs, step }) => `${atMs.toFixed(2)} ${step.by ?? '-'} ${step.text}\n`).join('');
}
