import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readOptions } from './options.ts';

test('options have the given or the default values', () => {
  const defaults = readOptions([]);
  assert.deepEqual([defaults.seeds, defaults.from, defaults.operations, defaults.jobs], [100, 1, 400, 2]);
  assert.deepEqual(
    [defaults.seed, defaults.minutes, defaults.scenario, defaults.out],
    [undefined, undefined, undefined, 'simulator-failures'],
  );
  assert.deepEqual(readOptions(['--seed', '17', '--trace']), { ...defaults, seed: 17, trace: true });
  assert.equal(readOptions(['--minutes', '0.5']).minutes, 0.5);
  assert.equal(readOptions(['--seed', '3', '--every-crash', '5']).everyCrash, 5);
});

const wrong: readonly [args: string[], message: RegExp][] = [
  [['--sed', '3'], /--sed/],
  [['17'], /17/],
  [['--seed', 'x'], /--seed requires an integer of at least 0, not 'x'/],
  [['--seed', '1.5'], /not '1.5'/],
  [['--seed', '1e99'], /not '1e99'/],
  [['--seed', ''], /not ''/],
  [['--seeds', '0'], /--seeds requires an integer of at least 1/],
  [['--jobs=-1'], /--jobs/],
  [['--minutes', 'long'], /--minutes requires a positive number/],
  [['--minutes', '0'], /--minutes/],
  [['--limits', '--slow'], /--limits cannot be used/],
  [['--inexact', '--replica'], /--inexact cannot be used/],
  [['--slow', '--replica'], /--slow cannot be used/],
  [['--trace'], /--trace requires/],
  [['--seed', '1', '--scenario', 'f'], /cannot be used together/],
  [['--every-crash', '5'], /--every-crash requires --seed/],
  [['--every-crash', 'all', '--seed', '1'], /not 'all'/],
  [['--script', 'stale'], /--script requires one of stale-leader, .*, not 'stale'/],
];

test('invalid options are rejected with a clear message', () => {
  for (const [args, message] of wrong) assert.throws(() => readOptions(args), { message }, args.join(' '));
});

test('--requests takes all or basic, and only for drawn scenarios', () => {
  assert.equal(readOptions([]).requests, undefined);
  assert.equal(readOptions(['--requests', 'all', '--limits']).requests, 'all');
  assert.throws(() => readOptions(['--requests', 'some']), /requires all or basic/);
  assert.throws(() => readOptions(['--requests', 'all', '--slow']), /cannot be used with/);
});
