/** A date of the calendar, which may not exist. */
export interface WrittenDate {
  readonly year: number | undefined;
  readonly month: number;
  readonly day: number;
}

/** The parts of a time as it is written. */
export interface WrittenTime {
  readonly date: WrittenDate | 'today' | 'yesterday';
  /** Sunday is 0. */
  readonly weekday: number | undefined;
  /** Has the form `14:03:19.000`, and may not exist. */
  readonly clock: string;
  /** Tells how far the zone is ahead of UTC. It is undefined for the local zone. */
  readonly zoneMs: number | undefined;
}

type Fields = Readonly<Record<string, string | undefined>>;

const months = 'january february march april may june july august september october november december'.split(' ');
export const weekdays = 'Sunday Monday Tuesday Wednesday Thursday Friday Saturday'.split(' ');

export const examples =
  'write it like 2026-12-26T14:03:00+01:00, "2026-12-26 14:03", 14:03:20, "yesterday 23:00" or "10m ago"';

const year = String.raw`(?<year>\d{4})`;
const month = `(?<month>(?:${months.map((name) => name.slice(0, 3)).join('|')})[a-z]*)\\.?`;
const day = String.raw`(?<day>\d\d?)(?:st|nd|rd|th|\.)?`;
/** Each pattern matches the date at the start of a text. Only a date with the name of its month may lack the year. */
const datePatterns = [
  String.raw`${year}([-/.])(?<month>\d\d?)\2(?<day>\d\d?)`,
  String.raw`${year}(?<month>\d\d)(?<day>\d\d)(?=[t _-]\d)`,
  String.raw`(?<day>\d\d?)\. ?(?<month>\d\d?)\. ?${year}`,
  `${year}[ /-]${month}[ /-]${day}`,
  `${day}[ /-]?${month}(?:,?[ /-]?${year})?`,
  String.raw`${month} ${day}(?![:\d])(?:,? ${year})?`,
  '(?<word>today|yesterday)',
].map((pattern) => new RegExp(`^${pattern}(?!\\d)(?<rest>.*)$`));

const half = String.raw` ?(?<half>[ap])\.?m\b\.?`;
const fraction = String.raw`(?:[.,](?<fraction>\d+))?`;
/** Each pattern matches the time of day at the start of a text. File names have hyphens or no separators in it. */
const clockPatterns = [
  String.raw`(?<hour>\d\d?)([:.h])(?<minute>\d\d)(?:\2(?<second>\d\d)${fraction})?(?:${half})?`,
  String.raw`(?<hour>\d\d?)${half}`,
  String.raw`(?<hour>\d\d)([_-]?)(?<minute>\d\d)(?:\2(?<second>\d\d)${fraction})?`,
].map((pattern) => new RegExp(`^${pattern}(?![\\d:])(?<rest>.*)$`));

/** Go, JavaScript and Java print the name of the zone after its offset, and Go also prints its monotonic clock. */
const zoneName = String.raw`(?: (?![ap]m\b)[a-z]{2,5}| [+-]\d{2,4}(?= m=|$)| \([^)]+\)|\[[^\]]+\])?(?: m=[+-][\d.]+)?`;
const zonePattern = new RegExp(
  String.raw`^(?:z|utc|gmt|(?:utc|gmt)? ?(?<sign>[+-])(?<hours>\d\d?)(?::?(?<minutes>\d\d))?)${zoneName}$`,
);

/**
 * Splits a text in lower case with single spaces.
 * @returns the parts, or the reason why the text has no single meaning
 */
export function readWrittenTime(text: string): WrittenTime | string {
  const [, dayName = '', afterName = ''] = /^([a-z]{3,})\.?,?(?: (.*))?$/.exec(text) ?? [];
  const weekday = dayName === '' ? -1 : weekdays.findIndex((name) => name.toLowerCase().startsWith(dayName));
  const ordered = withDateFirst(weekday < 0 ? text : afterName).replace(/\bnoon\b/, '12:00');
  const dateFields = firstMatch(datePatterns, ordered);
  const date = dateFields === undefined ? 'today' : dateOf(dateFields);
  if (date === undefined) return `${JSON.stringify(dateFields?.month)} is no month; ${examples}`;
  if (weekday >= 0 && dateFields === undefined) return dateProblem(ordered) ?? `a weekday needs its date; ${examples}`;
  const afterDate = dateFields?.rest ?? ordered;
  // A hyphen after a date begins the time of day, as in the names of files.
  const clockText = dateFields ? afterDate.replace(/^(?:,? at |,? (?:- )?|[t_:,-])/, '') : afterDate;
  const problem = dateFields ? undefined : dateProblem(ordered);
  if (problem !== undefined) return problem;
  const clockFields = firstMatch(clockPatterns, clockText);
  // Without a date, `2026-12` or `14h30` may be a month or a duration.
  if (dateFields === undefined && (clockFields === undefined || !/^\d\d?:|^[\d.]+ ?[ap]/.test(clockText)))
    return examples;
  const zoneText = (clockFields?.rest ?? afterDate).trim();
  if (clockFields === undefined && (typeof date === 'string' || !/^(?:z|utc|gmt)?$/.test(zoneText)))
    return `the date needs a time of day with hours and minutes; ${examples}`;
  if (dateFields === undefined && clockFields?.second === undefined && /^ ?- ?\d\d?:\d\d$/.test(zoneText))
    return `it may be a range or have a zone; give one time, and write a zone as UTC${zoneText.replaceAll(' ', '')}`;
  const clock = clockOf(clockFields ?? {});
  if (clock === undefined)
    return `the hour ${clockFields?.hour} contradicts "${clockFields?.half}m"; use hours from 1 to 12 with it, or leave it out`;
  const zoneMs = zoneText === '' ? undefined : zoneMsOf(zoneText);
  if (typeof zoneMs === 'string') return zoneMs;
  return { date, weekday: weekday < 0 ? undefined : weekday, clock, zoneMs };
}

function firstMatch(patterns: readonly RegExp[], text: string): Fields | undefined {
  return patterns.map((pattern) => pattern.exec(text)?.groups).find((fields) => fields !== undefined);
}

/** `date` and git print the year after the time of day, and people write `14:03 yesterday`. */
function withDateFirst(text: string): string {
  return text
    .replace(/^([a-z]+ \d\d?|\d\d? [a-z]+) (\d\d?:.+) (\d{4})( [+-]\d{4})?$/, '$1 $3 $2$4')
    .replace(/^(.+?),? (today|yesterday)$/, '$2 $1');
}

/** Returns undefined if the name of the month is unknown. */
function dateOf({ word, year, month = '', day }: Fields): WrittenTime['date'] | undefined {
  if (word === 'today' || word === 'yesterday') return word;
  const date = { year: year === undefined ? undefined : Number(year), day: Number(day) };
  if (/^\d/.test(month)) return { ...date, month: Number(month) };
  const index = months.findIndex((name) => name.startsWith(month));
  return index < 0 ? undefined : { ...date, month: index + 1 };
}

/** Explains why the digits at the start of a text, in which no date was found, are not read. */
function dateProblem(text: string): string | undefined {
  if (/^\d{3,}(?:\.\d+)?$/.test(text))
    return `a number may be a revision or a Unix time, which needs @ before it; ${examples}`;
  if (/^\d\d?[./-]\d\d?(?:[./-]\d+)?(?![\d:]| ?[ap]\.?m)/.test(text))
    return `the order of day, month and year differs between countries, and a time of day needs a colon; ${examples}`;
  return undefined;
}

/** Returns undefined if the hour is not in the half of the day that the text names. */
function clockOf({ hour = '0', minute = '00', second = '00', fraction = '', half }: Fields): string | undefined {
  let hours = Number(hour);
  if ((half === 'a' && hours > 12) || (half === 'p' && hours === 0)) return undefined;
  if (half !== undefined && hours <= 12) hours = (hours % 12) + (half === 'p' ? 12 : 0);
  return `${String(hours).padStart(2, '0')}:${minute}:${second}.${fraction.padEnd(3, '0').slice(0, 3)}`;
}

/** @returns the offset, or the reason why the text is no zone */
function zoneMsOf(text: string): number | string {
  const fields = zonePattern.exec(text)?.groups;
  if (fields === undefined) {
    return /^[a-z][a-z/_]*$/.test(text)
      ? `"${text}" is not understood: a zone is UTC or an offset, and the default is that of this machine; ${examples}`
      : `"${text}" after the time of day is no zone; ${examples}`;
  }
  const { sign, hours = '0', minutes = '0' } = fields;
  const offsetMinutes = Number(hours) * 60 + Number(minutes);
  if (Number(minutes) >= 60 || offsetMinutes > 14 * 60) return `no zone has the offset ${text}`;
  return (sign === '-' ? -60_000 : 60_000) * offsetMinutes;
}
