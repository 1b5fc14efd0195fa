import type { AnyMessageCodec, MessageCodec } from './codec.ts';
import { wireTypeOf } from './decode-stored.ts';
import { readLength, WireType } from './wire.ts';

/** Has what the check needs of a field. All these objects have the same shape, which makes the check faster. */
interface FieldLayout {
  readonly tag: number;
  readonly isOneof: boolean;
  readonly isRepeated: boolean;
  readonly omitsZero: boolean;
  /** The highest first byte of a varint. Decoders drop the high bits of a long boolean or enum. */
  readonly firstByteMax: number;
  readonly message: Layout | undefined;
}

/** The fields of a message by their numbers. */
type Layout = (FieldLayout | undefined)[];

const layouts = new Map<AnyMessageCodec, Layout>();

/**
 * Returns a request in the encoding that etcd's server gives it, without unknown fields. Protobuf allows many other
 * encodings, and the releases of etcd do not read them alike.
 * @param request the result of `codec.decode(bytes)`. This function may remove its unknown fields.
 * @returns `bytes` itself if they have this encoding already
 */
export function canonicalEncoding<M extends object>(codec: MessageCodec<M>, request: M, bytes: Uint8Array): Uint8Array {
  if (isCanonical(layoutOf(codec as AnyMessageCodec), bytes, 0, bytes.length)) return bytes;
  removeUnknown(codec as AnyMessageCodec, request);
  return codec.encode(request);
}

/**
 * Returns whether a well-formed message has only known fields, in the order of their numbers, with the shortest varints
 * and without default values. The member of a oneof may also come last, where etcd 3.7 writes it.
 */
function isCanonical(layout: Layout, bytes: Uint8Array, start: number, end: number): boolean {
  let lastTag = 0;
  let hasOneof = false;
  for (let position = start; position < end;) {
    const low = bytes[position++] as number;
    // No field has a tag of three bytes, so a longer tag matches none.
    const tag = low > 0x7f ? (low & 0x7f) | ((bytes[position++] as number) << 7) : low;
    const field = layout[tag >>> 3];
    if (field?.tag !== tag || (low > 0x7f && tag <= 0x7f)) return false;
    const first = bytes[position] as number;
    const valueStart = position;
    while ((bytes[position] as number) > 0x7f) position++;
    const isShortest = position === valueStart || bytes[position] !== 0;
    position++;
    if (!isShortest || (first === 0 && field.omitsZero)) return false;
    if ((tag & 7) === WireType.bytes) {
      const length = first > 0x7f ? readLength(bytes, valueStart, end) : first;
      if (field.message !== undefined && !isCanonical(field.message, bytes, position, position + length)) return false;
      position += length;
    } else if (first > field.firstByteMax) return false;
    if (field.isOneof) {
      if (hasOneof || (tag < lastTag && position < end)) return false;
      hasOneof = true;
    } else if (tag < lastTag || (tag === lastTag && !field.isRepeated)) return false;
    lastTag = tag;
  }
  return true;
}

function layoutOf(codec: AnyMessageCodec): Layout {
  const known = layouts.get(codec);
  if (known !== undefined) return known;
  const layout: Layout = [];
  layouts.set(codec, layout);
  for (const field of codec.fields) {
    const tag = (field.number << 3) | wireTypeOf(field);
    const isLong = field.kind === 'int64' || field.kind === 'uint64';
    layout[field.number] = {
      tag,
      isOneof: field.oneof !== undefined,
      isRepeated: field.label !== undefined,
      omitsZero: field.presence === undefined && field.label === undefined,
      firstByteMax: field.kind === 'bool' ? 1 : isLong ? 0xff : 0x7f,
      message: field.message && layoutOf(field.message()),
    };
  }
  return layout;
}

function removeUnknown({ fields }: AnyMessageCodec, message: object): void {
  const values = message as Record<string, object | object[] | undefined>;
  values.unknown = undefined;
  for (const { key, message: codecOf } of fields) {
    if (codecOf === undefined) continue;
    for (const inner of [values[key] ?? []].flat()) removeUnknown(codecOf(), inner);
  }
}
