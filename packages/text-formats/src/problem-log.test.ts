import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ProblemLog } from './problem-log.ts';

test('the log writes a lasting problem once and in one line, and again if it returns after an hour', () => {
  const lines: string[] = [];
  let nowMs = 0;
  const log = new ProblemLog(
    (line) => lines.push(line),
    () => nowMs,
  );
  log.warn('a connection was lost', { id: 1n });
  for (; nowMs < 7_200_000; nowMs += 60_000) log.warn('full', { id: 255n, advice: 'Free\nspace.' });
  assert.deepEqual(lines.splice(0), ['full. Free\\x0aspace. {"id":"ff"}']);
  nowMs += 3_600_000;
  log.error('full', { error: new Error('ENOSPC') });
  assert.deepEqual(lines, ['full {"error":"ENOSPC"}']);
});
