import { decodeUtf8Lossy, view } from '@quorate/api';
import { allocateUnsafe, readUint32BE, utf8ToBytes, writeUint32BE } from '@quorate/base';

/** These numbers are stored. */
export const ItemTag = {
  undefined: 0,
  bytes: 1,
  buffer: 2,
  /** A value in the user's codec. */
  encoded: 3,
  /** Data of the library, or a result that is a string, a boolean or null. */
  json: 4,
  number: 5,
  bigint: 6,
  /** The code and message of an error in place of a result, as JSON. */
  error: 7,
} as const;

/**
 * The unit of entries and snapshots.
 *
 *     | 1: tag | 4: length, big-endian | bytes |
 */
export interface Item {
  readonly tag: number;
  readonly bytes: Uint8Array;
}

export const itemHeaderBytes = 5;

export const jsonBytes = (value: unknown): Uint8Array => utf8ToBytes(JSON.stringify(value));
export const parseJson = <Value>(bytes: Uint8Array): Value =>
  JSON.parse(decodeUtf8Lossy(bytes, 0, bytes.length)) as Value;
export const jsonItem = (value: unknown): Item => ({ tag: ItemTag.json, bytes: jsonBytes(value) });

/** Returns an item whose bytes are a view on `source`. */
export function readItem(source: Uint8Array, position: number): Item {
  const start = position + itemHeaderBytes;
  return { tag: source[position] as number, bytes: view(source, start, start + readUint32BE(source, position + 1)) };
}

/** Copies items into one buffer, after space for a header. */
export class ItemWriter {
  length: number;
  private readonly headerBytes: number;
  private buffer = allocateUnsafe(1024);

  constructor(headerBytes: number) {
    this.headerBytes = headerBytes;
    this.length = headerBytes;
  }

  add({ tag, bytes }: Item): void {
    const end = this.length + itemHeaderBytes + bytes.length;
    if (end > this.buffer.length) {
      const larger = allocateUnsafe(Math.max(end, 2 * this.buffer.length));
      larger.set(this.buffer.subarray(0, this.length));
      this.buffer = larger;
    }
    this.buffer[this.length] = tag;
    writeUint32BE(bytes.length, this.buffer, this.length + 1);
    this.buffer.set(bytes, this.length + itemHeaderBytes);
    this.length = end;
  }

  /** Empties the writer. @returns header and items, as a view that is valid until the next {@link add} */
  take(): Uint8Array {
    const all = this.buffer.subarray(0, this.length);
    this.length = this.headerBytes;
    return all;
  }
}
