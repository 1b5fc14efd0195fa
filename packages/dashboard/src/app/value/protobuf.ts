import { type ByteString, toText } from '../../gateway/bytes.ts';
import type { JsonNode } from './json.ts';

export interface Field {
  readonly number: number;
  /** The bytes of a field with a length, or the digits of a number. */
  readonly value: { readonly bytes: ByteString } | { readonly digits: string };
}

/** Reads a varint. Returns its value and the next position, or undefined at the end of the bytes. */
function readVarint(bytes: ByteString, start: number): readonly [value: bigint, next: number] | undefined {
  let value = 0n;
  for (let i = start; i < bytes.length && i < start + 10; i++) {
    const byte = bytes.charCodeAt(i);
    value |= BigInt(byte & 0x7f) << BigInt(7 * (i - start));
    if (byte < 0x80) return [value, i + 1];
  }
  return undefined;
}

function readFixed(bytes: ByteString): string {
  let value = 0n;
  for (let i = bytes.length - 1; i >= 0; i--) value = (value << 8n) | BigInt(bytes.charCodeAt(i));
  return value.toString();
}

/** Reads the fields of a protobuf message. Returns undefined if the bytes are not one. */
export function readFields(bytes: ByteString): readonly Field[] | undefined {
  const fields: Field[] = [];
  let position = 0;
  while (position < bytes.length) {
    const tag = readVarint(bytes, position);
    if (tag === undefined) return undefined;
    const number = Number(tag[0] >> 3n);
    const wireType = Number(tag[0] & 7n);
    if (number === 0 || number > 0x1fffffff) return undefined;
    position = tag[1];
    if (wireType === 0 || wireType === 2) {
      const varint = readVarint(bytes, position);
      if (varint === undefined) return undefined;
      position = varint[1];
      if (wireType === 0) {
        fields.push({ number, value: { digits: varint[0].toString() } });
        continue;
      }
      const end = position + Number(varint[0]);
      if (end > bytes.length) return undefined;
      fields.push({ number, value: { bytes: bytes.slice(position, end) } });
      position = end;
    } else if (wireType === 1 || wireType === 5) {
      const end = position + (wireType === 1 ? 8 : 4);
      if (end > bytes.length) return undefined;
      fields.push({ number, value: { digits: readFixed(bytes.slice(position, end)) } });
      position = end;
    } else return undefined;
  }
  return fields;
}

/** Returns the text of the first field with this number. */
export function textField(fields: readonly Field[] | undefined, number: number): string {
  return toText(bytesField(fields, number) ?? '') ?? '';
}

export function bytesField(fields: readonly Field[] | undefined, number: number): ByteString | undefined {
  const value = fields?.find((field) => field.number === number)?.value;
  return value !== undefined && 'bytes' in value ? value.bytes : undefined;
}

const depthMax = 12;

/** Tells how a known field is shown. */
export interface FieldSchema {
  readonly name: string;
  /** Returns undefined if the value does not have the expected form. */
  readonly read?: (value: Field['value']) => JsonNode | undefined;
  /** A `list` collects all occurrences of the field. A `map` collects messages with a key (1) and a value (2). */
  readonly repeats?: 'list' | 'map';
}

/** The known fields of a message, by their numbers. */
export type Schema = Readonly<Record<number, FieldSchema>>;

/**
 * Shows a message. Unknown fields have their numbers as names, and their bytes are text, a message or hexadecimal
 * digits. Known fields without a value are left out.
 */
export function describeMessage(fields: readonly Field[], schema: Schema = {}, depth = 0): JsonNode {
  const entries: [string, JsonNode][] = [];
  const collected = new Set<number>();
  for (const field of fields) {
    const { number, value } = field;
    const known = schema[number];
    const nodeOf = (one: Field): JsonNode => known?.read?.(one.value) ?? describeValue(one.value, depth);
    if (known === undefined) entries.push([String(number), nodeOf(field)]);
    else if (known.repeats === undefined) {
      if (!('bytes' in value) || value.bytes !== '') entries.push([known.name, nodeOf(field)]);
    } else if (!collected.has(number)) {
      collected.add(number);
      const all = fields.filter((one) => one.number === number);
      const map = known.repeats === 'map' ? describeMap(all, depth) : undefined;
      entries.push([known.name, map ?? { kind: 'array', items: all.map(nodeOf) }]);
    }
  }
  return { kind: 'object', entries };
}

/** Returns the fields of a value that is a message. */
export const fieldsIn = (value: Field['value']): readonly Field[] | undefined =>
  'bytes' in value ? readFields(value.bytes) : undefined;

function describeMap(fields: readonly Field[], depth: number): JsonNode | undefined {
  const entries: [string, JsonNode][] = [];
  for (const { value } of fields) {
    const pair = fieldsIn(value);
    if (pair === undefined) return undefined;
    entries.push([textField(pair, 1), describeBytes(bytesField(pair, 2) ?? '', depth + 1)]);
  }
  return { kind: 'object', entries };
}

const describeValue = (value: Field['value'], depth: number): JsonNode =>
  'digits' in value ? { kind: 'literal', source: value.digits } : describeBytes(value.bytes, depth + 1);

function describeBytes(bytes: ByteString, depth: number): JsonNode {
  const text = toText(bytes);
  // Lengths and tags are control characters, so printable text is hardly ever a message.
  if (text !== undefined && !/[^\P{Cc}\t\n]/u.test(text)) return { kind: 'string', text };
  const fields = depth < depthMax ? readFields(bytes) : undefined;
  if (fields !== undefined && fields.length > 0) return describeMessage(fields, {}, depth);
  if (text !== undefined) return { kind: 'string', text };
  const digits = Array.from(bytes, (byte) => byte.charCodeAt(0).toString(16).padStart(2, '0')).join(' ');
  return { kind: 'literal', source: digits };
}
