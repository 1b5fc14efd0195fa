import type { RunSteps } from '@quorate/simulated-io';
import { Run } from '../cluster/run.ts';
import { defaultSettings } from '../model/actions.ts';
import type { Frame } from '../model/views.ts';
import { holds } from './claims.ts';
import type { Lesson, LessonAction, Stretch } from './lesson.ts';

const stretchMsMax = 20_000;

/** A lesson that has run. */
export interface Performance {
  readonly lesson: Lesson;
  readonly run: Run;
  /** The frame at which the lesson begins, and then the last frame of each scene. */
  readonly stops: readonly number[];
}

/** Returns the frames of a scene, which begin with the last frame of the previous scene. The first scene is 1. */
export const framesOfScene = ({ run, stops }: Performance, scene: number): Frame[] =>
  run.frames.slice(stops[scene - 1], (stops[scene] as number) + 1);

/** Runs a lesson on a new cluster. @throws when the cluster does not reach the end of a scene */
export async function perform(runSteps: RunSteps, lesson: Lesson, seed = defaultSettings.seed): Promise<Performance> {
  const run = new Run(runSteps, { ...defaultSettings, ...lesson.settings, seed });
  let stop = 0;
  for (const stretch of lesson.setup) stop = await runStretch(run, stretch, stop);
  const stops = [stop];
  for (const scene of lesson.scenes) {
    stop = await runStretch(run, scene, stop);
    stops.push(stop);
  }
  return { lesson, run, stops };
}

async function runStretch(run: Run, { actions = [], until }: Stretch, previousStop: number): Promise<number> {
  const { frames } = run;
  let index = previousStop + 1;
  for (const action of actions) {
    index = frames.length;
    await act(run, action);
  }
  const isReached = () => {
    while (index < frames.length && !until.every((claim) => holds(claim, frames[index] as Frame))) index++;
    return index < frames.length;
  };
  await run.advance(isReached, run.position.atMs + stretchMsMax);
  if (!isReached()) throw new Error(`the lesson does not reach ${JSON.stringify(until)}`);
  return index;
}

async function act(run: Run, action: LessonAction): Promise<void> {
  if (action.kind !== 'drop-from') return run.act(action);
  for (const { id, message } of run.frames.at(-1)?.around.flights ?? [])
    if (Number(message.from) === action.node) await run.act({ kind: 'drop', message: id });
}
