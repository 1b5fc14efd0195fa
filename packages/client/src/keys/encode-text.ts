import { allocate, utf8Length, writeUtf8 } from '@quorate/api';

/** Encodes a key or a value for a request. The result may share a larger buffer, because one of its own costs more than the encoding. */
export function encodeText(text: string): Uint8Array {
  const length = utf8Length(text);
  const bytes = allocate(length);
  writeUtf8(text, length, bytes, 0);
  return bytes;
}
