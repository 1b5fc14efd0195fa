import { batch, computed, type ReadonlySignal, signal } from '@preact/signals';
import { messageOf } from '@quorate/base';
import { limits, Run } from '../../cluster/run.ts';
import { partsOf } from '../../lessons/caption.ts';
import type { Scene } from '../../lessons/lesson.ts';
import { normalSpeed, type Pace, paceOf, speedFactorOf } from '../../lessons/pace.ts';
import { framesOfScene, type Performance } from '../../lessons/perform.ts';
import { type Action, defaultSettings } from '../../model/actions.ts';
import { nodeOf } from '../../model/queries.ts';
import type { Frame } from '../../model/views.ts';
import { runSteps } from './run-steps.ts';

/** Simulated milliseconds in a second, while the cluster is busy. */
export const speeds = { Slow: 12, Normal: normalSpeed, Fast: 150, 'Real time': 1000 } as const;
export type Speed = keyof typeof speeds;

/** A step forward ends after this time if there are only heartbeats. Every election timer has ended by then. */
const quietMsMax = 2000;
const noParts: readonly string[] = [];
/** A page in the background gets no animation frames, and must not catch up afterwards. */
const animationMsMax = 100;

export interface PlayerDeps {
  readonly prefersNoMotion: () => boolean;
  /** The player has stopped at another place, or the run has changed. */
  readonly onSettled: () => void;
}

/** A run, and the frame at which the page opens it. */
interface Opening {
  readonly run: Run;
  readonly index: number;
  readonly performance?: Performance;
  readonly notice?: string;
  /** The link names a step of a lesson, not a scene. */
  readonly isAtStep?: boolean;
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
  /** The user has opened the inspector in a lesson. */
  private readonly wantsInspector = signal(false);
  readonly showsInspector = computed(() => this.wantsInspector.value || this.performance.value === undefined);
  /** The scene whose text is the caption; 0 is the introduction. Without a scene, the caption describes the step. */
  readonly narrated = signal<number | undefined>(undefined);
  readonly scene: ReadonlySignal<Scene | undefined> = computed(
    () => this.performance.value?.lesson.scenes[(this.narrated.value ?? 0) - 1],
  );
  /** The text of the scene or of the introduction. */
  readonly narration: ReadonlySignal<string | undefined> = computed(() =>
    this.narrated.value === 0 ? this.performance.value?.lesson.introduction : this.scene.value?.text,
  );
  /** The parts of the page that the caption speaks of. */
  readonly captionParts = computed(() => partsOf(this.narration.value ?? ''));
  /** The highlighted parts. A caption describes the end of its scene, so there are none earlier. */
  readonly marks: ReadonlySignal<readonly string[]> = computed(() =>
    this.performance.value?.stops[this.narrated.value ?? -1] === this.index.value ? this.captionParts.value : noParts,
  );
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
  load(make: () => Promise<Opening>): Promise<void> {
    return this.command(async () => {
      const { run, index, performance, notice = '', isAtStep = false } = await make();
      batch(() => {
        this.run.value = run;
        this.performance.value = performance;
        this.notice.value = notice;
        this.message.value = undefined;
        this.node.value = 1;
        this.readyNode.value = 1;
        this.isNodeChosen = false;
        if (isAtStep) this.wantsInspector.value = true;
        if (performance === undefined || isAtStep) this.showStep(index);
        else this.showScene(performance.stops.indexOf(index));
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
  private showStep(index: number): void {
    batch(() => {
      this.narrated.value = undefined;
      this.moveTo(index);
      const frame = this.frame.value;
      if (this.isVisible(frame) && nodeOf(frame, frame.node) !== undefined) this.follow(frame.node);
    });
  }

  /** Moves to the end of a scene. */
  private showScene(scene: number): void {
    batch(() => {
      this.narrate(scene);
      this.moveTo(this.performance.value?.stops[scene] ?? 0);
    });
  }

  private narrate(number: number): void {
    this.narrated.value = number;
    const scene = this.scene.value;
    this.follow(scene?.shows ?? scene?.about.on ?? 1);
  }

  private follow(node: number): void {
    this.readyNode.value = node;
    if (!this.isNodeChosen) this.node.value = node;
  }

  /** The scene that the page is in, or the last scene for the steps after the lesson. */
  get sceneNumber(): number {
    const { stops = [] } = this.performance.value ?? {};
    return this.narrated.value ?? stops.slice(0, -1).filter((stop) => stop < this.index.value).length;
  }

  /** Without the inspector, a lesson rests only at the end of a scene. */
  setInspector(isOpen: boolean): void {
    this.wantsInspector.value = isOpen;
    if (!isOpen && this.narrated.value === undefined) void this.command(() => this.showScene(this.sceneNumber));
  }

  select(node: number): void {
    this.isNodeChosen = true;
    this.node.value = node;
    this.readyNode.value = node;
  }

  seek(index: number): Promise<void> {
    return this.command(() => this.showStep(Math.min(index, this.run.value.frames.length - 1)));
  }

  stepBack(): Promise<void> {
    return this.command(() => this.showStep(this.lastSteps(1, this.index.value - 1)[0] ?? 0));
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
      if (isFound) this.showStep(index);
      else {
        this.narrated.value = undefined;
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
    let playFor: ((elapsedMs: number) => Promise<void> | void) | undefined;
    const isCurrent = () => this.isPlaying.value && play === this.plays;
    const animate = async (nowMs: number) => {
      const elapsedMs = Math.min(nowMs - (lastMs ?? nowMs), animationMsMax);
      lastMs = nowMs;
      await this.enqueue(() => {
        if (!isCurrent()) return undefined;
        playFor ??= this.beginScene() ?? ((ms) => this.playRun(ms));
        return playFor(elapsedMs);
      });
      if (isCurrent()) requestAnimationFrame(animate);
    };
    this.notice.value = '';
    this.isPlaying.value = true;
    requestAnimationFrame(animate);
  }

  /** The first scene that ends after the frame. */
  get comingScene(): number | undefined {
    const scene = this.performance.value?.stops.findIndex((stop) => stop > this.index.value) ?? -1;
    return scene < 0 ? undefined : scene;
  }

  /** Returns a function that plays the coming scene for some time, if there is such a scene. */
  private beginScene(): ((elapsedMs: number) => void) | undefined {
    const [performance, scene] = [this.performance.value, this.comingScene];
    if (performance === undefined || !scene) return undefined;
    const frames = framesOfScene(performance, scene);
    const paces = paceOf(frames);
    const start = performance.stops[scene - 1] as number;
    let i = this.index.value - start;
    let spentMs = 0;
    this.narrate(scene);
    return (elapsedMs) => {
      spentMs += (elapsedMs * speeds[this.speed.value]) / normalSpeed;
      for (let pace = paces[i]; pace && spentMs >= pace.holdMs + pace.travelMs; pace = paces[++i])
        spentMs -= pace.holdMs + pace.travelMs;
      if (i === paces.length) {
        this.moveTo(start + i);
        this.stopPlaying();
        return;
      }
      const { holdMs, travelMs } = paces[i] as Pace;
      const [fromMs, toMs] = [(frames[i] as Frame).atMs, (frames[i + 1] as Frame).atMs];
      const share = spentMs > holdMs ? (spentMs - holdMs) / travelMs : 0;
      this.moveTo(start + i, fromMs + share * (toMs - fromMs));
    };
  }

  private async playRun(elapsedMs: number): Promise<void> {
    const run = this.run.value;
    const speed = Math.min(speeds['Real time'], speeds[this.speed.value] * speedFactorOf(this.frame.value));
    const untilMs = this.atMs.value + (elapsedMs * speed) / 1000;
    if (untilMs >= run.position.atMs) await run.advance(() => false, untilMs);
    let index = this.index.value;
    while ((run.frames[index + 1]?.atMs ?? Number.POSITIVE_INFINITY) <= untilMs) index++;
    this.narrated.value = undefined;
    this.moveTo(index, Math.min(untilMs, run.position.atMs));
    if (!run.isOver || untilMs < run.position.atMs) return;
    this.notice.value = endNotice;
    this.stopPlaying();
  }

  private stopPlaying(): void {
    this.isPlaying.value = false;
    this.deps.onSettled();
  }

  /** Plays the next scene, or skips to the end of the one that is playing. */
  nextScene(): void {
    const scene = this.comingScene;
    if (scene === undefined) return;
    this.isNodeChosen = false;
    if (scene > 0 && !this.isPlaying.value && !this.deps.prefersNoMotion()) this.play();
    else void this.command(() => this.showScene(this.comingScene ?? scene));
  }

  previousScene(): Promise<void> {
    this.isNodeChosen = false;
    return this.command(() => {
      const scene = this.performance.value?.stops.findLastIndex((stop) => stop < this.index.value);
      if (scene !== undefined) this.showScene(Math.max(0, scene));
    });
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
        this.narrated.value = undefined;
        this.notice.value = '';
        this.moveTo(result.frame);
      });
      this.deps.onSettled();
    });
  }
}

const endNotice = `This run has reached its limit of ${limits.steps} steps, ${limits.actions} actions or one hour. Go back, or start a new run.`;
