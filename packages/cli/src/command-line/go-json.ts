import { type AnyMessageCodec, encodeBase64 } from '@quorate/api';
import type { ByteText } from './byte-text.ts';

/**
 * JSON as Go writes it for the messages of the API: the field names of the .proto files, numbers for 64-bit integers
 * and enums, base64 for bytes, and no zero values.
 */

/** JSON that writes itself into the output, so that a long response never becomes one string. */
export class Json {
  readonly writeTo: (out: ByteText) => void;

  constructor(writeTo: (out: ByteText) => void) {
    this.writeTo = writeTo;
  }
}

type Members = Readonly<Record<string, unknown>>;

/** Returns the JSON of a message of the API, with other members `before` and `after` its fields. */
export function messageJson(
  type: AnyMessageCodec,
  message: object,
  { before, after }: { readonly before?: Members; readonly after?: Members } = {},
): Json {
  return new Json((out) => {
    let separator = '{';
    if (before !== undefined) separator = writeMembers(out, before, separator);
    separator = writeFields(out, type, message, separator);
    if (after !== undefined) separator = writeMembers(out, after, separator);
    endObject(out, separator);
  });
}

/** Returns the JSON of a value with Go's escapes. Members that are undefined are left out. */
export const goJson = (value: unknown): Json => new Json((out) => writeValue(out, value));

export function isZero(value: unknown): boolean {
  if (typeof value !== 'object') return !value;
  return (Array.isArray(value) || value instanceof Uint8Array) && value.length === 0;
}

/** Writes `separator` before the first field. @returns the separator for the next member of the object */
function writeFields(out: ByteText, type: AnyMessageCodec, message: object, separator: string): string {
  let next = separator;
  for (const field of type.fields) {
    const value = (message as Members)[field.key];
    if (isZero(value)) continue;
    // The names in .proto files need no escapes.
    out.text(next).text('"').text(field.name).text('":');
    next = ',';
    if (field.message === undefined) writeValue(out, value);
    else writeMessages(out, field.message(), value as object);
  }
  return next;
}

function writeMessages(out: ByteText, type: AnyMessageCodec, value: object): void {
  if (Array.isArray(value)) writeList(out, value, (item) => writeMessages(out, type, item));
  else endObject(out, writeFields(out, type, value, '{'));
}

/** Does the same as {@link writeFields} for the members of any object. */
function writeMembers(out: ByteText, members: object, separator: string): string {
  let next = separator;
  for (const [name, member] of Object.entries(members)) {
    if (member === undefined) continue;
    writeValue(out.text(next).text(goString(name)).text(':'), member);
    next = ',';
  }
  return next;
}

function endObject(out: ByteText, separator: string): void {
  out.text(separator === '{' ? '{}' : '}');
}

function writeList<Item>(out: ByteText, items: readonly Item[], write: (item: Item) => void): void {
  out.text('[');
  for (let i = 0; i < items.length; i++) {
    if (i > 0) out.text(',');
    write(items[i] as Item);
  }
  out.text(']');
}

function writeValue(out: ByteText, value: unknown): void {
  if (typeof value === 'string') out.text(goString(value));
  else if (typeof value !== 'object' || value === null) out.text(String(value));
  else if (value instanceof Uint8Array) out.text('"').text(encodeBase64(value)).text('"');
  else if (value instanceof Json) value.writeTo(out);
  else if (Array.isArray(value)) writeList(out, value, (item) => writeValue(out, item));
  else endObject(out, writeMembers(out, value, '{'));
}

/** Go also escapes characters that matter in HTML. */
function goString(text: string): string {
  return JSON.stringify(text).replace(
    /[<>&\u2028\u2029]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}
