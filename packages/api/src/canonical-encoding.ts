import type { AnyMessageCodec, Field, MessageCodec } from './codec.ts';
import { wireTypeOf } from './decode-stored.ts';
import { cursor, readLength, readTag, skipField, varintLength, WireType } from './wire.ts';

/**
 * Returns a request in the encoding that etcd's server gives it, without unknown fields. Protobuf allows many other
 * encodings, and the releases of etcd do not read them alike.
 * @param request the result of `codec.decode(bytes)`. This function may remove its unknown fields.
 * @returns `bytes` itself if they have this encoding already
 */
export function canonicalEncoding<M extends object>(codec: MessageCodec<M>, request: M, bytes: Uint8Array): Uint8Array {
  if (isCanonical(codec as AnyMessageCodec, bytes, 0, bytes.length)) return bytes;
  removeUnknown(codec as AnyMessageCodec, request);
  return codec.encode(request);
}

/**
 * Returns whether a well-formed message has only known fields, in the order of their numbers, with the shortest varints
 * and without default values. The member of a oneof may also come last, where etcd 3.7 writes it.
 */
function isCanonical({ fields }: AnyMessageCodec, bytes: Uint8Array, start: number, end: number): boolean {
  let lastNumber = 0;
  let hasOneof = false;
  for (let position = start; position < end; ) {
    const tag = readTag(bytes, position, end);
    const valueStart = cursor.position;
    const field = fieldOf(fields, tag >>> 3);
    if (field === undefined || wireTypeOf(field) !== (tag & 7) || valueStart - position !== varintLength(tag))
      return false;
    position = skipField(bytes, valueStart, end, tag);
    if (field.oneof !== undefined) {
      if (hasOneof || (field.number < lastNumber && position < end)) return false;
      hasOneof = true;
    } else if (field.number < lastNumber || (field.number === lastNumber && field.label === undefined)) return false;
    lastNumber = field.number;
    if (bytes[valueStart] === 0 && field.presence === undefined && field.label === undefined) return false;
    if (!isCanonicalValue(field, bytes, valueStart, position)) return false;
  }
  return true;
}

function fieldOf(fields: readonly Field[], number: number): Field | undefined {
  const likely = fields[number - 1];
  return likely?.number === number ? likely : fields.find((field) => field.number === number);
}

function isCanonicalValue(field: Field, bytes: Uint8Array, start: number, end: number): boolean {
  if (wireTypeOf(field) === WireType.bytes) {
    const length = readLength(bytes, start, end);
    if (end - length - start !== varintLength(length)) return false;
    return field.message === undefined || isCanonical(field.message(), bytes, end - length, end);
  }
  if (field.kind === 'int64' || field.kind === 'uint64') return end - start === 1 || bytes[end - 1] !== 0;
  // Decoders drop the high bits of a longer boolean or enum. All known values have one byte.
  return end - start === 1 && (field.kind !== 'bool' || (bytes[start] as number) <= 1);
}

function removeUnknown({ fields }: AnyMessageCodec, message: object): void {
  const values = message as Record<string, object | object[] | undefined>;
  values.unknown = undefined;
  for (const { key, message: codecOf } of fields) {
    if (codecOf === undefined) continue;
    for (const inner of [values[key] ?? []].flat()) removeUnknown(codecOf(), inner);
  }
}
