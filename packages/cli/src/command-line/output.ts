import { printable } from '@quorate/text-formats';
import { ByteText } from './byte-text.ts';
import { badFeature, type ExitError, type Program } from './command.ts';
import type { Flag, FlagValues } from './flag.ts';
import type { Json } from './go-json.ts';
import { drawTable, type Table } from './table.ts';

const formats = ['fields', 'json', 'protobuf', 'simple', 'table'] as const;

/** An output format of etcd's tools. */
export type Format = (typeof formats)[number];

export const formatFlag: Flag = {
  name: 'write-out',
  short: 'w',
  kind: 'string',
  default: 'simple',
  meaning: `the format of the output (${formats.join(', ')})`,
  choices: formats,
  suggestFor: ['o', 'output', 'format', 'json'],
};

/** How a result looks in each format. A format that is missing is not supported. */
export interface Rendering {
  readonly simple?: (out: ByteText) => void;
  readonly fields?: (out: ByteText) => void;
  /** Returns the JSON, or its text. */
  readonly json?: () => Json | string;
  readonly protobuf?: () => Uint8Array;
  readonly table?: () => Table;
}

/** @throws ExitError for an unknown format */
export function readFormat(flags: FlagValues): Format {
  const text = flags.text(formatFlag.name);
  const format = formats.find((one) => one === text);
  if (format === undefined) throw badFeature('unsupported output format', 'ctl/format');
  return format;
}

/** Prints a result. @throws ExitError if it has no such format */
export function print({ stdout, hasTerminal }: Program, format: Format, rendering: Rendering): void {
  const chunks = render(format, rendering).chunks();
  // Nobody can read protobuf, so a program wants it.
  if (hasTerminal === true && format !== 'protobuf') stdout.write(terminalText(Buffer.concat(chunks)));
  else for (const chunk of chunks) stdout.write(chunk);
}

/** Returns text without the characters that a terminal would obey. Lines and tabs stay. */
export function terminalText(output: Uint8Array | string): string {
  const text = typeof output === 'string' ? output : Buffer.from(output).toString();
  return text.replace(/[^\n\t]+/g, printable);
}

/** Returns JSON that also escapes those control characters that JSON permits and a terminal would obey. */
export function jsonLine(value: object): string {
  return JSON.stringify(value).replace(/[\x7f-\x9f]/g, (character) => `\\u00${character.charCodeAt(0).toString(16)}`);
}

function render(format: Format, { simple, fields, json, protobuf, table }: Rendering): ByteText {
  const out = new ByteText();
  if (format === 'simple' && simple !== undefined) simple(out);
  else if (format === 'fields' && fields !== undefined) fields(out);
  else if (format === 'json' && json !== undefined) writeJsonLine(out, json());
  else if (format === 'protobuf' && protobuf !== undefined) out.bytes(protobuf());
  else if (format === 'table' && table !== undefined) out.text(drawTable(table()));
  else throw missingFormat(format);
  return out;
}

function writeJsonLine(out: ByteText, json: Json | string): void {
  if (typeof json === 'string') out.text(json);
  else json.writeTo(out);
  out.line();
}

export const missingFormat = (format: Format): ExitError =>
  badFeature(`${format} not supported as output format`, 'ctl/other-format');
