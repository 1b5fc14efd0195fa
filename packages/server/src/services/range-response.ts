import { writeField, writeVarint } from '@quorate/api';
import { type Encoded, encodeField, inlineBytesMax, type RangeResult } from '@quorate/state-machine';
import type { UnaryCall } from '@quorate/transport';
import { replyBuffer, responseBuffer } from '../calls/responses.ts';
import type { HeaderBytes } from './header-bytes.ts';

function writeKeyValueHead(length: number, target: Uint8Array, at: number): number {
  target[at] = 0x12;
  return writeVarint(length, target, at + 1);
}

function writeTail(result: RangeResult, target: Uint8Array, at: number): number {
  let position = at;
  if (result.more) {
    target[position++] = 0x18;
    target[position++] = 1;
  }
  if (result.count > 0) {
    target[position++] = 0x20;
    position = writeVarint(result.count, target, position);
  }
  return position;
}

/**
 * Responds to a get with at most one key-value. It creates no object and copies the bytes once, into the connection's
 * buffer.
 */
export function replyGet(
  call: UnaryCall,
  header: HeaderBytes,
  revision: number,
  keyValue: Uint8Array | undefined,
): void {
  const size = keyValue === undefined ? 0 : keyValue.length;
  const target = responseBuffer(size);
  let position = header.writeField(revision, target, 0);
  if (keyValue !== undefined) {
    position = writeKeyValueHead(size, target, position);
    target.set(keyValue, position);
    position += size;
    target[position++] = 0x20;
    target[position++] = 1;
  }
  replyBuffer(call, target, position);
}

/** Responds with the key-values of a short range. */
export function replyShortRange(
  call: UnaryCall,
  header: HeaderBytes,
  result: RangeResult,
  kvs: readonly Uint8Array[],
): void {
  const target = responseBuffer(inlineBytesMax);
  let position = header.writeField(result.revision, target, 0);
  for (const keyValue of kvs) position = writeField(0x12, keyValue, target, position);
  replyBuffer(call, target, writeTail(result, target, position));
}

/** Returns the parts of `RangeResponse { 1: header, 2: kvs, 3: more, 4: count }`. */
export function rangeParts(header: HeaderBytes, result: RangeResult, kvs: Encoded): Encoded[] {
  const tail = new Uint8Array(16);
  return [encodeField(1, [header.encode(result.revision)]), kvs, tail.subarray(0, writeTail(result, tail, 0))];
}
