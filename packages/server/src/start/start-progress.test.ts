import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type LogFields, MemoryDisk, silentLogger } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { reportEveryMs, StartProgress } from './start-progress.ts';
import { startQuorate } from './start-quorate.ts';

test('a long start reports each change of its progress once, until the start ends', async () => {
  const clock = new ManualClock();
  const [lines, texts]: [(LogFields | undefined)[], string[]] = [[], []];
  const logger = { ...silentLogger, info: (_: string, fields?: LogFields) => void lines.push(fields) };
  const progress = new StartProgress({ clock, logger, onProgress: (text) => texts.push(text) });
  await clock.advanceAsync(reportEveryMs);
  progress.observe('opening the database', 0.5);
  await clock.advanceAsync(reportEveryMs - 1);
  progress.observe('reading the keys', 0.409);
  await clock.advanceAsync(1 + 2 * reportEveryMs);
  progress.observe('waiting for the cluster');
  await clock.advanceAsync(reportEveryMs);
  progress.close();
  progress.observe('reading the keys', 0.1);
  await clock.advanceAsync(reportEveryMs);
  assert.deepEqual(texts, ['reading the keys, 40%', 'waiting for the cluster']);
  assert.deepEqual(lines, [
    { step: 'reading the keys', percent: 40, elapsed: '10s' },
    { step: 'waiting for the cluster', elapsed: '25s' },
  ]);
});

test('a member that restarts passes through the steps in order, and then ends the reports', async (t) => {
  const disk = new MemoryDisk();
  const first = await startQuorate({ disk });
  await first.client().put('key', 'value');
  await first.stop();
  const observe = t.mock.method(StartProgress.prototype, 'observe');
  const close = t.mock.method(StartProgress.prototype, 'close');
  const second = await startQuorate({ disk });
  t.after(() => second.stop());
  assert.deepEqual(
    [...new Set(observe.mock.calls.map(({ arguments: [step, share] }) => (share === undefined ? step : `${step} %`)))],
    [
      'opening the database',
      'reading the write-ahead log',
      'reading the keys %',
      'sorting the keys %',
      'waiting for the cluster',
      'comparing the data with other members',
    ],
  );
  assert.equal(observe.mock.calls.at(-1)?.arguments[0], 'waiting for the cluster');
  assert.equal(close.mock.callCount(), 1);
});
