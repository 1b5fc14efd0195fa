import { parseDurationMs } from './duration.ts';

const dayMs = 86_400_000;
const unitsMs: readonly (readonly [RegExp, number])[] = [
  [/^(?:w|wks?|weeks?)$/, 7 * dayMs],
  [/^(?:d|days?)$/, dayMs],
  [/^(?:hrs?|hours?)$/, 3_600_000],
  [/^(?:mins?|minutes?)$/, 60_000],
  [/^(?:secs?|seconds?)$/, 1_000],
];

/**
 * Parses a duration of Go, also with days, weeks and whole words: `90s`, `1d12h`, `2 hours 5 min`.
 * @returns the duration, or the reason why the text has no single meaning
 */
export function parseLongDurationMs(text: string): number | string {
  const compact = text.trim().replace(/(?<=[a-z])(?:,? and |, ?)/gi, ' ');
  if (compact === '0') return 0;
  if (/\d,\d/.test(compact)) return 'a comma may separate decimals or thousands; write 1.5h or 1500s';
  const parts = [...compact.matchAll(/(\d+\.?\d*|\.\d+)\s*([a-zµμ]+)\s*/giy)];
  if (parts.length === 0 || parts.map(([part]) => part).join('') !== compact)
    return 'each part needs a number without a sign, and a unit';
  const hasHours = parts.some(([, , unit = '']) => /^h/i.test(unit));
  const hasSeconds = parts.some(([, , unit = '']) => /^s/i.test(unit));
  let sum = 0;
  for (const [, amount = '', written = ''] of parts) {
    const unit = written.toLowerCase();
    const inDays = (days: number) => `${Math.round(Number(amount) * days)}d`;
    if (written === 'M' && !hasHours && !hasSeconds)
      return `${amount}${written} may mean minutes or months; write ${amount}min or ${inDays(30)}`;
    if (/^(?:mos?|mons?|mths?|months?)$/.test(unit)) return `months differ in length; use days, such as ${inDays(30)}`;
    if (/^(?:y|yrs?|years?)$/.test(unit)) return `years differ in length; use days, such as ${inDays(365)}`;
    const unitMs = unitsMs.find(([pattern]) => pattern.test(unit))?.[1];
    const ms = unitMs === undefined ? parseDurationMs(amount + unit) : Number(amount) * unitMs;
    if (ms === undefined) return `the unit ${JSON.stringify(written)} is none of ms, s, min, h, d and w`;
    sum += ms;
  }
  return sum <= Number.MAX_SAFE_INTEGER ? sum : 'it is too long';
}
