import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { openWritesMax, WriteWindow } from './write-window.ts';

test('writes beyond the window wait for a success or a failure, and their owners take turns', async () => {
  const window = new WriteWindow();
  const started: { owner: string; succeed: () => void; fail: (error: Error) => void }[] = [];
  const write = (owner: string) =>
    window
      .run(() => new Promise<void>((succeed, fail) => started.push({ owner, succeed, fail })), owner)
      .catch(() => {});
  for (let i = 0; i < openWritesMax + 5; i++) void write('crowd');
  void write('other');
  await setImmediate();
  assert.equal(started.length, openWritesMax);
  started[0]?.succeed();
  started[1]?.fail(new Error('timed out'));
  await setImmediate();
  assert.deepEqual(
    started.slice(openWritesMax).map(({ owner }) => owner),
    ['crowd', 'other'],
  );
  for (let round = 0; round < 2; round++, await setImmediate()) for (const { succeed } of started) succeed();
  started.length = 0;
  for (let i = 0; i <= openWritesMax; i++) void write('crowd');
  assert.equal(started.length, openWritesMax);
});
