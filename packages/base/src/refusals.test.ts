import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type LogFields, silentLogger } from './logger.ts';
import { noMetrics } from './metrics.ts';
import { Refusals } from './refusals.ts';
import { ManualClock } from './testing/manual-clock.ts';

test('each limit logs one refusal in ten seconds, whatever the number of clients is', () => {
  const clock = new ManualClock();
  const clients: unknown[] = [];
  const logger = { ...silentLogger, warn: (_: string, fields?: LogFields) => clients.push(fields?.client) };
  const refusals = new Refusals({ clock, logger, metrics: noMetrics });
  refusals.report('watches', 'a');
  refusals.report('watches', 'b');
  refusals.report('waiters', 'c');
  clock.advance(10_000);
  refusals.report('watches', 'd');
  assert.deepEqual(clients, ['a', 'c', 'd']);
});
