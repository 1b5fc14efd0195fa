import { parseLongDurationMs } from '@quorate/text-formats';
import { badArguments } from '../command-line/arguments.ts';
import type { FlagValues } from '../command-line/flag.ts';
import { localTime, offsetMs } from '../local-time.ts';
import { examples, readWrittenTime, type WrittenTime, weekdays } from './written-time.ts';

const dayMs = 86_400_000;

/** Parses a time as people type it. Without a zone it is local. @throws ExitError that names the cause */
export function parseMomentMs(text: string, nowMs: number): number {
  // Texts that are copied from a page have other spaces and dashes, and cmd.exe passes single quotes on.
  const plain = text
    .normalize('NFKC')
    .replace(/[\u2010-\u2015\u2212]/g, '-')
    .replace(/\s+/g, ' ')
    .replace(/^[ '"]+|[ '"]+$/g, '');
  const result = relativeMs(plain, nowMs) ?? unixMs(plain) ?? absoluteMs(plain.toLowerCase(), nowMs);
  if (typeof result === 'number') return result;
  throw badArguments(`cannot read the time ${JSON.stringify(text)}: ${result}`);
}

// Each of these functions returns the moment, or the reason why the text has none, or undefined for a text of another
// form.

function relativeMs(text: string, nowMs: number): number | string | undefined {
  if (/^now$/i.test(text)) return nowMs;
  const [, before, negative] = /^(.+?) ?ago$|^(?:now ?)?- ?(.+)$/i.exec(text) ?? [];
  const duration = before ?? negative;
  if (duration === undefined)
    return text !== '0' && typeof parseLongDurationMs(text.toLowerCase()) === 'number'
      ? `a duration needs "ago" after it; ${examples}`
      : undefined;
  const agoMs = parseLongDurationMs(duration.replace(/^an? /i, '1 '));
  if (typeof agoMs === 'string') return agoMs;
  return agoMs > nowMs ? 'it is before 1970' : Math.floor(nowMs - agoMs);
}

function unixMs(text: string): number | string | undefined {
  if (!text.startsWith('@')) return undefined;
  const [, seconds, fraction = ''] = /^@(\d{1,10})(?:\.(\d+))?$/.exec(text) ?? [];
  if (seconds !== undefined) return Number(seconds + fraction.padEnd(3, '0').slice(0, 3));
  // As seconds, these milliseconds, microseconds and nanoseconds would be after the year 30000.
  const [, milliseconds] = /^@(\d{13})(?:\d{3}){0,2}$/.exec(text) ?? [];
  return milliseconds === undefined ? '@ needs the seconds since 1970, such as @1798290199' : Number(milliseconds);
}

function absoluteMs(text: string, nowMs: number): number | string {
  const time = readWrittenTime(text);
  if (typeof time === 'string') return time;
  const { clock, weekday, zoneMs } = time;
  const date = isoDateOf(time, nowMs + (zoneMs ?? offsetMs(nowMs)));
  const written = `${date}T${clock}Z`;
  const wallMs = Date.parse(written);
  if (Number.isNaN(wallMs) || new Date(wallMs).toISOString() !== written) return 'there is no such date or time';
  const actualWeekday = new Date(wallMs).getUTCDay();
  if (weekday !== undefined && weekday !== actualWeekday) return `${date} is a ${weekdays[actualWeekday]}`;
  if (zoneMs !== undefined) return wallMs - zoneMs;
  const offsets = new Set([offsetMs(wallMs - dayMs), offsetMs(wallMs + dayMs)]);
  const [only, other] = [...offsets].map((ms) => wallMs - ms).filter((ms) => ms + offsetMs(ms) === wallMs);
  if (only === undefined) return 'the clocks have skipped it';
  return other === undefined ? only : `the clocks have shown it twice; write ${localTime(only)} or ${localTime(other)}`;
}

/** @param wallNowMs is the present time as the clocks of the zone show it */
function isoDateOf({ date }: WrittenTime, wallNowMs: number): string {
  const dateAt = (ms: number) => new Date(ms).toISOString().slice(0, 10);
  if (typeof date === 'string') return dateAt(date === 'today' ? wallNowMs : wallNowMs - dayMs);
  const inYear = (year: number) => `${year}-${two(date.month)}-${two(date.day)}`;
  if (date.year !== undefined) return inYear(date.year);
  // Logs leave out the year, and a backup has only the past.
  const thisYear = new Date(wallNowMs).getUTCFullYear();
  return inYear(inYear(thisYear) > dateAt(wallNowMs) ? thisYear - 1 : thisYear);
}

const two = (value: number): string => String(value).padStart(2, '0');

/** Reads a flag with a duration. @throws ExitError that names the cause */
export function durationOf(flags: FlagValues, name: string, { allowsZero = false } = {}): number {
  const ms = parseLongDurationMs(flags.text(name));
  if (typeof ms === 'number' && (ms > 0 || allowsZero)) return ms;
  const cause = typeof ms === 'string' ? ms : 'it must be longer than 0';
  throw badArguments(
    `--${name} must be a duration such as 500ms, 6h or 7d, not ${JSON.stringify(flags.text(name))}: ${cause}`,
  );
}
