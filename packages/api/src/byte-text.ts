import { decodeUtf8, decodeUtf8Lossy, encodeUtf8, utf8Length, writeUtf8 } from './utf8.ts';
import { cursor, readLength } from './wire.ts';

/*
 * Up to 3.6, etcd accepts any bytes as the name of a user or a role, and as a password. A string holds such bytes
 * without loss: each byte that is not part of a UTF-8 sequence becomes the lone surrogate U+DC00 + byte, which valid
 * UTF-8 never decodes to.
 */
const escapeBase = 0xdc00;
const escapedByte = /([\udc80-\udcff])/u;

/** Returns false if the text stands for bytes that are not UTF-8. */
export function isUtf8Text(text: string): boolean {
  return !escapedByte.test(text);
}

/** Decodes any bytes, so that {@link encodeByteText} returns the same bytes. */
export function decodeByteText(bytes: Uint8Array, start = 0, end = bytes.length): string {
  const valid = decodeUtf8(bytes, start, end);
  if (valid !== undefined) return valid;
  let text = '';
  let validStart = start;
  for (let position = start; position < end;) {
    const length = sequenceLength(bytes, position, end);
    if (length > 0) position += length;
    else {
      if (validStart < position) text += decodeUtf8Lossy(bytes, validStart, position);
      text += String.fromCharCode(escapeBase + (bytes[position++] as number));
      validStart = position;
    }
  }
  return text + decodeUtf8Lossy(bytes, validStart, end);
}

/** Returns the length of the UTF-8 sequence at the position, or 0 if it is invalid (RFC 3629, section 4). */
function sequenceLength(bytes: Uint8Array, position: number, end: number): number {
  const first = bytes[position] as number;
  if (first < 0x80) return 1;
  const length = first < 0xc2 || first > 0xf4 ? 0 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
  if (length === 0 || position + length > end) return 0;
  const second = bytes[position + 1] as number;
  if (second < (first === 0xe0 ? 0xa0 : first === 0xf0 ? 0x90 : 0x80)) return 0;
  if (second > (first === 0xed ? 0x9f : first === 0xf4 ? 0x8f : 0xbf)) return 0;
  for (let i = 2; i < length; i++) if (((bytes[position + i] as number) & 0xc0) !== 0x80) return 0;
  return length;
}

/** Returns the bytes that the text of {@link decodeByteText} stands for. */
export function encodeByteText(text: string): Uint8Array {
  if (isUtf8Text(text)) return encodeUtf8(text);
  const bytes = new Uint8Array(utf8Length(text));
  let position = 0;
  // The parts with an odd index are the escaped bytes.
  for (const [i, part] of text.split(escapedByte).entries()) {
    if (i % 2 === 1) bytes[position++] = part.charCodeAt(0) - escapeBase;
    else position = writeUtf8(part, utf8Length(part), bytes, position);
  }
  return bytes.slice(0, position);
}

export function byteTextLength(text: string): number {
  return isUtf8Text(text) ? utf8Length(text) : encodeByteText(text).length;
}

/** Writes `text`, whose {@link byteTextLength} is `length`, and returns the position after it. */
export function writeByteText(text: string, length: number, target: Uint8Array, position: number): number {
  if (isUtf8Text(text)) return writeUtf8(text, length, target, position);
  target.set(encodeByteText(text), position);
  return position + length;
}

/** Reads a field of type string that may contain any bytes. */
export function readByteText(bytes: Uint8Array, position: number, end: number): string {
  const length = readLength(bytes, position, end);
  const start = cursor.position;
  cursor.position = start + length;
  return decodeByteText(bytes, start, start + length);
}
