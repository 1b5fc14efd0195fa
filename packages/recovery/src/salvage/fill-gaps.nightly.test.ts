import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkRandomStory } from './testing/random-story.ts';

test('in many random stories, each key is right or reported, and most lost keys return', async () => {
  const { QUORATE_SEED: only } = process.env;
  const sums = { lost: 0, restored: 0 };
  for (const seed of only === undefined ? Array.from({ length: 400 }, (_, i) => i + 1) : [Number(only)]) {
    const { lost, restored } = await checkRandomStory(seed);
    sums.lost += lost;
    sums.restored += restored;
  }
  assert.ok(only !== undefined || sums.restored > 0.65 * sums.lost, JSON.stringify(sums));
});
