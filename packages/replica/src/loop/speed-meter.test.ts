import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SpeedMeter } from './speed-meter.ts';

const times = (count: number, ms: number) => Array.from({ length: count }, () => ms);

test('the delay of the disk is the median of the last nine syncs, or the time of a stalled sync', () => {
  for (const [syncsMs, stalledMs, diskMs] of [
    [[], 0, 0],
    [[300, 300, 300], 0, 300],
    [[2, 900, 10], 0, 10],
    [[...times(9, 2), ...times(4, 300)], 0, 2],
    [[...times(20, 2), ...times(5, 300)], 0, 300],
    [times(9, 2), 1_500, 1_500],
  ] as const) {
    const meter = new SpeedMeter(100);
    for (const ms of syncsMs) meter.synced(ms);
    assert.equal(meter.delays(stalledMs).diskMs, diskMs, `${syncsMs}`);
  }
});

test('the delay of the event loop is the mean wait of a request during the last twenty ticks', () => {
  for (const [ticksMs, loopMs] of [
    [times(20, 90), 0],
    // Four of five requests arrive during a block of 400 ms, and wait for half of that time.
    [times(20, 500), 160],
    [[...times(19, 100), 600], 50],
    [[600, ...times(20, 100)], 0],
  ] as const) {
    const meter = new SpeedMeter(100);
    for (const ms of ticksMs) meter.ticked(ms);
    assert.equal(meter.delays(0).loopMs, loopMs, `${ticksMs}`);
  }
});

test('the wait of syncs counts for the event loop and not for the disk, and ends after the load', () => {
  const meter = new SpeedMeter(100);
  for (let i = 0; i < 4; i++) meter.synced(2, 30);
  assert.deepEqual(meter.delays(0), { diskMs: 2, loopMs: 0 });
  meter.synced(2, 30);
  assert.deepEqual(meter.delays(0), { diskMs: 2, loopMs: 30 });
  for (const ms of times(50, 100)) meter.ticked(ms);
  assert.deepEqual(meter.delays(0), { diskMs: 2, loopMs: 0 });
});
