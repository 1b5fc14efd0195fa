import { decodeBase64, encodeBase64 } from './base64.ts';
import type { AnyMessageCodec, Field, MessageCodec } from './codec.ts';
import { JsonError, JsonNumber, JsonObject, type JsonValue, parseJson } from './json-parse.ts';

/**
 * A value in the JSON of etcd's gateway, which `toJson` writes and `fromJson` reads. Field names are those of the
 * .proto files; lowerCamelCase is accepted as input too. 64-bit integers are decimal strings, bytes are base64, enums
 * are names. Zero values are left out, except for a sub-message or a member of a oneof that is set.
 */

export type JsonOutput = boolean | number | string | JsonOutput[] | { [name: string]: JsonOutput };

/** Returns a value for `JSON.stringify` with the keys in the order of their declaration. */
export function toJson<M extends object>(type: MessageCodec<M>, message: M): { [name: string]: JsonOutput } {
  const values = message as Record<string, unknown>;
  const json: { [name: string]: JsonOutput } = {};
  for (const field of type.fields) {
    const value = values[field.key];
    if (!isLeftOut(field, value)) json[field.name] = fieldToJson(field, value);
  }
  return json;
}

function isLeftOut(field: Field, value: unknown): boolean {
  if (value === undefined) return true;
  if (field.label === 'repeated') return (value as unknown[]).length === 0;
  if (field.label === 'map') return (value as Map<string, unknown>).size === 0;
  if (field.presence || field.kind === 'message') return false;
  if (field.kind === 'bytes') return (value as Uint8Array).length === 0;
  return value === 0 || value === 0n || value === false || value === '';
}

function fieldToJson(field: Field, value: unknown): JsonOutput {
  if (field.label === 'repeated') return (value as unknown[]).map((item) => valueToJson(field, item));
  if (field.label !== 'map') return valueToJson(field, value);
  return Object.fromEntries([...(value as Map<string, unknown>)].map(([key, item]) => [key, valueToJson(field, item)]));
}

function valueToJson(field: Field, value: unknown): JsonOutput {
  switch (field.kind) {
    case 'message':
      return toJson(messageOf(field), value as object);
    case 'bytes':
      return encodeBase64(value as Uint8Array);
    case 'int64':
    case 'uint64':
      return String(value);
    case 'enum':
      return enumName(field, value as number) ?? (value as number);
    default:
      return value as boolean | number | string;
  }
}

function messageOf(field: Field): AnyMessageCodec {
  if (field.message === undefined) throw new TypeError(`${field.name} is no message`);
  return field.message();
}

function enumName(field: Field, number: number): string | undefined {
  for (const [name, value] of Object.entries(field.values ?? {})) if (value === number) return name;
  return undefined;
}

function enumNumber(field: Field, name: string): number | undefined {
  return field.values && Object.hasOwn(field.values, name) ? field.values[name] : undefined;
}

/**
 * Reads a message from the first JSON value of `text` and ignores everything after it.
 * @throws JsonError
 */
export function fromJsonText<M extends object>(type: MessageCodec<M>, text: string, valuesMax?: number): M {
  const parsed = parseJson(text, 0, valuesMax);
  if (parsed === undefined) throw new JsonError('unexpected end of JSON input', true);
  return fromJson(type, parsed.value);
}

/**
 * Reads a message from a parsed value, which must be an object. Unknown fields and unknown names of enum values are
 * ignored, and null means that the field is not set.
 * @throws JsonError when a value has the wrong type, a field occurs twice (in either spelling) or a oneof has two
 * members.
 */
export function fromJson<M extends object>(type: MessageCodec<M>, value: JsonValue): M {
  if (!(value instanceof JsonObject)) throw new JsonError(`${type.name}: ${shownValue(value)} must be an object`);
  const message = type.create();
  const target = message as Record<string, unknown>;
  const seen = new Set<string>();
  for (const [name, member] of value.members) {
    const field = type.fields.find((candidate) => candidate.name === name || candidate.jsonName === name);
    if (field === undefined) continue;
    see(type, seen, field.name);
    if (member === null) continue;
    if (field.oneof !== undefined) see(type, seen, `oneof ${field.oneof}`);
    const result = fieldFromJson(type, field, member);
    if (result !== undefined) target[field.key] = result;
  }
  return message;
}

function see(type: AnyMessageCodec, seen: Set<string>, name: string): void {
  if (seen.has(name)) throw new JsonError(`${type.name}: ${name} is set twice`);
  seen.add(name);
}

function fieldFromJson(type: AnyMessageCodec, field: Field, value: JsonValue): unknown {
  if (field.label === 'repeated') {
    if (!Array.isArray(value)) throw unfit(type, field, value, 'a list');
    return (value as readonly JsonValue[])
      .map((item) => valueFromJson(type, field, item))
      .filter((item) => item !== undefined);
  }
  if (field.label !== 'map') return valueFromJson(type, field, value);
  if (!(value instanceof JsonObject)) throw unfit(type, field, value, 'an object');
  return new Map(value.members.map(([key, item]) => [key, valueFromJson(type, field, item)]));
}

/** Describes the values that each kind of field accepts. */
const expectations: Readonly<Record<Field['kind'], string>> = {
  bool: 'true or false',
  bytes: 'base64',
  enum: 'a name or a number',
  int64: 'a whole number of 64 bits',
  message: 'an object',
  string: 'a text',
  uint32: 'a whole number of 32 bits that is not negative',
  uint64: 'a whole number of 64 bits that is not negative',
};

function unfit(type: AnyMessageCodec, field: Field, value: JsonValue, expected: string): JsonError {
  const where = `${type.name}: invalid value for ${field.kind} field ${field.name}`;
  return new JsonError(`${where}: ${shownValue(value)} must be ${expected}`);
}

const shownLengthMax = 60;

/** Shortens a value for an error message. */
function shownValue(value: JsonValue): string {
  if (value instanceof JsonNumber) return value.text.slice(0, shownLengthMax);
  if (value instanceof JsonObject) return 'the object';
  if (typeof value !== 'string') return Array.isArray(value) ? 'the list' : String(value);
  return JSON.stringify(value.length > shownLengthMax ? `${value.slice(0, shownLengthMax)}…` : value);
}

/** Returns undefined for an unknown name of an enum value. */
function valueFromJson(type: AnyMessageCodec, field: Field, value: JsonValue): unknown {
  let result: unknown;
  switch (field.kind) {
    case 'message':
      return fromJson(messageOf(field), value);
    case 'bool':
      result = typeof value === 'boolean' ? value : undefined;
      break;
    case 'string':
      result = typeof value === 'string' ? value : undefined;
      break;
    case 'bytes':
      result = typeof value === 'string' ? decodeBase64(value) : undefined;
      break;
    case 'enum':
      if (typeof value === 'string') return enumNumber(field, value);
      result = value instanceof JsonNumber ? integerFromJson(value.text, 'enum') : undefined;
      break;
    default: {
      const text = value instanceof JsonNumber ? value.text : typeof value === 'string' ? value : '';
      result = integerFromJson(text, field.kind, field);
    }
  }
  if (result === undefined) throw unfit(type, field, value, expectations[field.kind]);
  return result;
}

const ranges = {
  enum: [-(2n ** 31n), 2n ** 31n - 1n],
  uint32: [0n, 2n ** 32n - 1n],
  int64: [-(2n ** 63n), 2n ** 63n - 1n],
  uint64: [0n, 2n ** 64n - 1n],
} as const;

/**
 * Parses an integer; `1.0` and `1e3` are integers too. Returns undefined when the text is not an integer or is out of
 * range.
 */
function integerFromJson(
  text: string,
  kind: keyof typeof ranges,
  { big, bigIfUnsafe, saturates }: Pick<Field, 'big' | 'bigIfUnsafe' | 'saturates'> = {},
): number | bigint | undefined {
  const match = /^(-?)(0|[1-9]\d*)(?:\.(\d+))?(?:[eE]([+-]?\d+))?$/.exec(text);
  if (match === null) return undefined;
  const [, sign, whole, fraction = '', exponent = '0'] = match;
  const digits = `${whole}${fraction}`.replace(/^0+/, '');
  // The exponent moves the decimal point to the position `point` in the digits. More than 20 integer digits exceed 64
  // bits.
  const point = digits === '' ? 0 : digits.length - fraction.length + Number(exponent);
  if (point > 20) return undefined;
  const kept = digits.slice(0, Math.max(point, 0)).padEnd(Math.max(point, 0), '0');
  if (/[1-9]/.test(digits.slice(Math.max(point, 0)))) return undefined;
  const value = digits === '' ? 0n : BigInt(`${sign}${kept === '' ? '0' : kept}`);
  const [low, high] = ranges[kind];
  if (value < low || value > high) return undefined;
  if (big) return value;
  const number = Number(value);
  if (Number.isSafeInteger(number)) return number;
  if (bigIfUnsafe) return value;
  if (saturates) return number > 0 ? Number.MAX_SAFE_INTEGER : Number.MIN_SAFE_INTEGER;
  return undefined;
}
