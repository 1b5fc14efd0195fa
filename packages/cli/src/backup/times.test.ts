import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseLongDurationMs } from '@quorate/text-formats';
import { runProgram } from '../command-line/testing/run-program.ts';
import { localTime } from '../local-time.ts';
import { runBackup } from './main.ts';
import { parseMomentMs } from './times.ts';

process.env.TZ = 'Europe/Berlin';
const nowMs = Date.parse('2026-12-26T23:30:00Z');

function outcomeOf(text: string): string {
  try {
    return new Date(parseMomentMs(text, nowMs)).toISOString();
  } catch (error) {
    return (error as Error).message;
  }
}

/** Lists all texts with another outcome, so that one run shows each of them. */
function assertOutcomes(cases: Readonly<Record<string, readonly string[]>>): void {
  const wrong = Object.entries(cases).flatMap(([expected, texts]) =>
    texts.filter((text) => !outcomeOf(text).includes(expected)).map((text) => `${text} => ${outcomeOf(text)}`),
  );
  assert.deepEqual(wrong, []);
}

test('times are read as people and programs write them', () => {
  assertOutcomes({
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
  });
});

test('a hyphen after a date begins the time of day', () => {
  assertOutcomes({
    '2026-12-26T08:30:00.000Z': [
      ...['2026-12-26-09:30', '2026-12-26-9:30', '2026-12-26 - 09:30', '2026-12-26-0930', '2026-12-26-09-30'],
      ...['2026-12-26-09:30:00', '2026-12-26_09-30-00', '20261226-093000', 'yesterday-09:30', '2026-12-26T0930'],
      ...['2026-12-26-03:30-05:00', '2026-12-26T08-30-00Z'],
    ],
  });
});

test('the times that programs print and people type have their value', () => {
  assertOutcomes({
    '2026-12-26T13:03:19.000Z': [
      ...['20261226T130319Z', '26.12.2026 14:03:19', '26.12.2026, 14.03.19', '2026.12.26 14:03:19'],
      ...['26 December 2026 14:03:19', '26-Dec-2026 14:03:19', '2026-Dec-26 14:03:19', '26/Dec/2026:14:03:19 +0100'],
      ...['Dec 26, 2026, 2:03:19\u202fPM', 'Saturday, December 26th, 2026 at 2:03:19 p.m.', 'Dec 26 14:03:19'],
      ...['Sat Dec 26 01:03:19 PM UTC 2026', 'Sat 26 Dec 13:03:19 GMT 2026', 'Sat Dec 26 14:03:19 2026 +0100'],
      ...['Sat Dec 26 2026 14:03:19 GMT+0100 (Central European Standard Time)', 'Sat Dec 26 16:03:19 +03 2026'],
      ...['2026-12-26 13:03:19 +0000 UTC m=+0.01', '2026-12-26 16:03:19 +0300 +03', '2026-12-26T08:03:19\u221205:00'],
      ...['2026-12-26T14:03:19+01:00[Europe/Berlin]', '2026-12-26T18:33:19+05:30', '2026-12-26T13:03:19+00:00'],
      ...["'2026-12-26 14:03:19'", '14:03:19 yesterday', 'yesterday at 14:03:19 pm', '@1798290199000'],
      ...['@1798290199000000000', '08:03:19-05:00'],
    ],
    '2026-12-26T13:00:00.000Z': ['yesterday 2pm', 'Dec 26 2 PM', 'yesterday 2.00 pm', '26 Dec 14h00', '8:00 UTC-05:00'],
    '2026-12-26T11:00:00.000Z': ['yesterday noon', 'yesterday 12 pm'],
    '2026-12-26T22:30:00.000Z': ['an hour ago', 'now-1h', '59 min and 60 s ago', '0H60M ago', '60 MIN AGO'],
    '2026-12-26T00:00:00.000Z': ['2026-12-26 UTC', '2026-12-26Z', '26 Dec 2026 1:00 am'],
    '2025-12-30T23:00:00.000Z': ['Dec 31'],
  });
});

test('a time with several meanings or none is rejected with its cause', () => {
  assertOutcomes({
    'contradicts "am"': ['14:03 am', '2026-12-26 13:00 AM', '99:00 am'],
    'contradicts "pm"': ['0:30 pm'],
    'no such date or time': ['25:00 pm', '24:00', '12.26.2026', '31 Nov 2026'],
    'a weekday needs its date': ['fri 14:03', 'Monday'],
    '2026-12-26 is a Saturday': ['Fri 2026-12-26 14:03'],
    'may be a range': ['09:00-09:30', '10:00 - 11:00'],
    'needs a time of day': ['2026-12-26+01:00', '2026-12-26 -05:00', '2026-12-26 14', '2026-12-26-09', 'yesterday'],
    'order of day, month and year': ['01/02/2026 10:00', '26/12/2026', '12/26/2026, 2:03:19 PM', '26-12-26', '14.03'],
    'a zone is UTC or an offset': ['14:03 CET', 'Sat Dec 26 14:03:19 CET 2026', '14:03 Europe/Berlin'],
    'is no zone': ['2026-12-26 02:03 +0100 pm', '2026-12-26T14:03:19 01:00', '14:03Z+01'],
    'no zone has the offset': ['14:03+01:75', '10:00+25:00'],
    'may be a revision': ['4711', '1798290199', '20261226', '46382.5'],
    'seconds since 1970': ['@179829019900', '@'],
    'needs "ago"': ['10m', '2 hours'],
    'write 6min or 180d': ['6M ago', '-6M', 'now-6M', '1d6M ago', '6 M ago'],
    'such as 60d': ['2 months ago', '2mo ago'],
    'such as 365d': ['a year ago'],
    'decimals or thousands': ['1,5h ago'],
    'before 1970': ['99999999d ago'],
    'write it like': ['2026-12', '14h30', '1403-05'],
    'is no month': ['26 Decimal 2026 14:03'],
  });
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

test('run rejects a duration that may mean minutes or months, and offers both spellings', async () => {
  for (const flag of ['--retention=6M', '--snapshot-interval=6M', '--hash-interval=6M']) {
    // The wrong address ends a job that has accepted the duration.
    const args = ['run', '--to=unused', '--endpoints=unix://unused', '--listen-metrics=wrong', flag];
    const { code, stderr } = await runProgram((program) => runBackup(args, program));
    assert.notEqual(code, 0);
    assert.match(stderr, /minutes or months; write 6min or 180d/, flag);
  }
  for (const text of ['90m', '90min', '1h30m', '1H30M', '90m0s'])
    assert.equal(parseLongDurationMs(text), 5_400_000, text);
});
