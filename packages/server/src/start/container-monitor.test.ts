import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type LogFields, noMetrics, silentLogger } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { ContainerMonitor } from './container-monitor.ts';

test('a member reports each change of its memory limit, and repeats the warning every ten minutes', async () => {
  const [clock, warned] = [new ManualClock(), [] as unknown[]];
  let limitBytes = 200;
  const logger = {
    ...silentLogger,
    warn: (_: string, fields?: LogFields) => void warned.push(fields?.['new-memory-limit-bytes']),
  };
  const monitor = new ContainerMonitor(
    { clock, logger, metrics: noMetrics, nextLimitBytes: async () => limitBytes },
    200,
  );
  const warningsWithin = async (minutes: number, bytes: number) => {
    limitBytes = bytes;
    for (let i = 0; i < 6 * minutes; i++) {
      clock.advance(10_000);
      await nextTurn();
    }
    return warned.splice(0);
  };
  assert.deepEqual(await warningsWithin(11, 200), []);
  assert.deepEqual(await warningsWithin(11, 400), [400, 400]);
  assert.deepEqual(await warningsWithin(1, Infinity), ['none']);
  monitor.close();
  assert.deepEqual(await warningsWithin(1, 100), []);
});
