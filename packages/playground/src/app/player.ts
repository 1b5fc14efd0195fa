import { batch, computed, type ReadonlySignal, signal } from '@preact/signals';
import { messageOf } from '@quorate/base';
import { limits, Run } from '../cluster/run.ts';
import type { Performance } from '../lessons/perform.ts';
import { type Action, defaultSettings } from '../model/actions.ts';
import { isBusy, isPlainHeartbeat, nodeOf } from '../model/queries.ts';
import type { Frame } from '../model/views.ts';
import { runSteps } from './run-steps.ts';

/** Simulated milliseconds in a second, while the cluster is busy. */
export const speeds = { Slow: 12, Normal: 36, Fast: 150, 'Real time': 1000 } as const;
export type Speed = keyof typeof speeds;

/** A step forward ends after this time if there are only heartbeats. Every election timer has ended by then. */
const quietMsMax = 2000;
/** A page in the background gets no animation frames, and must not catch up afterwards. */
const animationMsMax = 100;

export interface PlayerDeps {
  readonly prefersNoMotion: () => boolean;
  /** The player has stopped at another place, or the run has changed. */
  readonly onSettled: () => void;
}

/** Moves through the frames of a run, and lets the run continue at its end. */
export class Player {
  readonly run = signal(new Run(runSteps, defaultSettings));
  /** The lesson that the run belongs to. An action of the user ends that. */
  readonly performance = signal<Performance | undefined>(undefined);
  readonly index = signal(0);
  readonly atMs = signal(0);
  readonly frameCount = signal(1);
  readonly frame: ReadonlySignal<Frame> = computed(() => this.run.value.frames[this.index.value] as Frame);
  readonly isPlaying = signal(false);
  /** A command is running, which takes long if it replays the run. */
  readonly isBusy = signal(false);
  readonly speed = signal<Speed>('Normal');
  readonly showsRoutine = signal(false);
  /** The node that the buttons act on. It follows the steps until the user has chosen one. */
  readonly node = signal(1);
  /** The node whose Ready the page shows. It always follows the steps. */
  readonly readyNode = signal(1);
  private isNodeChosen = false;
  readonly message = signal<number | undefined>(undefined);
  readonly notice = signal('');
  private readonly deps: PlayerDeps;
  private queue = Promise.resolve();
  /** Counts the starts, so that the animation of an earlier one ends. */
  private plays = 0;

  constructor(deps: PlayerDeps) {
    this.deps = deps;
  }

  /** A run does one thing at a time, so all changes wait here. */
  private enqueue(change: () => Promise<void> | void): Promise<void> {
    this.queue = this.queue.then(change).catch((error: unknown) => {
      this.isPlaying.value = false;
      this.isBusy.value = false;
      this.notice.value = `The simulation has failed: ${messageOf(error)}`;
    });
    return this.queue;
  }

  /** Stops playing, and then makes a change. */
  private command(change: () => Promise<void> | void): Promise<void> {
    this.isPlaying.value = false;
    return this.enqueue(async () => {
      this.notice.value = '';
      this.isBusy.value = true;
      await change();
      this.isBusy.value = false;
      this.deps.onSettled();
    });
  }

  /** Shows another run at this frame. */
  load(make: () => Promise<{ run: Run; index: number; performance?: Performance; notice?: string }>): Promise<void> {
    return this.command(async () => {
      const { run, index, performance, notice = '' } = await make();
      batch(() => {
        this.run.value = run;
        this.performance.value = performance;
        this.notice.value = notice;
        this.message.value = undefined;
        this.node.value = 1;
        this.readyNode.value = 1;
        this.isNodeChosen = false;
        this.show(index);
      });
    });
  }

  isVisible({ step }: Frame): boolean {
    return step.isRoutine !== true || this.showsRoutine.value;
  }

  /** Returns the indexes of the last visible steps up to `from`, the newest first. */
  lastSteps(count: number, from = this.index.value): number[] {
    const { frames } = this.run.value;
    const found: number[] = [];
    for (let i = from; i >= 0 && found.length < count; i--) if (this.isVisible(frames[i] as Frame)) found.push(i);
    return found;
  }

  private moveTo(index: number, atMs?: number): void {
    const { frames } = this.run.value;
    batch(() => {
      this.frameCount.value = frames.length;
      this.index.value = index;
      this.atMs.value = atMs ?? (frames[index] as Frame).atMs;
    });
  }

  /** Moves to a frame, and selects the node that it is about. */
  private show(index: number): void {
    const { lesson, stops = [] } = this.performance.value ?? {};
    batch(() => {
      this.moveTo(index);
      const frame = this.frame.value;
      const node = lesson?.scenes[stops.indexOf(index) - 1]?.shows ?? frame.node;
      if (!this.isVisible(frame) || nodeOf(frame, node) === undefined) return;
      this.readyNode.value = node;
      if (!this.isNodeChosen) this.node.value = node;
    });
  }

  select(node: number): void {
    this.isNodeChosen = true;
    this.node.value = node;
    this.readyNode.value = node;
  }

  seek(index: number): Promise<void> {
    return this.command(() => this.show(Math.min(index, this.run.value.frames.length - 1)));
  }

  stepBack(): Promise<void> {
    return this.command(() => this.show(this.lastSteps(1, this.index.value - 1)[0] ?? 0));
  }

  stepForward(): Promise<void> {
    return this.command(async () => {
      const run = this.run.value;
      const untilMs = this.atMs.value + quietMsMax;
      let index = this.index.value;
      const findNext = () => {
        for (let next = run.frames[index + 1]; next && next.atMs <= untilMs; next = run.frames[index + 1]) {
          index++;
          if (this.isVisible(next)) return true;
        }
        return false;
      };
      let isFound = findNext();
      if (!isFound) await run.advance(() => (isFound ||= findNext()), untilMs);
      if (isFound) this.show(index);
      else {
        this.moveTo(index, Math.min(untilMs, run.position.atMs));
        this.notice.value = run.isOver ? endNotice : 'Two seconds have passed with no steps but heartbeats and ticks.';
      }
    });
  }

  pause(): Promise<void> {
    return this.isPlaying.value ? this.command(() => {}) : Promise.resolve();
  }

  /** Plays until the end of the scene in a lesson, and otherwise until a pause. */
  play(): void {
    if (this.isPlaying.value) return;
    const play = ++this.plays;
    let lastMs: number | undefined;
    const isCurrent = () => this.isPlaying.value && play === this.plays;
    const animate = async (nowMs: number) => {
      const elapsedMs = Math.min(nowMs - (lastMs ?? nowMs), animationMsMax);
      lastMs = nowMs;
      await this.enqueue(() => (isCurrent() ? this.playFor(elapsedMs) : undefined));
      if (isCurrent()) requestAnimationFrame(animate);
    };
    this.notice.value = '';
    this.isPlaying.value = true;
    requestAnimationFrame(animate);
  }

  private nextStop(): number | undefined {
    return this.performance.value?.stops.find((stop) => stop > this.index.value);
  }

  private async playFor(elapsedMs: number): Promise<void> {
    const run = this.run.value;
    const stop = this.nextStop();
    const speed = Math.min(speeds['Real time'], speeds[this.speed.value] * speedFactorOf(this.frame.value));
    const untilMs = this.atMs.value + (elapsedMs * speed) / 1000;
    if (stop === undefined && untilMs >= run.position.atMs) await run.advance(() => false, untilMs);
    let index = this.index.value;
    while (index !== stop && (run.frames[index + 1]?.atMs ?? Number.POSITIVE_INFINITY) <= untilMs) index++;
    const isAtEnd = run.isOver && untilMs >= run.position.atMs;
    if (index === stop) this.show(index);
    else this.moveTo(index, Math.min(untilMs, run.position.atMs));
    if (index !== stop && !isAtEnd) return;
    this.isPlaying.value = false;
    if (isAtEnd) this.notice.value = endNotice;
    this.deps.onSettled();
  }

  /** Plays the next scene, or skips to the end of the one that is playing. */
  nextScene(): void {
    if (this.nextStop() === undefined) return;
    this.isNodeChosen = false;
    if (!this.isPlaying.value && !this.deps.prefersNoMotion()) this.play();
    else void this.command(() => this.show(this.nextStop() ?? this.index.value));
  }

  previousScene(): Promise<void> {
    this.isNodeChosen = false;
    return this.command(() =>
      this.show(this.performance.value?.stops.findLast((stop) => stop < this.index.value) ?? this.index.value),
    );
  }

  /** Takes an action at the place that the page shows. It replaces the later steps. */
  act(action: Action): Promise<void> {
    return this.enqueue(async () => {
      this.isBusy.value = true;
      const result = await this.run.value.actAt(this.index.value, this.atMs.value, action);
      this.isBusy.value = false;
      if (result === undefined) {
        this.notice.value = endNotice;
        return;
      }
      batch(() => {
        if ('node' in action) this.select(action.node);
        this.run.value = result.run;
        this.performance.value = undefined;
        this.notice.value = '';
        this.moveTo(result.frame);
      });
      this.deps.onSettled();
    });
  }
}

const endNotice = `This run has reached its limit of ${limits.steps} steps, ${limits.actions} actions or one hour. Go back, or start a new run.`;

/** Time passes faster while there is little to see. */
function speedFactorOf({ around: { flights }, nodes }: Frame): number {
  if (nodes.some((node) => !node.isDiskStalled && isBusy(node))) return 1;
  if (flights.length === 0) return 16;
  return flights.every(({ message }) => isPlainHeartbeat(message)) ? 3 : 1;
}
