import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runSteps } from '@quorate/simulated-io/node';
import { traceOf } from '../cluster/run.ts';
import type { Frame } from '../model/views.ts';
import { panelOf, panelsOf, partsOf, phrasesOf } from './caption.ts';
import { type Claim, factsOf, holds } from './claims.ts';
import { firstStart } from './elections.ts';
import { lessons } from './index.ts';
import type { Lesson } from './lesson.ts';
import { paceOf } from './pace.ts';
import { framesOfScene, perform } from './perform.ts';

/** The page uses the first seed. The others show that a lesson does not depend on the luck of its timers. */
const seeds = [1, 2, 3, 4, 5];

const describe = (claim: Claim, frame: Frame) =>
  `${JSON.stringify(claim)} at ${traceOf([frame])}${frame.nodes.map((node) => JSON.stringify(factsOf(node))).join('\n')}`;

for (const lesson of lessons) {
  test(`the lesson "${lesson.title}" shows what its text claims`, async () => {
    for (const seed of seeds) {
      const performance = await perform(runSteps, lesson, seed);
      for (const [i, scene] of lesson.scenes.entries()) {
        const frames = framesOfScene(performance, i + 1).slice(1);
        const last = frames.at(-1) as Frame;
        const where = `seed ${seed}, scene ${i + 1}`;
        assert.ok(scene.claims.length > 0, `${where} claims nothing`);
        assert.ok(
          frames.some((frame) => holds(scene.about, frame)),
          `${where} lacks the step that it is about`,
        );
        for (const claim of scene.claims) assert.ok(holds(claim, last), `${where} lacks ${describe(claim, last)}`);
        for (const claim of scene.never ?? [])
          for (const frame of frames) if (holds(claim, frame)) assert.fail(`${where} has ${describe(claim, frame)}`);
      }
      assert.doesNotMatch(traceOf(performance.run.frames), /Nothing happens|Replica\.fail/);
    }
  });
}

test('each caption speaks of the node whose function the page names, and highlights a part of the page', () => {
  for (const { text, about } of lessons.flatMap(({ scenes }) => scenes)) {
    assert.ok(about.on === undefined || new RegExp(`\\bn${about.on}\\b`).test(text), text);
    assert.ok(partsOf(text).length > 0 && partsOf(text).every(panelOf), text);
  }
});

test('a scene shows each change of a role or a log for a third of a second, and ends within 30 seconds', async () => {
  const stateOf = ({ nodes }: Frame) =>
    nodes
      .map(factsOf)
      .map(({ role, terms, stable, synced, committed, applied }) => [role, terms, stable, synced, committed, applied])
      .join();
  for (const lesson of lessons) {
    const performance = await perform(runSteps, lesson);
    for (let scene = 1; scene <= lesson.scenes.length; scene++) {
      const frames = framesOfScene(performance, scene);
      const [states, paces] = [frames.map(stateOf), paceOf(frames)];
      const where = `${lesson.id}/${scene}`;
      for (const [i, { holdMs }] of paces.entries())
        assert.ok(states[i] === states[i - 1] || holdMs > 333, `${where}: ${frames[i]?.step.text}`);
      const totalMs = paces.reduce((sum, { holdMs, travelMs }) => sum + holdMs + travelMs, 0);
      assert.ok(totalMs < 30_000, `${where} takes ${totalMs} ms`);
    }
  }
});

test('the first lesson shows only nodes, logs and clients, and its captions name no code', () => {
  const lesson = lessons[0] as Lesson;
  assert.deepEqual(new Set(panelsOf(lesson)), new Set(['diagram', 'logs', 'clients']));
  for (const { text } of [lesson.introduction, ...lesson.scenes.map(({ text }) => text)].flatMap(phrasesOf))
    assert.doesNotMatch(text, /`|unstable|MemoryStorage|WAL|Ready|Msg/);
});

test('the first lesson that shows the stores of a node introduces them', () => {
  const lesson = lessons.find((one) => panelsOf(one).includes('stores')) as Lesson;
  assert.match(lesson.introduction, /`unstable`.*`MemoryStorage`.*WAL/);
});

test('the lessons keep the names and the scenes that shared links refer to', () => {
  assert.equal(
    lessons.map(({ id, scenes }) => `${id}/${scenes.length}`).join(' '),
    'basics/7 first-start/5 election/7 pre-vote/6 put/7 unstable/9 slow-disk/6 conflict/9 old-term/7 snapshot/6 read-index/8 members/7',
  );
});

test('a claim about another state does not hold, and a scene that never ends fails', async () => {
  const lesson = firstStart;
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
