import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sift } from './sift.ts';

const numbers = [1, 2, 3, 4, 5, 6, 7];

async function detected(fails: (mutations: readonly number[], runs: number) => boolean) {
  let runs = 0;
  const run = async (some: readonly number[]) =>
    fails(some, ++runs) ? { text: 'failed', command: 'one test' } : undefined;
  const found = await sift(numbers, 'all tests', run);
  return { found: found.map(([number]) => number).sort(), runs };
}

test('mutations that survive share one run', async () => {
  assert.deepEqual(await detected(() => false), { found: [], runs: 1 });
});

test('each mutation that fails by itself is found', async () => {
  const { found } = await detected((some) => some.some((number) => [1, 4, 7].includes(number)));
  assert.deepEqual(found, [1, 4, 7]);
});

test('a failure by chance, or of two mutations together, detects no mutation', async () => {
  assert.deepEqual((await detected((_, runs) => runs === 1)).found, []);
  const { found } = await detected((some) => some.includes(1) && some.includes(7));
  assert.deepEqual(found, []);
});

test('a command that fails without a mutation gives no score', async () => {
  await assert.rejects(
    detected(() => true),
    /without a mutation/,
  );
});
