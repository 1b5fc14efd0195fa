import assert from 'node:assert/strict';
import { test } from 'node:test';
import { double } from '@quorate/base/testing';
import type { Invocation } from '../command-line/command.ts';
import { connectionSettings } from './connection-settings.ts';

test('an attempt to connect takes as long as --dial-timeout says, and any time if it is zero', async () => {
  const timeoutFor = async (ms: number) => {
    const flags = { durationMs: () => ms, integer: () => 0, text: () => '', list: () => ['a:1'], isOn: () => true };
    const { options } = await connectionSettings(double<Invocation>({ flags, program: {} }));
    return options.connectTimeoutMs ?? 0;
  };
  assert.equal(await timeoutFor(200), 200);
  assert.ok((await timeoutFor(0)) > 86_400_000);
});
