/** Returns how far the local time is ahead of UTC at a moment. */
export const offsetMs = (wallMs: number): number => -new Date(wallMs).getTimezoneOffset() * 60_000;

/** Returns the local time with its zone, as `2026-11-20T14:59:01.250+02:00`. */
export function localTime(wallMs: number): string {
  const aheadMs = offsetMs(wallMs);
  const local = new Date(wallMs + aheadMs).toISOString();
  if (aheadMs === 0) return local;
  return `${local.slice(0, -1)}${aheadMs < 0 ? '-' : '+'}${new Date(Math.abs(aheadMs)).toISOString().slice(11, 16)}`;
}
