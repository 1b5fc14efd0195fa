import { type AnyMessageCodec, allMethods, type Field, WireType, writeVarint64 } from '@quorate/api';
import { type Message, methodOf } from '../grpc/services.ts';
import type { RandomChoices } from '../support/random-choices.ts';

/** One field on the wire. A `bigint` is a varint. */
interface WireField {
  readonly number: number;
  readonly type: number;
  readonly value: bigint | Uint8Array;
  /** The number of needless bytes in each varint of the field. */
  readonly padding?: number;
}

/** Changes the fields of one message. The result must have no member URL that the original does not have. */
type Variation = (fields: readonly WireField[], schema: readonly Field[], choices: RandomChoices) => WireField[];

const VARINT_BYTES_MAX = 10;
const UNKNOWN_NUMBERS = [30, 99, 2 ** 29 - 1];
const WIRE_TYPES = [WireType.varint, WireType.fixed64, WireType.bytes, WireType.groupStart, WireType.fixed32];

function varint(value: bigint | number, padding = 0): Uint8Array {
  const bytes = Buffer.alloc(VARINT_BYTES_MAX);
  const length = Math.min(VARINT_BYTES_MAX, writeVarint64(BigInt(value), bytes, 0) + padding);
  for (let at = 0; at < length - 1; at++) bytes[at] = (bytes[at] as number) | 0x80;
  return bytes.subarray(0, length);
}

function serialize(fields: readonly WireField[]): Buffer {
  const chunks = fields.flatMap(({ number, type, value, padding }) => {
    const tag = varint(number * 8 + type, padding);
    if (typeof value === 'bigint') return [tag, varint(value, padding)];
    if (type === WireType.groupStart) return [tag, value, varint(number * 8 + WireType.groupEnd)];
    return type === WireType.bytes ? [tag, varint(value.length, padding), value] : [tag, value];
  });
  return Buffer.concat(chunks);
}

function wireTypeOf({ kind }: Field): number {
  return kind === 'bytes' || kind === 'string' || kind === 'message' ? WireType.bytes : WireType.varint;
}

function withDefault(field: Field): WireField {
  const type = wireTypeOf(field);
  return { number: field.number, type, value: type === WireType.bytes ? Buffer.alloc(0) : 0n };
}

function withAnyValue(number: number, type: number): WireField {
  if (type === WireType.varint) return { number, type, value: 1n };
  if (type === WireType.groupStart) return { number, type, value: serialize([withAnyValue(1, WireType.varint)]) };
  return {
    number,
    type,
    value: Buffer.from('c'.repeat(type === WireType.bytes ? 1 : type === WireType.fixed32 ? 4 : 8)),
  };
}

/** Returns a field with a value other than the default. In a message, only the first field is set. */
function withOtherValue(field: Field): WireField {
  const first = field.message?.().fields[0];
  if (first === undefined) return withAnyValue(field.number, wireTypeOf(field));
  return { number: field.number, type: WireType.bytes, value: serialize([withOtherValue(first)]) };
}

function insert(fields: readonly WireField[], added: WireField, choices: RandomChoices): WireField[] {
  const at = choices.below(fields.length + 1);
  return [...fields.slice(0, at), added, ...fields.slice(at)];
}

const isSet = (fields: readonly WireField[], { number }: Field): boolean =>
  fields.some((field) => field.number === number);

const variations = {
  'explicit defaults': (fields, schema) => {
    const unset = schema.filter((field) => !(field.label || field.oneof || field.message || isSet(fields, field)));
    return [...fields, ...unset.map(withDefault)].sort((a, b) => a.number - b.number);
  },
  'another field order': (fields, schema, choices) => {
    // The sort is stable, so the items of a list keep their order.
    const ranks = new Map(schema.map(({ number }) => [number, choices.below(100)]));
    return [...fields].sort((a, b) => (ranks.get(a.number) ?? 0) - (ranks.get(b.number) ?? 0));
  },
  'repeated fields': (fields, schema, choices) => {
    const repeated = schema.filter((field) => !field.label && (!field.oneof || isSet(fields, field)));
    const chosen = repeated.filter(() => choices.chance(40));
    const unset = chosen.filter((field) => !isSet(fields, field));
    return [...chosen.map(withOtherValue), ...fields, ...unset.map(withDefault)];
  },
  'unknown fields': (fields, _schema, choices) =>
    insert(fields, withAnyValue(choices.pick(UNKNOWN_NUMBERS), choices.pick(WIRE_TYPES)), choices),
  'overlong varints': (fields, schema, choices) =>
    fields.map((field) => {
      // A decoder drops the upper 32 bits of an enum.
      const isEnum = schema.some(({ number, kind }) => number === field.number && kind === 'enum');
      const value = isEnum && choices.chance(30) ? (field.value as bigint) + 2n ** 32n : field.value;
      return { ...field, value, padding: choices.pick([0, 1, 1, 1, 2, 2, 3, choices.chance(20) ? 9 : 0]) };
    }),
  'several members of a oneof': (fields, schema, choices) => {
    const others = schema.filter((field) => field.oneof && !isSet(fields, field));
    if (others.length === 0 || choices.chance(50)) return [...fields];
    return insert(fields, withOtherValue(choices.pick(others)), choices);
  },
  'a wrong wire type': (fields, schema, choices) => {
    if (schema.length === 0 || choices.chance(40)) return [...fields];
    const field = choices.pick(schema);
    const type = choices.pick(WIRE_TYPES.filter((other) => other !== wireTypeOf(field)));
    return insert(fields, withAnyValue(field.number, type), choices);
  },
} satisfies Record<string, Variation>;

export type Encoding = keyof typeof variations;
export const encodings = Object.keys(variations) as Encoding[];

type Vary = (fields: readonly WireField[], schema: readonly Field[]) => readonly WireField[];

function encodeValue(field: Field, value: unknown, vary: Vary): WireField['value'] {
  if (field.message !== undefined) return encodeMessage(field.message(), value as Message, vary);
  return wireTypeOf(field) === WireType.bytes ? Buffer.from(value as string) : BigInt(value as string);
}

function encodeMessage({ fields: schema }: AnyMessageCodec, message: Message, vary: Vary): Buffer {
  const fields = schema.flatMap((field) => {
    const given = message[field.name];
    if (given === undefined) return [];
    const values = (field.label ? (given as unknown[]) : [given]).map((item) => encodeValue(field, item, vary));
    const keepsDefault = field.label || field.oneof || field.message;
    return values
      .filter((value) => keepsDefault || (typeof value === 'bigint' ? value !== 0n : value.length > 0))
      .map((value) => ({ number: field.number, type: wireTypeOf(field), value }));
  });
  return serialize(vary(fields, schema));
}

/**
 * Encodes a request as the Go client does, or varies the encoding at every level. Unlike a protobuf library, the
 * function accepts any bytes as a string, and any nesting.
 */
export function encodeRequest(
  method: string,
  request: Message,
  varied?: { readonly encoding: Encoding; readonly choices: RandomChoices },
): Buffer {
  const { path } = methodOf(method);
  const codec = allMethods.find((known) => known.path === path)?.request as AnyMessageCodec;
  return encodeMessage(codec, request, (fields, schema) =>
    varied === undefined ? fields : variations[varied.encoding](fields, schema, varied.choices),
  );
}
