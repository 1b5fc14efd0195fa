import { type AnyMessageCodec, type Field, type JsonOutput, toJson } from '@quorate/api';
import { equalBytes, utf8FromBytes } from '@quorate/base';
import { isZero } from '../../command-line/go-json.ts';
import { goQuote } from '../../command-line/go-text.ts';

/** A decoded value: a text for people, and a value for programs. */
export interface Shown {
  readonly text: string;
  readonly json: JsonOutput;
}

/** Longer keys and values are cut in texts. */
const shownBytesMax = 256;
/** Nobody who searches for a fault needs the values of these fields. */
const secretFields: ReadonlySet<string> = new Set(['password', 'hashed_password', 'simple_token']);
const hidden = '(hidden)';

/** Decodes a message. Bytes are quoted in the text and base64 in the JSON. */
export function showMessage(codec: AnyMessageCodec, bytes: Uint8Array): Shown {
  const message = codec.decode(bytes);
  return { text: describeMessage(codec, message), json: showJson(codec, message) };
}

/** Returns the JSON of the message, without passwords. */
export function showJson(codec: AnyMessageCodec, message: object): JsonOutput {
  const json = JSON.stringify(toJson(codec, message), (name, value) => (secretFields.has(name) ? hidden : value));
  return JSON.parse(json) as JsonOutput;
}

/** Returns for example `key="a" value="1" lease=5`. Fields that are zero or empty are left out. */
export function describeMessage(codec: AnyMessageCodec, message: object): string {
  const values = message as Readonly<Record<string, unknown>>;
  const parts = codec.fields.flatMap((field) => {
    const value = values[field.key];
    if (isZero(value)) return [];
    return [`${field.name}=${secretFields.has(field.name) ? hidden : describeField(field, value)}`];
  });
  return parts.join(' ');
}

function describeField(field: Field, value: unknown): string {
  if (!Array.isArray(value)) return describeValue(field, value);
  return `[${value.map((item) => describeValue(field, item)).join(', ')}]`;
}

function describeValue(field: Field, value: unknown): string {
  if (value instanceof Uint8Array) return quoteBytes(value);
  if (typeof value === 'string') return goQuote(value);
  // Ids of members and leases are hexadecimal in etcd's texts.
  if (typeof value === 'bigint') return BigInt.asUintN(64, value).toString(16);
  if (field.kind === 'enum') {
    return Object.entries(field.values ?? {}).find(([, number]) => number === value)?.[0] ?? String(value);
  }
  if (field.kind !== 'message' || field.message === undefined) return String(value);
  return `{${describeMessage(field.message(), value as object)}}`;
}

/** Returns the bytes as one line in quotes. */
export function quoteBytes(bytes: Uint8Array): string {
  if (bytes.length <= shownBytesMax) return goQuote(bytes);
  return `${goQuote(bytes.subarray(0, shownBytesMax))}… (${bytes.length} bytes)`;
}

/** Text that etcd has written itself is shown without quotes, as long as it fits a line. */
export function showText(bytes: Uint8Array): Shown {
  const text = utf8FromBytes(bytes);
  const isPlain = /^[^\p{C}]*$/u.test(text) && equalBytes(Buffer.from(text), bytes);
  return { text: isPlain ? text : quoteBytes(bytes), json: text };
}
