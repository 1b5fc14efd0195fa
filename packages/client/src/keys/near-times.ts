import { fingerprint } from './fingerprint.ts';

/** Finds what may be the current time in a value: this year, or a near number of seconds or milliseconds since 1970. */
export class NearTimes {
  private readonly pattern: RegExp;

  constructor(wallMs: number) {
    const [digits, year] = [String(wallMs).slice(0, 2), new Date(wallMs).getUTCFullYear()];
    this.pattern = new RegExp(`\\b(${digits}(?=\\d{8})|${year}\\b)`, 'g');
  }

  areIn(value: unknown): boolean {
    return fingerprint(value).search(this.pattern) >= 0;
  }

  /** Moves the times of a JSON text some years back. Leap years stay leap years. */
  shift(source: string): string {
    return source.replace(this.pattern, (digits) => String(Number(digits) - 4));
  }
}
