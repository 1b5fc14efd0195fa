import { allocate } from './allocate.ts';

/** Browsers have no Buffer. */
const native = typeof Buffer === 'function' ? Buffer : undefined;
const encoder = new TextEncoder();
const strictDecoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const lossyDecoder = new TextDecoder('utf-8', { ignoreBOM: true });

/** Up to this length a loop writes faster than a call into the runtime (bench/codec). */
const shortWrite = 24;

/** Returns undefined when the bytes are not UTF-8. */
export function decodeUtf8(bytes: Uint8Array, start: number, end: number): string | undefined {
  try {
    return strictDecoder.decode(bytes.subarray(start, end));
  } catch {
    return undefined;
  }
}

/** Decodes UTF-8. Invalid sequences become U+FFFD. */
export const decodeUtf8Lossy = (bytes: Uint8Array, start: number, end: number): string =>
  lossyDecoder.decode(bytes.subarray(start, end));

export function encodeUtf8(text: string): Uint8Array {
  return encoder.encode(text);
}

/** Returns the length of `text` in UTF-8. A lone surrogate is written as U+FFFD and counts as three bytes. */
export function utf8Length(text: string): number {
  if (text.length > shortWrite && native !== undefined) return native.byteLength(text);
  let length = text.length;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit < 0x80) continue;
    if (unit < 0x800) length += 1;
    else if (unit < 0xd800 || unit > 0xdbff || !isLowSurrogate(text.charCodeAt(i + 1))) length += 2;
    else {
      length += 2;
      i++;
    }
  }
  return length;
}

const isLowSurrogate = (unit: number): boolean => unit >= 0xdc00 && unit <= 0xdfff;

/** Writes `text`, whose {@link utf8Length} is `length`, and returns the position after it. */
export function writeUtf8(text: string, length: number, target: Uint8Array, position: number): number {
  if (length === text.length && length <= shortWrite) {
    for (let i = 0; i < length; i++) target[position + i] = text.charCodeAt(i);
  } else encoder.encodeInto(text, target.subarray(position, position + length));
  return position + length;
}

/** Encodes text that is needed only for a short time. The result may share its memory, as with {@link allocate}. */
export function encodeUtf8Shared(text: string): Uint8Array {
  const length = utf8Length(text);
  const bytes = allocate(length);
  writeUtf8(text, length, bytes, 0);
  return bytes;
}
