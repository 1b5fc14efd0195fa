import { printable } from '@quorate/text-formats';
import { jsonValue, type LogLine } from './line-format.ts';
import type { LineLevel } from './log-output.ts';

const colors: Readonly<Record<LineLevel, number>> = { debug: 90, info: 34, warn: 33, error: 31, fatal: 31 };
const dim = 2;

/** Formats a line for a terminal: the time of day, the level, the message with its reason, and the other fields. */
export function terminalLine(line: LogLine, hasColors: boolean): string {
  const paint = (code: number, text: string) => (hasColors ? `\x1b[${code}m${text}\x1b[0m` : text);
  const { level, now, message, fields } = line;
  const { error, stacktrace, ...others } = fields ?? {};
  const reason = error === undefined ? '' : `: ${valueText(error)}`;
  const details = Object.entries(others).map(([name, value]) => `${printable(name)}=${valueText(value)}`);
  const end = details.length === 0 ? '' : `  ${paint(dim, details.join(' '))}`;
  const stack = typeof stacktrace === 'string' ? `${stacktrace.split('\n').map(printable).join('\n')}\n` : '';
  const time = now.toTimeString().slice(0, 8);
  return `${paint(dim, time)} ${paint(colors[level], level.padEnd(5))} ${printable(message)}${reason}${end}\n${stack}`;
}

function valueText(value: unknown): string {
  const plain = jsonValue('', value);
  return printable(typeof plain === 'string' ? plain : JSON.stringify(plain, jsonValue));
}
