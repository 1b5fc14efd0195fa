import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimulatedSetup } from '../testing/simulated-setup.ts';

const large = 'x'.repeat(8 * 1024 * 1024);

test('a full segment is saved at once, and the watch pauses while the next one is full too', async (t) => {
  const setup = new SimulatedSetup(t);
  const job = await setup.run({ intervalMs: 9000, hashIntervalMs: 0 });
  await setup.write('a=1');
  const watches = setup.cluster.count('Watch');
  setup.isAway = true;
  await setup.write(`a=${large}`, `a=${large}`, 'a=2');
  assert.deepEqual(
    [job.status.problem, setup.cluster.count('Watch')],
    ['cannot save the changes: the store is away', watches],
  );
  setup.isAway = false;
  await setup.pass(20_000);
  assert.deepEqual([job.status.savedRevision, setup.cluster.count('Watch') > watches], [5, true]);
});

test('a merge that fails is reported, and its parts stay', async (t) => {
  const setup = new SimulatedSetup(t);
  const { write } = setup.openStore();
  const failing: typeof write = (name, content) => {
    const [, after = 0, last = 0] = (/changes\/(\d+)-(\d+)/.exec(name) ?? []).map(Number);
    return last > after + 1 ? Promise.reject(new Error('full')) : write(name, content);
  };
  const job = await setup.run({ timing: { mergeMs: 3000 }, store: { write: failing } });
  await setup.write('a=1', 'a=2', 'a=3', 'a=4', 'a=5');
  assert.equal(setup.logged(/merge.*full/).length, 1);
  assert.deepEqual([job.status.healthy, await setup.keysAt({ revision: 3 })], [true, ['a=2']]);
});
