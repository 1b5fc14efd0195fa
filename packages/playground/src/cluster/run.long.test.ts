import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runSteps } from '@quorate/simulated-io/node';
import { at } from '../lessons/lesson.ts';
import { perform } from '../lessons/perform.ts';
import { unstable } from '../lessons/writes.ts';
import { defaultSettings } from '../model/actions.ts';
import { isBusy, nodeOf, syncedIndexOf } from '../model/queries.ts';
import type { Frame, NodeView } from '../model/views.ts';
import { randomRun } from '../testing/random-run.ts';
import { limits, Run, traceOf } from './run.ts';

const rounds = Number(process.env.QUORATE_ROUNDS ?? 3);

/** A restart finds exactly what the page has shown as synced before the crash. */
function checkRestart(frame: Frame, lastUp: NodeView | undefined): void {
  const { raft, disk, wal } = nodeOf(frame, frame.node) as NodeView;
  if (frame.step.by !== 'Wal.open' || raft === undefined || lastUp?.raft === undefined) return;
  assert.deepEqual(disk, lastUp.disk);
  // The new process has read this offset and this hard state from the file.
  assert.deepEqual([wal.syncedOffset, wal.syncedNumber], [lastUp.wal.syncedOffset, lastUp.wal.syncedNumber]);
  const state = wal.records.findLast((record) => record.kind === 'state');
  if (state) assert.deepEqual([state.term, state.vote, state.committed], [disk.term, disk.vote, disk.committed]);
  assert.deepEqual(raft.log, { snapshotIndex: disk.snapshotIndex, entries: disk.entries });
  for (const { index, term } of lastUp.raft.log.entries) {
    const survives =
      index <= disk.snapshotIndex || disk.entries.some((entry) => entry.index === index && entry.term === term);
    assert.equal(index <= syncedIndexOf(lastUp), survives, `entry ${index}`);
  }
}

function checkFrames(frames: readonly Frame[]): void {
  const lastUp = new Map<number, NodeView>();
  const leaders = new Map<number, number>();
  const committed = new Map<number, string>();
  for (const frame of frames) {
    const { by, text } = frame.step;
    assert.notEqual(by, 'ReplicaLoop.fail', text);
    assert.match(text, /^[nA-Z][^.]*\.$/);
    assert.doesNotMatch(text, /undefined|NaN|\bn0\b| {2}|entr(y|ies) 0 to| [,.]/);
    const node = nodeOf(frame, frame.node);
    if (node?.raft === undefined) continue;
    checkRestart(frame, lastUp.get(node.id));
    lastUp.set(node.id, node);
    const { role, term, log } = node.raft;
    if (role === 'leader') assert.equal(leaders.get(term) ?? node.id, node.id, `two leaders in term ${term}`);
    if (role === 'leader') leaders.set(term, node.id);
    for (const entry of log.entries.slice(0, node.raft.committed - log.snapshotIndex)) {
      const content = `${entry.term} ${entry.label}`;
      assert.equal(committed.get(entry.index) ?? content, content, `entry ${entry.index}`);
      committed.set(entry.index, content);
    }
  }
}

/** With working disks, the page shows each Ready as done sooner or later. */
async function checkReadiesEnd(run: Run): Promise<void> {
  const { frames } = run;
  const { nodes } = frames.at(-1) as Frame;
  const start = frames.length - 1;
  for (const { id, isDiskStalled } of nodes) if (isDiskStalled) await run.act(at(id, 'resume'));
  await run.advance(() => false, run.position.atMs + 500);
  for (const { id } of nodes)
    assert.ok(
      frames.slice(start).some((frame) => !isBusy(nodeOf(frame, id) as NodeView)),
      `n${id} stays busy`,
    );
}

test('random actions fail no node, and a crash loses exactly what the frames say', async () => {
  const seeds = process.env.QUORATE_SEED
    ? [Number(process.env.QUORATE_SEED)]
    : Array.from({ length: rounds }, (_, i) => i + 1);
  for (const seed of seeds) {
    const run = await randomRun(seed, 150);
    try {
      await checkReadiesEnd(run);
      checkFrames(run.frames);
    } catch (cause) {
      throw new Error(`replay with QUORATE_SEED=${seed}`, { cause });
    }
  }
});

test('the settings and the actions determine the trace, also up to any earlier frame', async () => {
  for (const seed of [2, 4, 6]) {
    const run = await randomRun(seed, 60);
    const again = await Run.replay(runSteps, run.settings, run.actions, run.position);
    assert.equal(traceOf(again.frames), traceOf(run.frames));
    for (let index = 0; index < run.frames.length; index += 97) {
      const result = await again.actAt(index, (run.frames[index] as Frame).atMs, { kind: 'partition', cutOff: [] });
      assert.ok(result !== undefined && result.frame > index);
      assert.equal(result.run.frames[result.frame]?.event, run.frames[index]?.event);
      assert.equal(traceOf(result.run.frames.slice(0, index + 1)), traceOf(run.frames.slice(0, index + 1)));
    }
  }
});

test('a crash follows the step that the user sees, even in the middle of an event', async () => {
  const { run, stops } = await perform(runSteps, unstable);
  // The leader has appended x=1, and would send it in the same event.
  const index = stops[1] as number;
  const { atMs } = run.frames[index] as Frame;
  const result = await run.actAt(index, atMs, { kind: 'crash', node: 1 });
  assert.equal(result?.frame, index + 1);
  await result.run.act({ kind: 'restart', node: 1 });
  await result.run.advance(() => false, atMs + 5000);
  assert.doesNotMatch(traceOf(result.run.frames), /sets x/);
  assert.match(traceOf(result.run.frames), /n1 applies the empty entry 5/);
});

test('a node starts only for a change that the leader appends, and can be removed if that is lost', async () => {
  const { run } = await perform(runSteps, { ...unstable, scenes: [] });
  const settle = () => run.advance(() => false, run.position.atMs + 500);
  for (const kind of ['add-node', 'add-node'] as const) await run.act({ kind });
  assert.equal(run.frames.at(-1)?.nodes.length, 4);
  for (const action of [at(1, 'crash'), at(2, 'timeout')]) await run.act(action);
  await settle();
  await run.act({ kind: 'change', voters: [], learners: [], removed: [4], staysJoint: false });
  await settle();
  assert.deepEqual(run.frames.at(-1)?.around.removed, [4]);
});

test('another seed gives another run', async () => {
  const end = { events: 1e9, atMs: 3000 };
  const [first, second] = await Promise.all(
    [1, 2].map((seed) => Run.replay(runSteps, { ...defaultSettings, seed }, [], end)),
  );
  assert.notEqual(traceOf(first?.frames ?? []), traceOf(second?.frames ?? []));
});

test('a run ends at its limits of steps, time and actions', async () => {
  const far = { events: 1e9, atMs: Number.POSITIVE_INFINITY };
  const busy = await Run.replay(runSteps, { ...defaultSettings, nodes: 7 }, [], far);
  assert.ok(busy.isOver && busy.frames.length < limits.steps + 20);
  const down = await Run.replay(
    runSteps,
    { ...defaultSettings, nodes: 1 },
    [{ events: 1, atMs: 0, action: { kind: 'crash', node: 1 } }],
    far,
  );
  assert.deepEqual([down.isOver, down.position.atMs], [true, limits.timeMs]);
  const run = new Run(runSteps, defaultSettings);
  for (let i = 0; i <= limits.actions; i++) await run.act({ kind: 'partition', cutOff: [] });
  assert.deepEqual([run.actions.length, run.acceptsActions], [limits.actions, false]);
});
