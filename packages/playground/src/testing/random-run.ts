import { nextBelow, type Random, SeededRandom } from '@quorate/base';
import { chance, pick } from '@quorate/simulation';
import { runSteps } from '@quorate/simulation/node';
import { Run } from '../cluster/run.ts';
import { type Action, nodeActionKinds, nodesMax, refusalOf } from '../model/actions.ts';
import type { Frame } from '../model/views.ts';

function drawAction(random: Random, { nodes, around }: Frame): Action {
  const ids = nodes.map(({ id }) => id);
  const some = () => ids.filter(() => chance(random, 0.2));
  const flag = () => chance(random, 0.5);
  const node = pick(random, ids);
  const message = around.flights.length === 0 ? 0 : pick(random, around.flights).id;
  return pick<Action>(random, [
    ...[...nodeActionKinds, 'write', 'write', 'restart', 'restart', 'restart', 'resume', 'resume', 'resume'].map(
      (kind) => ({ kind, node }) as Action,
    ),
    { kind: 'drop', message },
    { kind: 'delay', message },
    { kind: 'partition', cutOff: some() },
    { kind: 'partition', cutOff: [] },
    { kind: 'add-node' },
    { kind: 'leave-joint' },
    {
      kind: 'change',
      voters: some(),
      learners: flag() ? [] : some(),
      removed: flag() ? [] : some(),
      staysJoint: flag(),
    },
    { kind: 'options', preVote: flag(), checkQuorum: flag() },
  ]);
}

/** Takes random actions at random steps and times, as a user does. @param onFrame is called with each frame when it is made */
export async function randomRun(
  seed: number,
  actions: number,
  onFrame?: (frame: Frame, index: number) => void,
): Promise<Run> {
  const random = new SeededRandom(seed);
  const flag = () => chance(random, 0.5);
  const nodes = 1 + (seed % nodesMax);
  const run = new Run(runSteps, {
    seed,
    nodes,
    preVote: flag(),
    checkQuorum: flag(),
    sendsSingly: chance(random, 0.3),
  });
  const { frames } = run;
  if (onFrame !== undefined) {
    frames.push = (frame: Frame) => {
      onFrame(frame, frames.length);
      return Array.prototype.push.call(frames, frame);
    };
  }
  while (run.actions.length < actions && !run.isOver) {
    const end = frames.length + nextBelow(random, 25);
    await run.advance(() => frames.length >= end, run.position.atMs + nextBelow(random, 200));
    const last = frames.at(-1) as Frame;
    const action = drawAction(random, last);
    if (refusalOf(last, action) === undefined || chance(random, 0.02)) await run.act(action);
  }
  return run;
}
