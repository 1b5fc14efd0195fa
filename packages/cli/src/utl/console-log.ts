import type { LogFields, Logger } from '@quorate/base';
import type { Program } from '../command-line/command.ts';
import { localTime } from '../local-time.ts';

/** Moves to the start of the line of a terminal and clears it. */
const clearLine = '\r\x1b[K';

/**
 * Creates a log on stderr with the columns of etcdutl, which tabs separate: the time, the level, the part of the
 * program, the message, and the fields as JSON.
 *
 *     2026-11-20T12:59:01Z	info	utl/restore	restored snapshot	{"path": "backup.db", "data-dir": "a.etcd"}
 */
export function consoleLog({ stderr }: Program, part: string): Logger {
  // A terminal may show the progress of the command in this line.
  const start = stderr.isTTY === true ? clearLine : '';
  const writer = (level: string) => (message: string, fields?: LogFields) => {
    const columns = [localTime(Date.now()).replace(/\.\d+/, ''), level, `utl/${part}`, message];
    if (fields !== undefined) columns.push(spacedJson(fields));
    stderr.write(`${start}${columns.join('\t')}\n`);
  };
  return { debug: () => {}, info: writer('info'), warn: writer('warn'), error: writer('error') };
}

/** Returns JSON with a space after each colon and comma. Ids are hexadecimal. */
function spacedJson(value: unknown): string {
  if (typeof value === 'bigint') return `"${value.toString(16)}"`;
  if (Array.isArray(value)) return `[${value.map(spacedJson).join(', ')}]`;
  if (typeof value !== 'object' || value === null) return JSON.stringify(value) ?? 'null';
  const members = Object.entries(value).map(([name, member]) => `${JSON.stringify(name)}: ${spacedJson(member)}`);
  return `{${members.join(', ')}}`;
}
