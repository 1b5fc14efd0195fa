import { nextBelow, type Random, SeededRandom } from '@quorate/base';
import { chance, pick } from '@quorate/simulated-io';
import { runSteps } from '@quorate/simulated-io/node';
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

/** Takes random actions at random steps and times, as a user does. */
export async function randomRun(seed: number, actions: number): Promise<Run> {
  const random = new SeededRandom(seed);
  const flag = () => chance(random, 0.5);
  const nodes = 1 + (seed % nodesMax);
  let run = new Run(runSteps, {
    seed,
    nodes,
    preVote: flag(),
    checkQuorum: flag(),
    sendsSingly: chance(random, 0.3),
  });
  while (run.actions.length < actions && !run.isOver) {
    const { frames, position } = run;
    const end = frames.length + nextBelow(random, 25);
    await run.advance(() => frames.length >= end, position.atMs + nextBelow(random, 200));
    const last = frames.at(-1) as Frame;
    // The step may be in the middle of the last event.
    const index = Math.min(end, frames.length) - 1;
    const isEarlier = frames[index]?.event === last.event && run.position.atMs === last.atMs;
    const action = drawAction(random, last);
    if (refusalOf(last, action) !== undefined && !chance(random, 0.02)) continue;
    const result = await run.actAt(isEarlier ? index : frames.length - 1, run.position.atMs, action);
    run = result?.run ?? run;
  }
  return run;
}
