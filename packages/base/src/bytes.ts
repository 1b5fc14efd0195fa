/** Browsers have no Buffer. Its methods also accept a plain Uint8Array. */
const native = typeof Buffer === 'function' ? Buffer : undefined;

export const emptyBytes: Uint8Array = new Uint8Array(0);

/** V8 keeps a typed array of up to this size on its heap, as long as nothing asks for its `buffer`. */
const onHeapBytesMax = 64;

/**
 * Allocates `size` bytes with undefined content: the caller must write all of them. The result is always a plain
 * Uint8Array with its own memory, because views of a Buffer are more expensive to make, and `slice` of a Buffer does
 * not copy.
 */
export const allocateUnsafe: (size: number) => Uint8Array = native
  ? (size) => (size <= onHeapBytesMax ? new Uint8Array(size) : new Uint8Array(native.allocUnsafeSlow(size).buffer))
  : (size) => new Uint8Array(size);

/** A loop compares up to this length faster than a native call. */
const comparedInLoopMax = 48;

/** Compares byte by byte, as memcmp does in C; a prefix sorts first. The result is negative, 0 or positive. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const length = Math.min(a.length, b.length);
  // Most arrays differ in their first bytes.
  const looped = length > comparedInLoopMax && native !== undefined ? 8 : length;
  for (let i = 0; i < looped; i++) {
    const difference = (a[i] as number) - (b[i] as number);
    if (difference !== 0) return difference;
  }
  return native !== undefined && looped < length ? native.compare(a, b) : a.length - b.length;
}

export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && compareBytes(a, b) === 0;
}

/** Returns a copy with its own memory, which keeps no larger buffer alive. */
export function copyBytes(source: Uint8Array, start = 0, end: number = source.length): Uint8Array {
  const copy = allocateUnsafe(end - start);
  copy.set(start === 0 && end === source.length ? source : source.subarray(start, end));
  return copy;
}

export function concatBytes(chunks: readonly Uint8Array[]): Uint8Array {
  let size = 0;
  for (const chunk of chunks) size += chunk.length;
  const whole = allocateUnsafe(size);
  let position = 0;
  for (const chunk of chunks) {
    whole.set(chunk, position);
    position += chunk.length;
  }
  return whole;
}

/**
 * Converts each byte to one character. Such strings sort (`<`) like the bytes and are fast to hash. Therefore maps and
 * indexes store keys in this form, with an overhead of 12 bytes instead of about a hundred for a typed array.
 */
export const latin1FromBytes: (bytes: Uint8Array, start?: number, end?: number) => string = native
  ? (bytes, start = 0, end = bytes.length) => native.prototype.toString.call(bytes, 'latin1', start, end)
  : (bytes, start = 0, end = bytes.length) => {
      let text = '';
      for (let i = start; i < end; i++) text += String.fromCharCode(bytes[i] as number);
      return text;
    };

/** Writes a latin1 string at `position` and returns the position after it. */
export const writeLatin1: (text: string, target: Uint8Array, position: number) => number = native
  ? (text, target, position) => position + native.prototype.write.call(target, text, position, text.length, 'latin1')
  : (text, target, position) => {
      for (let i = 0; i < text.length; i++) target[position + i] = text.charCodeAt(i);
      return position + text.length;
    };

/** Returns the bytes of a latin1 string. */
export function latin1ToBytes(text: string): Uint8Array {
  const bytes = allocateUnsafe(text.length);
  writeLatin1(text, bytes, 0);
  return bytes;
}

const utf8Encoder = new TextEncoder();
const utf8Decoder = new TextDecoder('utf-8');

export function utf8ToBytes(text: string): Uint8Array {
  return utf8Encoder.encode(text);
}

/** Decodes UTF-8. Invalid sequences become U+FFFD. */
export function utf8FromBytes(bytes: Uint8Array): string {
  return utf8Decoder.decode(bytes);
}

/** Reads an unsigned 64-bit big-endian integer as a number; returns NaN when it is not a safe integer. */
export function readUint64BE(bytes: Uint8Array, position: number): number {
  const high = readUint32BE(bytes, position);
  return high > 0x1f_ffff ? Number.NaN : high * 0x1_0000_0000 + readUint32BE(bytes, position + 4);
}

/** Writes a safe integer as 8 big-endian bytes. */
export function writeUint64BE(value: number, target: Uint8Array, position: number): void {
  writeUint32BE(Math.floor(value / 0x1_0000_0000), target, position);
  writeUint32BE(value >>> 0, target, position + 4);
}

export function readUint32BE(bytes: Uint8Array, position: number): number {
  return (
    (((bytes[position] as number) << 24) |
      ((bytes[position + 1] as number) << 16) |
      ((bytes[position + 2] as number) << 8) |
      (bytes[position + 3] as number)) >>>
    0
  );
}

export function writeUint32BE(value: number, target: Uint8Array, position: number): void {
  target[position] = value >>> 24;
  target[position + 1] = value >>> 16;
  target[position + 2] = value >>> 8;
  target[position + 3] = value;
}
