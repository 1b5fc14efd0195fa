import { allocate, varintLength, writeField, writeVarint } from '@quorate/api';

/** The heap memory of a typed array. */
export const viewBytes = 100;
/** Parts of a response are joined up to this size. Copying a longer response for each level would take long. */
const joinedBytesMax = 32 * 1024;

/** Counts the bytes of a response while it is created. */
export class ResponseSize {
  bytes = 0;
  private readonly bytesMax: number;

  constructor(bytesMax = Number.POSITIVE_INFINITY) {
    this.bytesMax = bytesMax;
  }

  /** Returns the size of a response that nobody waits for. */
  static none(): ResponseSize {
    return new ResponseSize(-1);
  }

  /** The response is too large or not needed, so the rest of it is not created. */
  get isDiscarded(): boolean {
    return this.bytes > this.bytesMax;
  }

  add(bytes: number): void {
    this.bytes += bytes;
  }
}

/** Encoded bytes. Long ones stay in their parts. */
export type Encoded = Uint8Array | { readonly length: number; readonly parts: readonly Encoded[] };

/** Encodes a field whose content consists of these parts. */
export function encodeField(number: number, parts: readonly Encoded[]): Encoded {
  let length = 0;
  for (const part of parts) length += part.length;
  const isJoined = length <= joinedBytesMax;
  const bytes = allocate(1 + varintLength(length) + (isJoined ? length : 0));
  bytes[0] = (number << 3) | 2;
  let position = writeVarint(length, bytes, 1);
  if (!isJoined) return { length: bytes.length + length, parts: [bytes, ...parts] };
  for (const part of parts) {
    bytes.set(part as Uint8Array, position);
    position += part.length;
  }
  return bytes;
}

/** Returns the bytes in their order. */
export function chunksOf(encoded: Encoded, chunks: Uint8Array[] = []): Uint8Array[] {
  if (encoded instanceof Uint8Array) chunks.push(encoded);
  else for (const part of encoded.parts) chunksOf(part, chunks);
  return chunks;
}

/** Encodes a repeated field of key-values into chunks. The key-values themselves would keep their pages in memory. */
export class KeyValueList {
  bytes = 0;
  private readonly tag: number;
  private readonly size: ResponseSize;
  private readonly chunks: Uint8Array[] = [];
  private pending: Uint8Array[] = [];
  private pendingBytes = 0;

  constructor(fieldNumber: number, size: ResponseSize) {
    this.tag = (fieldNumber << 3) | 2;
    this.size = size;
  }

  get isDiscarded(): boolean {
    return this.size.isDiscarded;
  }

  push(keyValue: Uint8Array): void {
    const bytes = 1 + varintLength(keyValue.length) + keyValue.length;
    this.pending.push(keyValue);
    this.pendingBytes += bytes;
    this.bytes += bytes;
    this.size.add(bytes);
    if (this.pendingBytes >= joinedBytesMax) this.flush();
  }

  finish(): Uint8Array[] {
    if (this.pending.length > 0) this.flush();
    return this.chunks;
  }

  private flush(): void {
    const chunk = allocate(this.pendingBytes);
    let position = 0;
    for (const keyValue of this.pending) position = writeField(this.tag, keyValue, chunk, position);
    this.chunks.push(chunk);
    this.pending = [];
    this.pendingBytes = 0;
  }
}
