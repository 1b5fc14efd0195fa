import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import type { SegmentFile } from '../format/names.ts';
import { SimulatedSetup } from '../testing/simulated-setup.ts';
import { readSegments } from './read-segments.ts';

test('a restore reads at most 16 segments or 32 MiB ahead', async (t) => {
  const deps = await new SimulatedSetup(t).deps();
  for (const [bytes, expected] of [
    [1, 16],
    [2 ** 24, 2],
    [2 ** 24 - 1, 3],
    [2 ** 30, 1],
  ] as const) {
    const read = t.mock.fn(deps.store.read);
    const files = Array.from({ length: 20 }, (_, i) => ({ name: `missing-${i}`, bytes }) as SegmentFile);
    await assert.rejects(readSegments({ ...deps, store: { ...deps.store, read } }, files).next(), /missing-0/);
    await setImmediate();
    assert.equal(read.mock.callCount(), expected, `${bytes}`);
  }
});

test('a restore reports the size of the segments that it has read', async (t) => {
  const setup = new SimulatedSetup(t);
  const job = await setup.run();
  await setup.write('a=2', 'a=3');
  await setup.stop(job);
  const files = (await setup.timelines())[0]?.segments.slice(0, 2) ?? [];
  const [first = 0, second = 0] = files.map(({ bytes }) => bytes);
  const steps: unknown[] = [];
  const deps = { ...(await setup.deps()), onProgress: (...progress: unknown[]) => void steps.push(progress) };
  for await (const { file } of readSegments(deps, files)) steps.push(file);
  const total = first + second;
  assert.deepEqual(steps, [files[0], ['changes', first, total], files[1], ['changes', total, total]]);
});
