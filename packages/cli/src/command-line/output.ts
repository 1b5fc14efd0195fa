import { printable } from '@quorate/text-formats';
import { badFeature, type ExitError, type Program } from './command.ts';
import type { Flag, FlagValues } from './flag.ts';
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
  /** Returns the text of the JSON. */
  readonly json?: () => string;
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
  const output = render(format, rendering);
  // Nobody can read protobuf, so a program wants it.
  stdout.write(hasTerminal === true && format !== 'protobuf' ? terminalText(output) : output);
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

function render(format: Format, { simple, fields, json, protobuf, table }: Rendering): Uint8Array | string {
  const write = format === 'simple' ? simple : format === 'fields' ? fields : undefined;
  if (write !== undefined) {
    const out = new ByteText();
    write(out);
    return out.toBytes();
  }
  if (format === 'json' && json !== undefined) return `${json()}\n`;
  if (format === 'protobuf' && protobuf !== undefined) return protobuf();
  if (format === 'table' && table !== undefined) return drawTable(table());
  throw missingFormat(format);
}

/** Collects text and bytes. Keys and values may be no text at all, and must reach a file unchanged. */
export class ByteText {
  private readonly parts: Uint8Array[] = [];
  private pending = '';

  text(text: string): this {
    this.pending += text;
    return this;
  }

  line(text = ''): this {
    this.pending += `${text}\n`;
    return this;
  }

  /** Adds a line in the format `fields` for each value. */
  fields(values: Readonly<Record<string, unknown>>, prefix = ''): this {
    for (const [name, value] of Object.entries(values)) this.line(`"${prefix}${name}" : ${value}`);
    return this;
  }

  bytes(bytes: Uint8Array): this {
    this.flush();
    this.parts.push(bytes);
    return this;
  }

  toBytes(): Uint8Array {
    this.flush();
    return this.parts.length === 1 ? (this.parts[0] as Uint8Array) : Buffer.concat(this.parts);
  }

  private flush(): void {
    if (this.pending === '') return;
    this.parts.push(Buffer.from(this.pending));
    this.pending = '';
  }
}

export const missingFormat = (format: Format): ExitError =>
  badFeature(`${format} not supported as output format`, 'ctl/other-format');
