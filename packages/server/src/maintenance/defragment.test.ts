import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CodedError, silentLogger } from '@quorate/base';
import { ServingState } from '../contracts/serving-state.ts';
import { defragment } from './defragment.ts';
import { MaintenanceSetup } from './testing/maintenance-setup.ts';

function start(stopsServing: boolean, result: Promise<void> = Promise.resolve(), shrunkBytes = 100) {
  const { logger, lines } = new MaintenanceSetup();
  const serving = new ServingState(silentLogger);
  serving.begin();
  const changes: boolean[] = [];
  serving.onChange(() => changes.push(serving.isServing()));
  const state = { isStopping: false };
  const backend = { defragment: () => result, shrink: async () => ({ bytesBefore: 100, bytesAfter: shrunkBytes }) };
  const run = () => defragment({ logger, backend, serving, stopsServing, isStopping: () => state.isStopping });
  return { run, serving, changes, lines, state };
}

test('the health service reports a defragmentation only when the feature gate is enabled', async () => {
  const serving = start(false);
  await serving.run();
  assert.deepEqual([serving.changes, serving.lines], [[], ['starting defragment', 'finished defragment']]);
  const paused = start(true);
  await paused.run();
  assert.deepEqual(paused.changes, [false, true]);
});

test('a member serves again after a failed defragmentation, but not when it stops', async () => {
  const failing = start(true, Promise.reject(new Error('disk full')));
  await assert.rejects(failing.run(), /disk full/);
  assert.deepEqual(failing.changes, [false, true]);
  assert.equal(failing.lines.at(-1), 'warn: failed to defragment');
  const stopping = start(true);
  stopping.state.isStopping = true;
  await stopping.run();
  assert.deepEqual(stopping.changes, [false]);
});

test('a defragmentation does not start the service of a member that does not serve yet', async () => {
  const { run, serving, changes } = start(true);
  serving.end();
  await run();
  assert.deepEqual(changes, [false]);
});

test('a defragmentation without room for a copy shrinks the file in place, and fails if that frees nothing', async () => {
  const noSpace = () => Promise.reject(new CodedError('disk/no-space', 'no space left'));
  await start(false, noSpace(), 60).run();
  await assert.rejects(start(false, noSpace(), 100).run(), { code: 'disk/no-space' });
});
