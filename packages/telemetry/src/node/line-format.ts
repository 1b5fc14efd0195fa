import { boundedText, type LogFields } from '@quorate/base';
import type { LineLevel } from './log-output.ts';

export interface LogLine {
  readonly level: LineLevel;
  readonly now: Date;
  readonly caller: string;
  readonly message: string;
  readonly fields: LogFields | undefined;
  readonly stack?: string | undefined;
}

/** Formats a time as `2006-01-02T15:04:05.000000+0200`, like etcd. */
export function formatLogTime(now: Date): string {
  const offset = -now.getTimezoneOffset();
  const local = new Date(now.getTime() + offset * 60_000).toISOString().slice(0, -1);
  const two = (value: number) => String(value).padStart(2, '0');
  const zone =
    offset === 0
      ? 'Z'
      : `${offset < 0 ? '-' : '+'}${two(Math.trunc(Math.abs(offset) / 60))}${two(Math.abs(offset) % 60)}`;
  return `${local}000${zone}`;
}

/** A text in a log line may come from a client, so the logger cuts it to this length. */
export const textLengthMax = 16 * 1024;

/**
 * Replaces values for JSON: a bigint (an id) becomes a hexadecimal string, an error becomes its message, and a long
 * text is cut.
 */
export function jsonValue(_name: string, value: unknown): unknown {
  if (typeof value === 'bigint') return value.toString(16);
  const plain = value instanceof Error ? value.message : value;
  return typeof plain === 'string' && plain.length > textLengthMax ? boundedText(plain, textLengthMax) : plain;
}

export function jsonLine(line: LogLine): string {
  const { level, now, caller, message, fields, stack } = line;
  const head = { level, ts: formatLogTime(now), caller, msg: message };
  const trace = stack === undefined || fields?.stacktrace !== undefined ? {} : { stacktrace: stack };
  return `${JSON.stringify({ ...head, ...fields, ...trace }, jsonValue)}\n`;
}

/**
 * Formats a line in columns. The fields are JSON with a space after each colon and comma, and the stack trace follows
 * on the next lines.
 */
export function consoleLine(line: LogLine): string {
  const { level, now, caller, message, fields, stack } = line;
  const { stacktrace = stack, ...otherFields } = fields ?? {};
  const columns = [formatLogTime(now), level, caller, message];
  if (Object.keys(otherFields).length > 0) columns.push(spaced(otherFields));
  return `${columns.join('\t')}\n${stacktrace === undefined ? '' : `${stacktrace}\n`}`;
}

/** All line breaks in this JSON belong to the indentation, since JSON escapes those inside strings. */
function spaced(fields: LogFields): string {
  return JSON.stringify(fields, jsonValue, 1)
    .replace(/([{[])\n */g, '$1')
    .replace(/\n *([}\]])/g, '$1')
    .replace(/,\n */g, ', ');
}
