import { parseDurationMs } from '@quorate/infrastructure';
import { badArguments } from '../ctl/arguments.ts';
import { localTime, offsetMs } from '../local-time.ts';

const dayMs = 86_400_000;
const unitsMs: readonly (readonly [RegExp, number])[] = [
  [/^(?:w|weeks?)$/, 7 * dayMs],
  [/^(?:d|days?)$/, dayMs],
  [/^(?:hrs?|hours?)$/, 3_600_000],
  [/^(?:mins?|minutes?)$/, 60_000],
  [/^(?:secs?|seconds?)$/, 1_000],
];
const months = ['jan', 'feb', 'mar', 'apr', 'may', 'jun', 'jul', 'aug', 'sep', 'oct', 'nov', 'dec'];

const day = String.raw`(\d{4})[-/](\d\d?)[-/](\d\d?)|(today|yesterday)`;
const clock = String.raw`(\d\d?):(\d\d)(?::(\d\d)(?:[.,](\d+))?)?(?: ?([ap]m))?`;
const zone = String.raw`(z|utc|gmt)?(?:([+-])(\d\d?):?(\d\d)?)?`;
/** Go prints the name of the zone after its offset. */
const timePattern = new RegExp(`^(?:${day})?[t _]?(?:${clock})? ?${zone}(?:(?<=[+-]\\d{4}) [a-z]{2,5})?$`);

const examples =
  'write it like 2026-12-26T14:03:00+01:00, "2026-12-26 14:03", 14:03:20, "yesterday 23:00" or "10m ago"';

/** Parses a duration of Go, also with days, weeks and whole words: `90s`, `1d12h`, `2 hours 5 min`. */
export function parseLongDurationMs(text: string): number | undefined {
  const compact = text.trim().toLowerCase();
  const parts = compact.match(/[\d.]+ *[a-zµμ]+ */g);
  if (parts === null || parts.join('') !== compact) return compact === '0' ? 0 : undefined;
  let sum = 0;
  for (const part of parts) {
    const [, amount = '', unit = ''] = /^([\d.]+) *(\S+)/.exec(part) ?? [];
    const unitMs = unitsMs.find(([pattern]) => pattern.test(unit))?.[1];
    sum += unitMs === undefined ? (parseDurationMs(amount + unit) ?? Number.NaN) : Number(amount) * unitMs;
  }
  return Number.isFinite(sum) ? sum : undefined;
}

/** Parses a time as people type it. Without a zone it is local. @throws ExitError that names the cause */
export function parseMomentMs(text: string, nowMs: number): number {
  const fail = (cause: string) => badArguments(`cannot read the time ${JSON.stringify(text)}: ${cause}`);
  const plain = withNumericDate(text.trim().toLowerCase().replace(/\s+/g, ' '));
  if (plain === 'now') return nowMs;
  const [, seconds] = /^@(\d{1,12}(?:\.\d+)?)$/.exec(plain) ?? [];
  if (seconds !== undefined) return Math.floor(Number(seconds) * 1000);
  const [, before, negative] = /^(.+?) ?ago$|^-(.+)$/.exec(plain) ?? [];
  const agoMs = parseLongDurationMs(before ?? negative ?? '');
  if (agoMs !== undefined) return Math.floor(nowMs - agoMs);
  const [, year, month, date, word, hour, minute, second, fraction = '', half, utc, sign, zoneHours, zoneMinutes] =
    timePattern.exec(plain) ?? [];
  if (year === undefined && hour === undefined) throw fail(examples);
  const zoneMs = (sign === '-' ? -1 : 1) * (Number(zoneHours ?? 0) * 60 + Number(zoneMinutes ?? 0)) * 60_000;
  const hasZone = utc !== undefined || sign !== undefined;
  const today = new Date(nowMs + (hasZone ? zoneMs : offsetMs(nowMs)) - (word === 'yesterday' ? dayMs : 0));
  const hours = half === undefined ? Number(hour ?? 0) : (Number(hour) % 12) + (half === 'pm' ? 12 : 0);
  const days = year === undefined ? today.toISOString().slice(0, 10) : `${year}-${two(month)}-${two(date)}`;
  const written = `${days}T${two(hours)}:${two(minute)}:${two(second)}.${fraction.padEnd(3, '0').slice(0, 3)}Z`;
  const wallMs = Date.parse(written);
  const exists = !Number.isNaN(wallMs) && new Date(wallMs).toISOString() === written;
  if (!exists || Math.abs(zoneMs) > 14 * 3_600_000) throw fail('there is no such date or time');
  if (hasZone) return wallMs - zoneMs;
  const offsets = new Set([offsetMs(wallMs - dayMs), offsetMs(wallMs + dayMs)]);
  const [only, other] = [...offsets].map((ms) => wallMs - ms).filter((ms) => ms + offsetMs(ms) === wallMs);
  if (only === undefined) throw fail('the clocks have skipped it');
  if (other !== undefined)
    throw fail(`the clocks have shown it twice; write ${localTime(only)} or ${localTime(other)}`);
  return only;
}

/** Converts `Sat Dec 26 14:03:00 UTC 2026` of `date`, and `Sat, 26 Dec 2026 14:03:00 GMT`. systemd puts a weekday first. */
function withNumericDate(text: string): string {
  const numeric = (year: string, name: string, date: string) => `${year}-${months.indexOf(name) + 1}-${date}`;
  return text
    .replace(/^(?:mon|tue|wed|thu|fri|sat|sun),? /, '')
    .replace(/^([a-z]{3}) (\d\d?) (.+) (\d{4})$/, (_, name, date, time, year) => `${numeric(year, name, date)} ${time}`)
    .replace(/^(\d\d?) ([a-z]{3}) (\d{4})/, (_, date, name, year) => numeric(year, name, date));
}

const two = (value: string | number | undefined): string => String(value ?? 0).padStart(2, '0');
