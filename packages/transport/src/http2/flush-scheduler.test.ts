import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@quorate/base/testing';
import { FlushScheduler } from './flush-scheduler.ts';

test('output schedules a flush, except between the announcement of a flush and that flush', (t) => {
  const clock = new ManualClock();
  const defer = t.mock.method(clock, 'defer');
  const scheduler = new FlushScheduler(clock);
  const connection = { flush: t.mock.fn() };
  scheduler.announceFlush();
  scheduler.add(connection);
  scheduler.flush();
  assert.deepEqual([defer.mock.callCount(), connection.flush.mock.callCount()], [0, 1]);
  scheduler.add(connection);
  assert.equal(defer.mock.callCount(), 1);
});
