import { concatBytes, emptyBytes } from './bytes.ts';

/** A short head and a long body, which are copied into one array only if a reader needs that. Neither may change. */
export class SplitBytes {
  readonly length: number;
  head: Uint8Array;
  body: Uint8Array;

  constructor(head: Uint8Array, body: Uint8Array) {
    this.length = head.length + body.length;
    this.head = head;
    this.body = body;
  }
}

/** Bytes in one array, or in two parts. */
export type MaybeSplit = Uint8Array | SplitBytes;

/** Returns the bytes in one array. That array replaces the parts, so that they are copied only once. */
export function joined(bytes: MaybeSplit): Uint8Array {
  if (!(bytes instanceof SplitBytes)) return bytes;
  if (bytes.head.length > 0) [bytes.head, bytes.body] = [emptyBytes, concatBytes([bytes.head, bytes.body])];
  return bytes.body;
}
