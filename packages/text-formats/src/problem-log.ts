import type { LogFields, Logger, LogLevel } from '@quorate/base';
import { printable } from './printable.ts';

/** A problem that returns after this time is a new one. */
const forgetMs = 3_600_000;
const problemsMax = 256;

/** Ids are hexadecimal in all logs. */
const withTexts = (_name: string, value: unknown) =>
  typeof value === 'bigint' ? value.toString(16) : value instanceof Error ? value.message : value;

export const needsPerson = (level: LogLevel, fields: LogFields = {}): boolean =>
  level === 'error' || (level === 'warn' && (fields.advice ?? fields.hint) !== undefined);

/**
 * The log of a library whose program has given no logger. It writes only what needs a person.
 * Each problem takes one line, however often it is reported.
 */
export class ProblemLog implements Logger {
  private readonly write: (line: string) => void;
  private readonly nowMs: () => number;
  private readonly reportedMs = new Map<string, number>();

  constructor(write: (line: string) => void, nowMs: () => number) {
    this.write = write;
    this.nowMs = nowMs;
  }

  debug(): void {}

  info(): void {}

  warn(message: string, fields?: LogFields): void {
    if (needsPerson('warn', fields)) this.error(message, fields);
  }

  error(message: string, { hint, advice = hint, ...facts }: LogFields = {}): void {
    const isKnown = this.nowMs() - (this.reportedMs.get(message) ?? Number.NEGATIVE_INFINITY) < forgetMs;
    if (this.reportedMs.size >= problemsMax) this.reportedMs.clear();
    this.reportedMs.set(message, this.nowMs());
    if (isKnown) return;
    const details = Object.keys(facts).length === 0 ? '' : ` ${JSON.stringify(facts, withTexts)}`;
    this.write(printable(`${message}${advice === undefined ? '' : `. ${advice}`}${details}`));
  }
}
