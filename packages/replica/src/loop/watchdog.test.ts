import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Watchdog } from './watchdog.ts';

function watch() {
  const stalls: string[] = [];
  const onStall = (what: string, ms: number) => void stalls.push(`${what} ${ms}`);
  return { stalls, watchdog: new Watchdog({ heartbeatMs: 100, electionMs: 1000, onStall }, 0) };
}

test('a tick that is on time or a little late is no stall', () => {
  const { stalls, watchdog } = watch();
  assert.deepEqual(
    [watchdog.tick(100, undefined), watchdog.tick(1200, undefined), watchdog.tick(1300, 1299)],
    [false, false, false],
  );
  assert.deepEqual(stalls, []);
});

test('an event loop that was blocked for longer than an election timeout is reported once', () => {
  const { stalls, watchdog } = watch();
  assert.equal(watchdog.tick(2_500, undefined), true);
  assert.equal(watchdog.tick(2_600, undefined), false);
  assert.deepEqual(stalls, ['loop 2500']);
});

test('a sync that takes too long is reported once, and the next one again', () => {
  const { stalls, watchdog } = watch();
  for (let now = 100; now <= 1500; now += 100) watchdog.tick(now, 0);
  assert.deepEqual([stalls, watchdog.isDiskStalled], [['disk 1100'], true]);
  watchdog.tick(1600, undefined);
  assert.equal(watchdog.isDiskStalled, false);
  for (let now = 1700; now <= 3000; now += 100) watchdog.tick(now, 1650);
  assert.deepEqual(stalls, ['disk 1100', 'disk 1050']);
});

test('a blocked event loop does not blame the disk, unless the sync is still in flight afterwards', () => {
  const { stalls, watchdog } = watch();
  watchdog.tick(2_500, 50);
  assert.deepEqual([stalls, watchdog.isDiskStalled], [['loop 2500'], false]);
  watchdog.tick(2_600, 50);
  assert.deepEqual(stalls, ['loop 2500', 'disk 2550']);
});
