import { allocate } from './allocate.ts';

/**
 * Undocumented functions of Node's Buffer that are faster than TextEncoder and TextDecoder. Other runtimes may lack
 * them.
 */
interface NativeText {
  utf8Slice(this: Uint8Array, start: number, end: number): string;
  utf8Write(this: Uint8Array, text: string, offset: number, length: number): number;
}
interface NativeStatics {
  readonly prototype: Partial<NativeText>;
  byteLength(text: string): number;
}
interface TextEncoderLike {
  encode(text: string): Uint8Array;
}
interface TextDecoderLike {
  decode(bytes: Uint8Array): string;
}

declare const TextEncoder: new () => TextEncoderLike;
declare const TextDecoder: new (label: string, options: { fatal: boolean; ignoreBOM: boolean }) => TextDecoderLike;
const native = (globalThis as unknown as { Buffer?: NativeStatics }).Buffer;
const { utf8Slice, utf8Write } = native?.prototype ?? {};
const encoder = new TextEncoder();
const strictDecoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const lossyDecoder = new TextDecoder('utf-8', { fatal: false, ignoreBOM: true });

/** Up to this length a loop is faster than a call into the runtime, for writing and for reading (bench/codec). */
const shortWrite = 24;
const shortRead = 8;

/** Returns undefined when the bytes are not UTF-8. */
export function decodeUtf8(bytes: Uint8Array, start: number, end: number): string | undefined {
  const length = end - start;
  if (length <= shortRead) {
    const text = decodeAscii(bytes, start, end);
    if (text !== undefined) return text;
  }
  const text = decodeUtf8Lossy(bytes, start, end);
  // Invalid bytes always produce a replacement character, so only such a text is decoded again with the strict decoder.
  if (!text.includes('\ufffd')) return text;
  try {
    return strictDecoder.decode(bytes.subarray(start, end));
  } catch {
    return undefined;
  }
}

function decodeAscii(bytes: Uint8Array, start: number, end: number): string | undefined {
  let text = '';
  for (let i = start; i < end; i++) {
    const byte = bytes[i] as number;
    if (byte >= 0x80) return undefined;
    text += String.fromCharCode(byte);
  }
  return text;
}

/** Decodes UTF-8. Invalid sequences become U+FFFD. */
export const decodeUtf8Lossy: (bytes: Uint8Array, start: number, end: number) => string = utf8Slice
  ? (bytes, start, end) => utf8Slice.call(bytes, start, end)
  : (bytes, start, end) => lossyDecoder.decode(bytes.subarray(start, end));

export function encodeUtf8(text: string): Uint8Array {
  return encoder.encode(text);
}

/** Returns the length of `text` in UTF-8. A lone surrogate is written as U+FFFD and counts as three bytes. */
export function utf8Length(text: string): number {
  if (text.length > shortWrite && native) return native.byteLength(text);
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
  } else if (utf8Write) utf8Write.call(target, text, position, length);
  else target.set(encoder.encode(text), position);
  return position + length;
}

/** Encodes text that is needed only for a short time. The result may share its memory, as with {@link allocate}. */
export function encodeUtf8Shared(text: string): Uint8Array {
  const length = utf8Length(text);
  const bytes = allocate(length);
  writeUtf8(text, length, bytes, 0);
  return bytes;
}
