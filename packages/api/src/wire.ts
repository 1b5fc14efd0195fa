import { view } from './allocate.ts';
import { DecodeError } from './decode-error.ts';
import { decodeUtf8, decodeUtf8Lossy } from './utf8.ts';

/**
 * The wire types of protobuf. The functions `read…` and `write…` read and write the wire format without creating
 * objects. A reader returns the value and stores the position after it in `cursor.position`. A writer returns the
 * position after the value. All readers stay within `[position, end)` of the bytes.
 *
 * ```
 * message = field*                field = tag value
 * tag     = varint (field number << 3 | wire type)
 * varint  = 1-10 bytes of 7 bits, lowest first, bit 7 is set when more follow
 *           negative numbers as 64-bit two's complement
 * wire type 0 varint | 1 fixed 8 bytes | 2 length (varint) and that many bytes | 3 group start | 4 group end
 *           | 5 fixed 4 bytes
 * ```
 */

export const WireType = { varint: 0, fixed64: 1, bytes: 2, groupStart: 3, groupEnd: 4, fixed32: 5 } as const;

/** Limits the nesting of messages and groups. A transaction in a transaction takes two levels. */
export const nestingMax = 1_000;

/** The shared value of all empty byte fields. */
export const emptyBytes: Uint8Array = new Uint8Array(0);

/** Holds the position after the value that was read last. The next call of any reader overwrites it. */
export const cursor = { position: 0 };

const twoTo32 = 0x1_0000_0000;

// The two halves of the last varint that `readHalves` read. They are valid during one synchronous call only.
const halves = { low: 0, high: 0 };

// One 64-bit value as two halves and as bigint. This is the cheapest conversion: one allocation for reading and none
// for writing.
const cell32 = new Uint32Array(2);
const cellUnsigned = new BigUint64Array(cell32.buffer);
const cellSigned = new BigInt64Array(cell32.buffer);
const littleEndian = new Uint8Array(Uint32Array.of(1).buffer)[0] === 1;
const lowCell = littleEndian ? 0 : 1;
const highCell = littleEndian ? 1 : 0;

/**
 * Reads a varint of up to 64 bits into `halves`. Four bytes contain the lowest 28 bits, four more the next 28, and two
 * the rest.
 */
function readHalves(bytes: Uint8Array, start: number, end: number): void {
  let position = start;
  let low = 0;
  let middle = 0;
  let high = 0;
  let byte = 0x80;
  for (let shift = 0; shift < 28 && byte >= 0x80; shift += 7) {
    if (position >= end) throw new DecodeError('truncated', position);
    byte = bytes[position++] as number;
    low |= (byte & 0x7f) << shift;
  }
  for (let shift = 0; shift < 28 && byte >= 0x80; shift += 7) {
    if (position >= end) throw new DecodeError('truncated', position);
    byte = bytes[position++] as number;
    middle |= (byte & 0x7f) << shift;
  }
  for (let shift = 0; shift < 14 && byte >= 0x80; shift += 7) {
    if (position >= end) throw new DecodeError('truncated', position);
    byte = bytes[position++] as number;
    high |= (byte & 0x7f) << shift;
  }
  // The tenth byte may contain only one bit.
  if (byte >= 0x80 || high > 0xff) throw new DecodeError('varint-overflow', start);
  halves.low = (low | (middle << 28)) >>> 0;
  halves.high = ((middle >>> 4) | (high << 24)) >>> 0;
  cursor.position = position;
}

/** Reads a varint of at most four bytes, or of one byte at the end. Returns -1 when `readHalves` must read it. */
function readShort(bytes: Uint8Array, position: number, end: number): number {
  if (position >= end) return -1;
  const first = bytes[position] as number;
  if (first < 0x80) {
    cursor.position = position + 1;
    return first;
  }
  if (end - position < 4) return -1;
  const second = bytes[position + 1] as number;
  if (second < 0x80) {
    cursor.position = position + 2;
    return (first & 0x7f) | (second << 7);
  }
  const third = bytes[position + 2] as number;
  if (third < 0x80) {
    cursor.position = position + 3;
    return (first & 0x7f) | ((second & 0x7f) << 7) | (third << 14);
  }
  const fourth = bytes[position + 3] as number;
  if (fourth >= 0x80) return -1;
  cursor.position = position + 4;
  return (first & 0x7f) | ((second & 0x7f) << 7) | ((third & 0x7f) << 14) | (fourth << 21);
}

/** Reads a tag, `field number << 3 | wire type`, which is below 2^32. */
export function readTag(bytes: Uint8Array, position: number, end: number): number {
  const short = readShort(bytes, position, end);
  if (short >= 0) return short;
  readHalves(bytes, position, end);
  if (halves.high !== 0) throw new DecodeError('invalid-tag', position);
  return halves.low;
}

/** Reads a length and checks that this many bytes follow. */
export function readLength(bytes: Uint8Array, position: number, end: number): number {
  let length = readShort(bytes, position, end);
  if (length < 0) {
    readHalves(bytes, position, end);
    length = halves.high * twoTo32 + halves.low;
  }
  if (length > end - cursor.position) throw new DecodeError('truncated', position);
  return length;
}

/** Reads a uint64 as a number. */
export function readUint(bytes: Uint8Array, position: number, end: number): number {
  const short = readShort(bytes, position, end);
  if (short >= 0) return short;
  readHalves(bytes, position, end);
  if (halves.high > 0x1f_ffff) throw new DecodeError('out-of-range', position);
  return halves.high * twoTo32 + halves.low;
}

/** Reads an int64 as a number. */
export function readInt(bytes: Uint8Array, position: number, end: number): number {
  const short = readShort(bytes, position, end);
  if (short >= 0) return short;
  readHalves(bytes, position, end);
  const value = (halves.high | 0) * twoTo32 + halves.low;
  if (!Number.isSafeInteger(value)) throw new DecodeError('out-of-range', position);
  return value;
}

/** Reads an int64 as a number. A value outside the safe integers becomes the nearest safe integer. */
export function readIntSaturated(bytes: Uint8Array, position: number, end: number): number {
  const short = readShort(bytes, position, end);
  if (short >= 0) return short;
  readHalves(bytes, position, end);
  const value = (halves.high | 0) * twoTo32 + halves.low;
  if (Number.isSafeInteger(value)) return value;
  return value > 0 ? Number.MAX_SAFE_INTEGER : Number.MIN_SAFE_INTEGER;
}

/** Reads a uint32 and drops higher bits, as protobuf requires. */
export function readUint32(bytes: Uint8Array, position: number, end: number): number {
  readHalves(bytes, position, end);
  return halves.low;
}

/** Reads an enum number and drops higher bits. */
export function readEnum(bytes: Uint8Array, position: number, end: number): number {
  if (position < end) {
    const first = bytes[position] as number;
    if (first < 0x80) {
      cursor.position = position + 1;
      return first;
    }
  }
  readHalves(bytes, position, end);
  return halves.low | 0;
}

/** Reads a varint as a boolean, and moves `cursor` after it. */
export function readBool(bytes: Uint8Array, position: number, end: number): boolean {
  if (position < end) {
    const first = bytes[position] as number;
    if (first < 0x80) {
      cursor.position = position + 1;
      return first !== 0;
    }
  }
  readHalves(bytes, position, end);
  return halves.low !== 0 || halves.high !== 0;
}

/** Reads a uint64 as a bigint. */
export function readUint64(bytes: Uint8Array, position: number, end: number): bigint {
  readHalves(bytes, position, end);
  if (halves.low === 0 && halves.high === 0) return 0n;
  cell32[lowCell] = halves.low;
  cell32[highCell] = halves.high;
  return cellUnsigned[0] as bigint;
}

/** Reads an int64 as a bigint. */
export function readInt64(bytes: Uint8Array, position: number, end: number): bigint {
  readHalves(bytes, position, end);
  if (halves.low === 0 && halves.high === 0) return 0n;
  cell32[lowCell] = halves.low;
  cell32[highCell] = halves.high;
  return cellSigned[0] as bigint;
}

/** Reads a field of type bytes as a view. */
export function readBytes(bytes: Uint8Array, position: number, end: number): Uint8Array {
  const length = readLength(bytes, position, end);
  const start = cursor.position;
  cursor.position = start + length;
  return length === 0 ? emptyBytes : view(bytes, start, start + length);
}

/** Reads a proto3 string, which must be UTF-8. */
export function readString(bytes: Uint8Array, position: number, end: number): string {
  const length = readLength(bytes, position, end);
  if (length === 0) return '';
  const start = cursor.position;
  cursor.position = start + length;
  const text = decodeUtf8(bytes, start, start + length);
  if (text === undefined) throw new DecodeError('invalid-utf8', start);
  return text;
}

/** Reads a proto2 string. Invalid sequences become U+FFFD. */
export function readStringLossy(bytes: Uint8Array, position: number, end: number): string {
  const length = readLength(bytes, position, end);
  const start = cursor.position;
  cursor.position = start + length;
  return decodeUtf8Lossy(bytes, start, start + length);
}

/**
 * Skips the value at `position`, which belongs to `tag`.
 * @returns the position after it.
 */
export function skipField(bytes: Uint8Array, position: number, end: number, tag: number, depth = 0): number {
  if (tag >>> 3 === 0) throw new DecodeError('invalid-tag', position);
  switch (tag & 7) {
    case WireType.varint:
      readHalves(bytes, position, end);
      return cursor.position;
    case WireType.fixed64:
      if (position + 8 > end) throw new DecodeError('truncated', position);
      return position + 8;
    case WireType.bytes: {
      const length = readLength(bytes, position, end);
      return cursor.position + length;
    }
    case WireType.groupStart:
      return skipGroup(bytes, position, end, tag, depth + 1);
    case WireType.fixed32:
      if (position + 4 > end) throw new DecodeError('truncated', position);
      return position + 4;
    default:
      throw new DecodeError('invalid-tag', position);
  }
}

function skipGroup(bytes: Uint8Array, start: number, end: number, openingTag: number, depth: number): number {
  if (depth > nestingMax) throw new DecodeError('too-deep', start);
  let position = start;
  while (position < end) {
    const tag = readTag(bytes, position, end);
    position = cursor.position;
    if ((tag & 7) === WireType.groupEnd) {
      if (tag >>> 3 !== openingTag >>> 3) throw new DecodeError('invalid-tag', position);
      return position;
    }
    position = skipField(bytes, position, end, tag, depth);
  }
  throw new DecodeError('truncated', position);
}

/** Returns the length of a safe integer as a varint. */
export function varintLength(value: number): number {
  if (value < 0x80) return value < 0 ? 10 : 1;
  if (value < 0x4000) return 2;
  if (value < 0x20_0000) return 3;
  if (value < 0x1000_0000) return 4;
  if (value < 0x8_0000_0000) return 5;
  if (value < 0x400_0000_0000) return 6;
  if (value < 0x2_0000_0000_0000) return 7;
  if (value < Number.POSITIVE_INFINITY) return 8;
  // The writer would fill only one of the bytes, and the message would be malformed.
  throw new TypeError(`${value} is not a finite number`);
}

/** Returns the length of a bigint as a varint. Negative numbers have 10 bytes. */
export function varintLength64(value: bigint): number {
  cellUnsigned[0] = value;
  const high = cell32[highCell] as number;
  if (high === 0) return varintLength(cell32[lowCell] as number);
  return Math.ceil((64 - Math.clz32(high)) / 7);
}

/** Writes a safe integer. A negative integer is written as 64-bit two's complement. */
export function writeVarint(value: number, target: Uint8Array, position: number): number {
  if (value >= 0 && value <= 0x7fff_ffff) {
    let remaining = value;
    let at = position;
    while (remaining > 0x7f) {
      target[at++] = (remaining & 0x7f) | 0x80;
      remaining >>>= 7;
    }
    target[at] = remaining;
    return at + 1;
  }
  return writeVarintHalves(value >>> 0, Math.floor(value / twoTo32) >>> 0, target, position);
}

/** Writes a bigint between -2^63 and 2^64-1. */
export function writeVarint64(value: bigint, target: Uint8Array, position: number): number {
  cellUnsigned[0] = value;
  return writeVarintHalves(cell32[lowCell] as number, cell32[highCell] as number, target, position);
}

/** Writes a 64-bit integer that is given as two unsigned 32-bit halves. */
export function writeVarintHalves(lowHalf: number, highHalf: number, target: Uint8Array, position: number): number {
  let low = lowHalf;
  let high = highHalf;
  let at = position;
  while (high !== 0) {
    target[at++] = (low & 0x7f) | 0x80;
    low = ((low >>> 7) | (high << 25)) >>> 0;
    high >>>= 7;
  }
  while (low > 0x7f) {
    target[at++] = (low & 0x7f) | 0x80;
    low >>>= 7;
  }
  target[at] = low;
  return at + 1;
}

/** Returns the length of the tag of a field. */
export function tagLength(fieldNumber: number): number {
  return varintLength(fieldNumber * 8);
}

/** Writes the tag of a field, and returns the position after it. */
export function writeTag(fieldNumber: number, wireType: number, target: Uint8Array, position: number): number {
  return writeVarint(fieldNumber * 8 + wireType, target, position);
}

/** Returns the length of a value of `length` bytes together with its length prefix. */
export function delimitedLength(length: number): number {
  return varintLength(length) + length;
}

/** Up to this length a loop is faster than `set` (bench/codec). */
const shortCopy = 12;

/** Writes only the bytes, without a length. */
export function writeRaw(bytes: Uint8Array, target: Uint8Array, position: number): number {
  const length = bytes.length;
  if (length <= shortCopy) for (let i = 0; i < length; i++) target[position + i] = bytes[i] as number;
  else target.set(bytes, position);
  return position + length;
}

/** Writes length and bytes, for a field of type bytes or an encoded sub-message. The caller writes the tag. */
export function writeDelimited(bytes: Uint8Array, target: Uint8Array, position: number): number {
  return writeRaw(bytes, target, writeVarint(bytes.length, target, position));
}

/** Writes a length-delimited field with a one-byte tag, and returns the position after it. */
export function writeField(tag: number, bytes: Uint8Array, target: Uint8Array, position: number): number {
  target[position] = tag;
  return writeDelimited(bytes, target, position + 1);
}
