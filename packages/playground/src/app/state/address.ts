import { signal } from '@preact/signals';
import type { Timer } from '@quorate/base';
import { pageClock } from '@quorate/dashboard/parts';
import { Run } from '../../cluster/run.ts';
import { lessons } from '../../lessons/index.ts';
import type { Lesson } from '../../lessons/lesson.ts';
import { perform } from '../../lessons/perform.ts';
import { cleanLink, decodeReplay, encodeReplay, fingerprintOf, LinkError, replayOf } from '../../link.ts';
import { defaultSettings, type Settings } from '../../model/actions.ts';
import { Player } from './player.ts';
import { runSteps } from './run-steps.ts';

/** Browsers limit how often a page may change its address. */
const updateMs = 400;

export const lessonLink = ({ id }: Lesson): string => `#lesson=${id}`;

/**
 * Keeps the player and the address of the page in step: `#lesson=NAME`, `#lesson=NAME/SCENE`, `#lesson=NAME@STEP`,
 * `#free` or `#run=…`.
 */
export class Address {
  readonly player: Player;
  /** Why the link that the user has opened does not work. */
  readonly problem = signal('');
  /** The lesson that the user has seen last. */
  readonly lesson = signal(lessons[0] as Lesson);
  private readonly window: Window;
  private timer: Timer | undefined;
  private updatedMs = Number.NEGATIVE_INFINITY;
  /** The user may want to compare a damaged link with the original, so it stays until the next command. */
  private keepsLink = false;

  constructor(window: Window) {
    this.window = window;
    this.player = new Player({
      prefersNoMotion: () => this.prefersNoMotion,
      onSettled: () => this.scheduleUpdate(),
    });
    // An update may replace the new address before this event arrives.
    window.addEventListener('hashchange', ({ newURL }) => void this.open(new URL(newURL).hash));
  }

  get prefersNoMotion(): boolean {
    return this.window.matchMedia('(prefers-reduced-motion: reduce)').matches;
  }

  private scheduleUpdate(): void {
    const waitMs = this.updatedMs + updateMs - this.window.performance.now();
    this.timer?.cancel();
    if (this.keepsLink) this.keepsLink = false;
    else if (waitMs <= 0) this.update();
    else this.timer = pageClock.setTimer(waitMs, () => this.update());
  }

  /** Shows what the address names. */
  async open(hash: string = this.window.location.hash): Promise<void> {
    this.timer?.cancel();
    const [, kind = '', value = ''] = /^#([^=]*)=?(.*)$/s.exec(cleanLink(hash)) ?? [];
    this.problem.value = '';
    try {
      if (kind === 'run') await this.openRun(value);
      else if (kind === 'free') await this.startRun(defaultSettings);
      else if (kind === 'lesson' || kind === '') await this.openLesson(value);
      else throw new LinkError('This link names nothing that the playground has.');
    } catch (error) {
      if (!(error instanceof LinkError)) throw error;
      this.problem.value = error.message;
      this.keepsLink = true;
      await this.openLesson('');
    }
  }

  private openLesson(value: string): Promise<void> {
    const [, id, scene = '0', step] = /^([\w-]*)(?:\/(\d+)|@(\d+))?$/.exec(value) ?? [];
    const lesson = lessons.find((other) => id === '' || other.id === id);
    if (lesson === undefined) throw new LinkError('This link names a lesson that the playground does not have.');
    if (Number(scene) > lesson.scenes.length)
      throw new LinkError('This link names a scene that its lesson does not have.');
    return this.player.load(async () => {
      const performance = await perform(runSteps, lesson);
      const { run, stops } = performance;
      this.lesson.value = lesson;
      const index = Math.min(Number(step ?? stops[Number(scene)]), run.frames.length - 1);
      return { run, performance, index, isAtStep: step !== undefined };
    });
  }

  private openRun(value: string): Promise<void> {
    const { settings, actions, end, frame, fingerprint } = decodeReplay(value);
    return this.player.load(async () => {
      const run = await Run.replay(runSteps, settings, actions, end);
      const isSame = fingerprintOf(run.frames) === fingerprint;
      const notice = isSame ? '' : 'This link was made by another release, in which the same actions gave other steps.';
      return { run, notice, index: Math.min(frame, run.frames.length - 1) };
    });
  }

  async startRun(settings: Settings): Promise<void> {
    this.problem.value = '';
    await this.player.load(async () => ({ run: new Run(runSteps, settings), index: 0 }));
    if (!this.prefersNoMotion) this.player.play();
  }

  /** Makes the address name what the page shows. @returns the whole link */
  update(): string {
    this.updatedMs = this.window.performance.now();
    this.window.history.replaceState(null, '', this.hash());
    return this.window.location.href;
  }

  private hash(): string {
    const { lesson, stops = [] } = this.player.performance.value ?? {};
    const index = this.player.index.value;
    if (lesson === undefined || index > (stops.at(-1) ?? 0))
      return `#run=${encodeReplay(replayOf(this.player.run.value, index))}`;
    const scene = this.player.narrated.value === undefined ? -1 : stops.indexOf(index);
    return `${lessonLink(lesson)}${scene < 0 ? `@${index}` : scene === 0 ? '' : `/${scene}`}`;
  }
}
