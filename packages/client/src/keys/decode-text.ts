import { decodeUtf8 } from '@quorate/api';

/** Up to this length, a loop over ASCII is faster than a call into the runtime. */
const shortBytesMax = 32;
/** One scratch array for each length, whose content has no meaning between calls. */
const codesByLength = Array.from({ length: shortBytesMax + 1 }, (_, length) => new Array<number>(length).fill(0));

/** Decodes a key or a value. @returns undefined if the bytes are not UTF-8 */
export function decodeText(bytes: Uint8Array, start: number, end: number): string | undefined {
  const length = end - start;
  if (length <= 0) return '';
  if (length > shortBytesMax) return decodeUtf8(bytes, start, end);
  const codes = codesByLength[length] as number[];
  for (let i = 0; i < length; i++) {
    const byte = bytes[start + i] as number;
    if (byte >= 0x80) return decodeUtf8(bytes, start, end);
    codes[i] = byte;
  }
  return String.fromCharCode.apply(null, codes);
}
