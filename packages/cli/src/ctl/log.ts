import { formatTime } from '@quorate/text-formats';
import type { Program } from '../command-line/command.ts';

/** Writes a line of etcd's log format to stderr. On a terminal it would hide the message for the person. */
export function writeLog(
  { stderr }: Program,
  level: 'info' | 'warn' | 'fatal',
  message: string,
  fields: Readonly<Record<string, unknown>>,
  logger?: string,
): void {
  if (stderr.isTTY === true) {
    if (level === 'info') return;
    const details = Object.values(fields).map(String).join(' ');
    stderr.write(`${level === 'fatal' ? 'Error' : 'Warning'}: ${message}: ${details}\n`);
    return;
  }
  stderr.write(`${JSON.stringify({ level, ts: formatTime(Date.now()), logger, msg: message, ...fields })}\n`);
}
