import assert from 'node:assert/strict';
import { type Profiler, Session } from 'node:inspector';
import { test } from 'node:test';

// V8 counts every call only in code that it compiles after this, so the other modules are imported later.
const session = new Session();
session.connect();
session.post('Profiler.enable');
session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false });
const { functionFiles } = await import('./functions.ts');
const { runSteps } = await import('@quorate/simulated-io/node');
const { Run } = await import('../cluster/run.ts');
const { randomRun } = await import('../testing/random-run.ts');

/** Returns `URL NAME` for each function that was called since the last time, or is running now. */
function takeCalls(): string[] {
  let scripts: Profiler.ScriptCoverage[] = [];
  session.post('Profiler.takePreciseCoverage', (_error, { result }) => {
    scripts = result;
  });
  const called = scripts.flatMap(({ url, functions }) =>
    functions.filter(({ ranges }) => ranges[0]?.count).map(({ functionName }) => `${url} ${functionName}`),
  );
  Error.stackTraceLimit = 50;
  const running = [...(new Error().stack ?? '').matchAll(/at (?:\w+\.)?(\w+) \((.*?):\d+:\d+\)/g)];
  return [...called, ...running.map(([, name, url]) => `${url} ${name}`)];
}

/** Few rounds reach the common functions. CI runs more, which must reach all. */
const rounds = Number(process.env.QUORATE_ROUNDS ?? 2);
/** The sync begins in this function, and its step comes when the disk is done. */
const asynchronous = new Set(['Wal.flush']);
const stemOf = (path: string) => path.replace(/^.*packages\/|\/src(?=\/)|\.ts\b/g, '');

test('each step names a function that has run in it, in the file that the page shows', async () => {
  const unseen = new Set(Object.keys(functionFiles).filter((name) => name !== 'ReplicaLoop.fail'));
  const seenKinds = new Set<string>();
  const wrong: string[] = [];
  for (let seed = 1; seed <= rounds && unseen.size > 0; seed++) {
    // A report takes milliseconds, so a first run finds one step of each kind.
    const { frames, settings, actions, position } = await randomRun(seed, 120);
    const chosen = new Set<number>();
    for (const [index, { step }] of frames.entries()) {
      const kind = `${step.by} ${step.text.replace(/\b(n?\d+|Msg\w+|entr\w+|and|to)\b|\W/g, '').slice(0, 24)}`;
      if (step.by !== undefined && !seenKinds.has(kind)) chosen.add(index);
      seenKinds.add(kind);
    }
    if (chosen.size === 0) continue;
    const run = new Run(runSteps, settings, ({ step: { by, text } }, index) => {
      const calls = chosen.has(index) || chosen.has(index + 1) ? takeCalls().map(stemOf) : [];
      if (by === undefined || !chosen.has(index)) return;
      unseen.delete(by);
      const expected = `${stemOf(functionFiles[by])} ${by.split('.').at(-1)}`;
      if (!calls.includes(expected) && !asynchronous.has(by)) wrong.push(`${by}: ${text}`);
    });
    await run.follow(actions, position);
  }
  assert.deepEqual(wrong, []);
  if (rounds >= 100) assert.deepEqual([...unseen], []);
  else assert.ok(unseen.size < Object.keys(functionFiles).length / 2, [...unseen].join());
});
