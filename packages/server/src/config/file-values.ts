import { isIntegerOf, readGoInteger } from '@quorate/text-formats';
import type { Flag } from './flag-table.ts';
import { isSize } from './value-spellings.ts';
import { checkValue, expectedValue } from './values.ts';

/** A parsed configuration file has these values. */
export type FileValue = string | number | boolean | null | readonly FileValue[] | FileMap;
export type FileMap = { readonly [key: string]: FileValue };

export function isMap(value: FileValue): value is FileMap {
  return value !== null && typeof value === 'object' && !Array.isArray(value);
}

/**
 * The file has either the value in the syntax of the flag, or another type, which `found` names like Go's JSON decoder.
 */
export type FileValueResult = { readonly text: string } | { readonly found: string; readonly inList?: true };

const integerTypes: Readonly<Record<string, string>> = {
  'quota-backend-bytes': 'int64',
  'snapshot-count': 'uint64',
  'snapshot-catchup-entries': 'uint64',
};

/** These lists are a single text in the file. */
const textLists: ReadonlySet<string> = new Set(['host-whitelist', 'feature-gates']);

/** Returns the type of a setting, as etcd's decoder names it. */
export function fileType(flag: Flag): string {
  switch (flag.kind) {
    case 'bool':
      return 'bool';
    case 'duration':
      return 'time.Duration';
    case 'int':
    case 'uint':
    case 'uint32':
      return integerTypes[flag.name] ?? flag.kind;
    case 'list':
      return textLists.has(flag.name) ? 'string' : '[]string';
    default:
      return 'string';
  }
}

/** Returns a description of the values that a setting accepts, for an error message. */
export function describeExpected(flag: Flag): string {
  switch (fileType(flag)) {
    case 'bool':
      return 'true or false';
    case 'string':
      return flag.kind === 'urls' ? 'one text with commas between the URLs' : 'a text';
    case '[]string':
      return flag.name === 'write-limits'
        ? 'a list of texts, or of maps with one value for each field'
        : 'a list, [a, b]';
    case 'time.Duration':
      return 'a duration such as 5m or 300ms, or a whole number of nanoseconds';
    default:
      if (isSize(flag)) return expectedValue(flag);
      return flag.kind === 'int' ? 'a whole number' : 'a whole number that is not negative';
  }
}

export function jsonType(value: FileValue): string {
  if (Array.isArray(value)) return 'array';
  return typeof value === 'boolean' ? 'bool' : typeof value;
}

/**
 * Converts a value to the type of the setting.
 * @param written the value as written in the file, so that a text setting keeps `1.10` and `007` unchanged
 */
export function readFileValue(flag: Flag, value: FileValue, written?: string): FileValueResult {
  switch (fileType(flag)) {
    case 'bool':
      return readScalar(flag, value);
    case 'string':
      return readText(value, written);
    case '[]string':
      if (typeof value === 'string') return { text: value };
      return Array.isArray(value) ? readList(value) : { found: jsonType(value) };
    default:
      return typeof value === 'string' ? readNumberText(flag, value.trim()) : readNumber(flag, value);
  }
}

function readScalar(flag: Flag, value: FileValue): FileValueResult {
  const text = typeof value === 'object' ? '' : String(value);
  return 'value' in checkValue(flag, text) ? { text } : { found: jsonType(value) };
}

function readText(value: FileValue, written?: string): FileValueResult {
  if (typeof value === 'string') return { text: value };
  return typeof value === 'number' || typeof value === 'boolean'
    ? { text: written ?? String(value) }
    : { found: jsonType(value) };
}

function readList(values: readonly FileValue[]): FileValueResult {
  const texts: string[] = [];
  for (const value of values) {
    const read = readText(value);
    if (!('text' in read)) return { ...read, inList: true };
    // An empty entry counts as an entry, and would be lost between two commas.
    texts.push(read.text || ' ');
  }
  return { text: texts.join(',') };
}

function integerKind(flag: Flag): 'int' | 'uint' | 'uint32' {
  return flag.kind === 'uint' || flag.kind === 'uint32' ? flag.kind : 'int';
}

function readNumber(flag: Flag, value: FileValue): FileValueResult {
  if (typeof value !== 'number') return { found: jsonType(value) };
  if (!isIntegerOf(value, integerKind(flag))) return { found: `number ${value}` };
  return { text: flag.kind === 'duration' ? `${value}ns` : BigInt(value).toString() };
}

/** Reads a number that is in quotes or has a unit. */
function readNumberText(flag: Flag, text: string): FileValueResult {
  const integer = readGoInteger(text, integerKind(flag));
  if (integer === 'range') return { found: `number ${text}` };
  // etcd's file counts nanoseconds. A flag needs a unit, because nobody who writes 5 there means 5ns.
  return readScalar(flag, flag.kind === 'duration' && integer !== 'syntax' ? `${integer.value}ns` : text);
}
