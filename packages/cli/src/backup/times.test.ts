import assert from 'node:assert/strict';
import { test } from 'node:test';
import { localTime } from '../local-time.ts';
import { parseLongDurationMs, parseMomentMs } from './times.ts';

process.env.TZ = 'Europe/Berlin';
const nowMs = Date.parse('2026-12-26T23:30:00Z');

test('times are read as people and programs write them', () => {
  const times = {
    '2026-12-26T13:03:19.000Z': [
      ...['2026-12-26T14:03:19+01:00', '2026-12-26t13:03:19z', '2026-12-26 13:03:19 UTC', ' 2026/12/26  14:03:19 '],
      ...['2026-12-26 08:03:19-0500', '2026-12-26 14:03:19 +0100 CET', '2026-12-26 14:03:19+01', '@1798290199'],
      ...['Sat Dec 26 13:03:19 UTC 2026', 'Sat, 26 Dec 2026 13:03:19 GMT', 'Sat 2026-12-26 13:03:19 UTC'],
      ...['yesterday 14:03:19', 'yesterday 2:03:19 PM', '13:03:19Z', '2026-12-26 18:33:19 UTC+5:30'],
    ],
    '2026-12-26T13:03:19.123Z': ['2026-12-26T13:03:19.123456789Z', '2026-12-26 14:03:19,123'],
    '2026-12-26T23:20:00.000Z': ['10m ago', '10 minutes ago', '-10m', '9m60s ago', '0:20', 'today 00:20', '12:20 am'],
    '2026-12-25T21:30:00.000Z': ['1d2h ago', '1 day 2 hours ago'],
    '2026-07-01T22:00:00.000Z': ['2026-07-02', '2026-7-2 0:00'],
    '2026-12-26T23:30:00.000Z': ['now', localTime(nowMs)],
  };
  for (const [expected, texts] of Object.entries(times)) {
    for (const text of texts) assert.equal(new Date(parseMomentMs(text, nowMs)).toISOString(), expected, text);
  }
});

test('a time that has no single meaning is rejected with the cause', () => {
  for (const text of ['', '10m', '4711', '12/26/2026', 'yesterday', '2026-12-26 14:03 EST', 'UTC']) {
    assert.throws(() => parseMomentMs(text, nowMs), /write it like/, text);
  }
  for (const text of ['2026-02-30 10:00', '25:00', '2026-12-26 10:61']) {
    assert.throws(() => parseMomentMs(text, nowMs), /no such date or time/, text);
  }
  assert.throws(() => parseMomentMs('2026-03-29 02:30', nowMs), /skipped/);
  assert.throws(() => parseMomentMs('2026-10-25 02:30', nowMs), /02:30:00.000\+02:00 or .*02:30:00.000\+01:00/);
});

test('durations may have days and words, and need a unit', () => {
  const texts = ['500ms', '1w1d', '1.5 hours', '0'];
  assert.deepEqual(
    texts.map((text) => parseLongDurationMs(text)),
    [500, 8 * 86_400_000, 5_400_000, 0],
  );
  for (const text of ['7', '-1h', '1h30', '']) assert.match(String(parseLongDurationMs(text)), /and a unit/, text);
});
