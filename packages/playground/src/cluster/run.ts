import { type RunSteps, Scheduler } from '@quorate/simulated-io';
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

/**
 * A cluster with its history. The settings and the actions determine every frame. Only one method may run at a time.
 */
export class Run {
  readonly settings: Settings;
  readonly frames: Frame[] = [];
  private readonly runSteps: RunSteps;
  private readonly scheduler: Scheduler;
  private readonly cluster: Cluster;
  private readonly history: { readonly timed: TimedAction; readonly firstFrame: number }[] = [];
  /** The actions that a replay has not taken yet. */
  private planned: TimedAction[] = [];

  /** @param onFrame is called in the middle of each step */
  constructor(runSteps: RunSteps, settings: Settings, onFrame?: (frame: Frame, index: number) => void) {
    this.runSteps = runSteps;
    this.settings = settings;
    this.scheduler = new Scheduler(runSteps);
    // Time passes only while an event is waiting, and a cluster of crashed nodes has none.
    this.scheduler.at(Number.POSITIVE_INFINITY, () => {});
    this.cluster = new Cluster(this.scheduler, settings, (frame) => {
      onFrame?.(frame, this.frames.length);
      this.addFrame(frame);
    });
  }

  private addFrame(frame: Frame): void {
    this.frames.push(frame);
    const action = this.planned[0]?.action;
    if (action?.kind !== 'crash-after' || action.steps !== this.frames.length) return;
    this.planned.shift();
    this.take(action);
  }

  static async replay(
    runSteps: RunSteps,
    settings: Settings,
    actions: readonly TimedAction[],
    end: Position,
  ): Promise<Run> {
    const run = new Run(runSteps, settings);
    await run.follow(actions, end);
    return run;
  }

  /** Takes each action at its position, and runs up to the end. */
  async follow(actions: readonly TimedAction[], end: Position): Promise<void> {
    this.planned = [...actions];
    for (const timed of actions) {
      await this.moveTo(timed);
      if (this.planned[0] !== timed) continue;
      this.planned.shift();
      await this.act(timed.action);
    }
    await this.moveTo(end);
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
    this.take(action);
    // The promises of the action settle before this returns.
    await this.advance(() => true, 0);
  }

  private take(action: Action): void {
    if (!this.acceptsActions) return;
    this.history.push({ timed: { ...this.position, action }, firstFrame: this.frames.length });
    this.cluster.act(action);
  }

  /**
   * Takes an action at an earlier or the last frame, instead of everything after it. A node finishes the steps of its
   * event before it gets another input; only a crash interrupts them.
   * @returns the run with the action, which may be this one, and the action's first frame; undefined at the limits
   */
  async actAt(index: number, atMs: number, action: Action): Promise<{ run: Run; frame: number } | undefined> {
    const { event } = this.frames[index] as Frame;
    const kept = this.history.filter(({ firstFrame }) => firstFrame <= index).map(({ timed }) => timed);
    const position = { events: event, atMs };
    const isInside = this.frames[index + 1]?.event === event && this.history[kept.length]?.firstFrame !== index + 1;
    const isAtEnd = kept.length === this.history.length && event === this.frames.at(-1)?.event;
    let run: Run = this;
    if (action.kind === 'crash' && isInside) {
      const crash = { ...position, action: { kind: 'crash-after', node: action.node, steps: index + 1 } } as const;
      run = await Run.replay(this.runSteps, this.settings, [...kept, crash], position);
    } else {
      if (!isAtEnd || atMs !== this.scheduler.nowMs)
        run = await Run.replay(this.runSteps, this.settings, kept, position);
      await run.act(action);
    }
    const taken = run.history[kept.length];
    return taken && { run, frame: taken.firstFrame };
  }
}

/** Returns one line for each step. Equal runs have equal traces, in Node.js and in every browser. */
export function traceOf(frames: readonly Frame[]): string {
  return frames.map(({ atMs, step }) => `${atMs.toFixed(2)} ${step.by ?? '-'} ${step.text}\n`).join('');
}
