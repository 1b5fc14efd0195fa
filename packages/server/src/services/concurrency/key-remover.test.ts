import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom, silentLogger, utf8ToBytes } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { heldKeysMax, KeyRemover, removalMsMax } from './key-remover.ts';

/** Creates a remover that has memory for one removal, and whose proposals time out. */
function start() {
  const clock = new ManualClock();
  const reasons: unknown[] = [];
  const remover = new KeyRemover(
    {
      clock,
      random: new SeededRandom(1),
      logger: { ...silentLogger, warn: (_, fields) => void reasons.push(fields?.reason) },
      proposals: { propose: (_field, _request, outcome) => outcome.failed('ErrGRPCTimeout') },
      auth: { rootIdentity: undefined },
      releases: { readPrograms: async () => [] },
      mayWrite: () => true,
    },
    { bytesMax: 3_000 },
  );
  return { clock, reasons, remover, remove: () => remover.remove({ key: utf8ToBytes('q/1'), revision: 2 }) };
}

test('a removal ends with a warning at the limits of memory and time, and when the member stops', async () => {
  const { clock, reasons, remover, remove } = start();
  void remove();
  await remove();
  assert.deepEqual(reasons.splice(0), ['too many removals wait']);
  clock.skip(removalMsMax);
  await clock.advanceAsync(2_000);
  assert.deepEqual(reasons.splice(0), ['the removal has timed out']);
  const removed = remove();
  await clock.advanceAsync(100);
  remover.stop();
  await removed;
  assert.deepEqual(reasons, ['the member stops']);
});

test('a member forgets the oldest held key at the limit', () => {
  const { remover } = start();
  for (let revision = 1; revision <= heldKeysMax + 1; revision++) remover.noteHeld(revision);
  assert.deepEqual([remover.isHeld(1), remover.isHeld(2)], [false, true]);
});
