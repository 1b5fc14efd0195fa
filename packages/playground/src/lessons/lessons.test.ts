import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runSteps } from '@quorate/simulated-io/node';
import { traceOf } from '../cluster/run.ts';
import type { Frame } from '../model/views.ts';
import { type Claim, factsOf, holds } from './claims.ts';
import { lessons } from './index.ts';
import { perform } from './perform.ts';

/** The page uses the first seed. The others show that a lesson does not depend on the luck of its timers. */
const seeds = [1, 2, 3, 4, 5];

const describe = (claim: Claim, frame: Frame) =>
  `${JSON.stringify(claim)} at ${traceOf([frame])}${frame.nodes.map((node) => JSON.stringify(factsOf(node))).join('\n')}`;

for (const lesson of lessons) {
  test(`the lesson "${lesson.title}" shows what its text claims`, async () => {
    for (const seed of seeds) {
      const { run, stops } = await perform(runSteps, lesson, seed);
      for (const [i, scene] of lesson.scenes.entries()) {
        const frames = run.frames.slice((stops[i] as number) + 1, (stops[i + 1] as number) + 1);
        const last = frames.at(-1) as Frame;
        const where = `seed ${seed}, scene ${i + 1}`;
        assert.ok(scene.claims.length > 0, `${where} claims nothing`);
        for (const claim of scene.claims) assert.ok(holds(claim, last), `${where} lacks ${describe(claim, last)}`);
        for (const claim of scene.never ?? [])
          for (const frame of frames) if (holds(claim, frame)) assert.fail(`${where} has ${describe(claim, frame)}`);
      }
      assert.doesNotMatch(traceOf(run.frames), /Nothing happens|Replica\.fail/);
    }
  });
}

test('a claim about another state does not hold, and a scene that never ends fails', async () => {
  const lesson = lessons[0] as (typeof lessons)[number];
  const last = (await perform(runSteps, lesson)).run.frames.at(-1) as Frame;
  const wrong: Claim[] = [
    { node: 1, role: 'follower' },
    { node: 'all', role: 'leader' },
    { node: 'some', term: 3 },
    { node: 4, term: 2 },
    { step: 'bootstrap' },
    { request: 1 },
    { follower: 3, match: 0 },
    { inFlight: 'MsgSnap' },
  ];
  assert.deepEqual(
    wrong.filter((claim) => holds(claim, last)),
    [],
  );
  await assert.rejects(perform(runSteps, { ...lesson, setup: [{ until: [{ node: 4 }] }] }), /does not reach/);
});
