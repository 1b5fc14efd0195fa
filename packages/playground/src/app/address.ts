import { signal } from '@preact/signals';
import { Run } from '../cluster/run.ts';
import { lessons } from '../lessons/index.ts';
import type { Lesson } from '../lessons/lesson.ts';
import { perform } from '../lessons/perform.ts';
import { decodeReplay, encodeReplay, fingerprintOf, LinkError, replayOf } from '../link.ts';
import { defaultSettings, type Settings } from '../model/actions.ts';
import { Player } from './player.ts';
import { runSteps } from './run-steps.ts';

/** Browsers limit how often a page may change its address. */
const updateMs = 400;

export const lessonLink = ({ id }: Lesson): string => `#lesson=${id}`;

/** Keeps the player and the address of the page in step: `#lesson=NAME`, `#lesson=NAME/SCENE`, `#free` or `#run=…`. */
export class Address {
  readonly player: Player;
  /** Why the link that the user has opened does not work. */
  readonly problem = signal('');
  /** The lesson that the user has seen last. */
  readonly lesson = signal(lessons[0] as Lesson);
  private readonly window: Window;
  private timer: number | undefined;

  constructor(window: Window) {
    this.window = window;
    this.player = new Player({
      prefersNoMotion: () => this.prefersNoMotion,
      onSettled: () => {
        window.clearTimeout(this.timer);
        // The user may want to compare a damaged link with the original.
        if (this.problem.value === '') this.timer = window.setTimeout(() => this.update(), updateMs);
      },
    });
    window.addEventListener('hashchange', () => void this.open());
  }

  get prefersNoMotion(): boolean {
    return this.window.matchMedia('(prefers-reduced-motion: reduce)').matches;
  }

  /** Shows what the address names. */
  async open(): Promise<void> {
    this.window.clearTimeout(this.timer);
    const [, kind = '', value = ''] = /^#([^=]*)=?(.*)$/s.exec(this.window.location.hash) ?? [];
    this.problem.value = '';
    try {
      if (kind === 'run') await this.openRun(value);
      else if (kind === 'free') await this.startRun(defaultSettings);
      else if (kind === 'lesson' || kind === '') await this.openLesson(value);
      else throw new LinkError('This link names nothing that the playground has.');
    } catch (error) {
      if (!(error instanceof LinkError)) throw error;
      this.problem.value = error.message;
      await this.openLesson('');
    }
  }

  private openLesson(value: string): Promise<void> {
    const [id = '', scene = '0'] = value.split('/');
    const lesson = lessons.find((other) => id === '' || other.id === id);
    if (lesson === undefined) throw new LinkError('This link names a lesson that the playground does not have.');
    return this.player.load(async () => {
      const performance = await perform(runSteps, lesson);
      const { run, stops } = performance;
      this.lesson.value = lesson;
      return { run, performance, index: stops[Number(scene)] ?? stops[0] ?? 0 };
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
    const { performance, run, index } = this.player;
    const scene = performance.value?.stops.indexOf(index.value) ?? -1;
    const hash =
      performance.value !== undefined && scene >= 0
        ? `${lessonLink(performance.value.lesson)}${scene === 0 ? '' : `/${scene}`}`
        : `#run=${encodeReplay(replayOf(run.value, index.value))}`;
    this.window.history.replaceState(null, '', hash);
    return this.window.location.href;
  }
}
