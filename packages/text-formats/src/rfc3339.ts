// The web pages use this module too, and some browsers lack Temporal.

/** Formats milliseconds since the epoch as `2026-11-20T12:59:01.87Z`, like Go: the fraction has no trailing zeros. */
export const formatTime = (wallMs: number): string =>
  new Date(Math.floor(wallMs)).toJSON()?.replace(/\.?0*Z$/, 'Z') ?? 'an invalid time';

/** Parses such a time, also with a time zone, into milliseconds since the epoch. Returns undefined if it is invalid. */
export function parseTime(text: string): number | undefined {
  const [, time, fraction = 0, zone] = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(\.\d+)?(Z|[+-]\d\d:\d\d)$/.exec(text) ?? [];
  // `Date` would drop the digits after the milliseconds.
  const wallMs = Date.parse(`${time}${zone}`) + Number(fraction) * 1000;
  return Number.isNaN(wallMs) ? undefined : wallMs;
}
