import { allocate, varintLength, writeVarint } from '@quorate/api';
import { type BytePart, collectBytes, finishSteps, JoinedSource } from '@quorate/base';
import { inlineBytesMax } from './response-size.ts';

/** Encoded bytes. Long ones stay in their parts, because copying them for each level of a response would take long. */
export type Encoded = BytePart | { readonly length: number; readonly parts: readonly Encoded[] };

/** Encodes the tag and the length of a field, with room for more bytes. */
export function fieldHead(number: number, length: number, moreBytes = 0): Uint8Array {
  const bytes = allocate(1 + varintLength(length) + moreBytes);
  bytes[0] = (number << 3) | 2;
  writeVarint(length, bytes, 1);
  return bytes;
}

/** Encodes a field whose content consists of these parts. */
export function encodeField(number: number, parts: readonly Encoded[]): Encoded {
  let length = 0;
  let isJoined = true;
  for (const part of parts) {
    length += part.length;
    isJoined &&= ArrayBuffer.isView(part) && length <= inlineBytesMax;
  }
  const bytes = fieldHead(number, length, isJoined ? length : 0);
  if (!isJoined) return { length: bytes.length + length, parts: [bytes, ...parts] };
  let position = bytes.length - length;
  for (const part of parts) {
    bytes.set(part as Uint8Array, position);
    position += part.length;
  }
  return bytes;
}

/** Returns the innermost parts in their order. */
export function partsOf(encoded: readonly Encoded[], parts: BytePart[] = []): BytePart[] {
  for (const one of encoded) {
    if (ArrayBuffer.isView(one) || 'read' in one) parts.push(one);
    else partsOf(one.parts, parts);
  }
  return parts;
}

/** Reads encoded bytes at once, however long they are. */
export const bytesOf = (encoded: Encoded): Uint8Array =>
  finishSteps(collectBytes(new JoinedSource(partsOf([encoded]))));
