import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk } from '@quorate/base';
import { double } from '@quorate/base/testing';
import { makeConfig } from '../config/config.ts';
import { parseArguments } from '../config/parse.ts';
import { memberDeps } from '../testing/member-deps.ts';
import { bootstrap, type Pilot } from './bootstrap.ts';

test('a start opens the files once, and only the autopilot gets others for files that are missing or fail', async () => {
  const config = makeConfig(parseArguments([]));
  const outcome = async (fails: boolean, unusable?: object | 'no pilot') => {
    const steps: string[] = [];
    const open = (name: string) => async () => {
      steps.push(name);
      return fails ? assert.fail('no luck') : 'own files';
    };
    const pilot: Pilot<string> = {
      config,
      checkFiles: async () => (typeof unusable === 'object' ? double(unusable) : undefined),
      open: open('pilot'),
      canReplace: async () => false,
      examineFailure: async (failure) => ({ failure }),
      openAnew: async ({ failure = 'missing' }) => `new files after ${(failure as Error).message ?? failure}`,
    };
    const makePilot = unusable === 'no pilot' ? undefined : async () => pilot;
    const result = await bootstrap(memberDeps(new MemoryDisk()), config, open('plain'), makePilot).catch(
      ({ message }) => message,
    );
    return [...steps, result];
  };
  assert.deepEqual(await outcome(false, 'no pilot'), ['plain', 'own files']);
  assert.deepEqual(await outcome(true, 'no pilot'), ['plain', 'no luck']);
  assert.deepEqual(await outcome(false), ['pilot', 'own files']);
  assert.deepEqual(await outcome(true), ['pilot', 'new files after no luck']);
  assert.deepEqual(await outcome(false, {}), ['new files after missing']);
});
