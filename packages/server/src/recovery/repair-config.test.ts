import assert from 'node:assert/strict';
import { test } from 'node:test';
import { makeConfig } from '../config/config.ts';
import { parseArguments } from '../config/parse.ts';
import { clusterFlag } from '../testing/machine.ts';
import { namesOtherMembers, permissionsOf } from './repair-config.ts';

const config = (...flags: string[]) => makeConfig(parseArguments(['--name=m1', ...flags]));

test('a member replaces its files only with the autopilot, and loses writes only with --continue-after-damage', () => {
  assert.deepEqual(permissionsOf(config()), { replaces: false, losses: 'none' });
  assert.deepEqual(permissionsOf(config('--autopilot')), { replaces: true, losses: 'none' });
  assert.deepEqual(permissionsOf(config('--continue-after-damage')), { replaces: false, losses: 'named' });
});

test('the initial cluster and --join name other members', () => {
  const cases = [[], ['--autopilot'], [clusterFlag], ['--autopilot', '--join=http://other:2380']];
  assert.deepEqual(
    cases.map((flags) => namesOtherMembers(config(...flags))),
    [false, false, true, true],
  );
});
