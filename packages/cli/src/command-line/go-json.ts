import { type AnyMessageCodec, encodeBase64, type Field } from '@quorate/api';

/**
 * JSON as Go writes it for the messages of the API: the field names of the .proto files, numbers for 64-bit integers
 * and enums, base64 for bytes, and no zero values.
 */

/** Text of JSON that is already complete. */
export class RawJson {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** Returns the JSON of a message of the API. */
export function messageJson(type: AnyMessageCodec, message: object): RawJson {
  const values = message as Record<string, unknown>;
  const members: Record<string, unknown> = {};
  for (const field of type.fields) {
    const value = values[field.key];
    if (!isZero(value)) members[field.name] = fieldValue(field, value);
  }
  return new RawJson(goJson(members));
}

export function isZero(value: unknown): boolean {
  if (value === undefined || value === 0 || value === 0n || value === false || value === '') return true;
  return (Array.isArray(value) || value instanceof Uint8Array) && value.length === 0;
}

function fieldValue(field: Field, value: unknown): unknown {
  if (Array.isArray(value)) return value.map((item) => fieldValue(field, item));
  return field.message === undefined ? value : messageJson(field.message(), value as object);
}

/** Returns the JSON of a value with Go's escapes. Members that are undefined are left out. */
export function goJson(value: unknown): string {
  if (value instanceof RawJson) return value.text;
  if (value instanceof Uint8Array) return `"${encodeBase64(value)}"`;
  if (typeof value === 'string') return goString(value);
  if (Array.isArray(value)) return `[${value.map(goJson).join(',')}]`;
  if (typeof value !== 'object' || value === null) return String(value);
  const members = Object.entries(value).filter(([, member]) => member !== undefined);
  return `{${members.map(([name, member]) => `${goString(name)}:${goJson(member)}`).join(',')}}`;
}

/** Go also escapes characters that matter in HTML. */
function goString(text: string): string {
  return JSON.stringify(text).replace(
    /[<>&\u2028\u2029]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}
