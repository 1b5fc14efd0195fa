import { varintLength, writeVarint } from '@quorate/api';
import { allocateUnsafe, type Slice, type SliceScheduler } from '@quorate/base';
import type { RangeReader, RangeResult } from '@quorate/state-machine';
import { type Call, metered, type UnaryCall, whenAvailable } from '@quorate/transport';
import { ChunkPool, chunkBytes } from './chunk-pool.ts';
import type { HeaderBytes } from './header-bytes.ts';
import { copiedBytesMax, replyBuffer, responseBuffer } from './responses.ts';

/** The number of keys that are read between two checks of the time. */
const keysPerStep = 256;
/** The smallest key-value that is cheaper to send from its own memory than to copy. */
const sharedBytesMin = 16 * 1024;
/** All members of a process share it. */
const pool = new ChunkPool();

/** Returns the size of a RangeResponse without its header: `{ 2: kvs, 3: more, 4: count }`. */
function bodyLength(result: RangeResult): number {
  let size = 0;
  for (const kv of result.kvs) size += 1 + varintLength(kv.length) + kv.length;
  if (result.more) size += 2;
  if (result.count > 0) size += 1 + varintLength(result.count);
  return size;
}

function writeKeyValues(
  kvs: readonly Uint8Array[],
  start: number,
  end: number,
  target: Uint8Array,
  at: number,
): number {
  let position = at;
  for (let i = start; i < end; i++) {
    const kv = kvs[i] as Uint8Array;
    position = writeKeyValueHead(kv.length, target, position);
    target.set(kv, position);
    position += kv.length;
  }
  return position;
}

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

/** Responds with a range result. A long one is encoded in slices. */
export function replyRange(
  call: UnaryCall,
  slices: SliceScheduler,
  header: HeaderBytes,
  result: RangeResult,
): Promise<void> | undefined {
  const size = bodyLength(result);
  if (size > copiedBytesMax) return replyLongRange(call, slices, header, result);
  const target = responseBuffer(size);
  let position = header.writeField(result.revision, target, 0);
  position = writeKeyValues(result.kvs, 0, result.kvs.length, target, position);
  replyBuffer(call, target, writeTail(result, target, position));
  return undefined;
}

async function replyLongRange(
  call: UnaryCall,
  slices: SliceScheduler,
  header: HeaderBytes,
  result: RangeResult,
): Promise<void> {
  // The result stays in memory until it is sent, so it counts against the connection's limit.
  call.budget?.reserve(bodyLength(result));
  const encoded = new EncodedKeyValues();
  encoded.add(result.kvs);
  while (!(await slices.run((slice) => metered(call, () => encoded.encode(slice))))) if (call.cancelled) return;
  replyEncoded(call, header, encoded, result);
}

/**
 * Encodes the key-values of a long response into large chunks while they are read. A million small views that live
 * until the end would make every garbage collection slow.
 */
export class EncodedKeyValues {
  readonly chunks: Uint8Array[] = [];
  /** The chunks of the pool that hold some of them. */
  private readonly pooled: Uint8Array[] = [];
  bytes = 0;
  /** The key-values that are not encoded yet, from position `next`. */
  private pending: readonly Uint8Array[] = [];
  private next = 0;

  /** Adds key-values. All earlier ones must be encoded already. */
  add(kvs: readonly Uint8Array[]): void {
    this.pending = kvs;
    this.next = 0;
  }

  /**
   * Encodes until the slice ends. Long key-values are not copied.
   * @returns whether everything is encoded.
   */
  encode(slice: Slice): boolean {
    const { pending: kvs } = this;
    while (this.next < kvs.length) {
      const start = this.next;
      let size = 0;
      let shared: Uint8Array | undefined;
      while (this.next < kvs.length && shared === undefined) {
        const keyValue = kvs[this.next] as Uint8Array;
        const { length } = keyValue;
        const isShared = length >= sharedBytesMin;
        const nextSize = size + 1 + varintLength(length) + (isShared ? 0 : length);
        if (nextSize > chunkBytes) break;
        if (isShared) shared = keyValue;
        size = nextSize;
        this.next += 1;
      }
      const chunk = this.allocate(size);
      const end = shared === undefined ? this.next : this.next - 1;
      const position = writeKeyValues(kvs, start, end, chunk, 0);
      this.chunks.push(chunk);
      this.bytes += size;
      if (shared !== undefined) {
        writeKeyValueHead(shared.length, chunk, position);
        this.chunks.push(shared);
        this.bytes += shared.length;
      }
      if (slice.isOver()) break;
    }
    return this.next === kvs.length;
  }

  /** Returns memory of exactly this size. Only what fills a chunk of the pool well is put there. */
  private allocate(size: number): Uint8Array {
    if (size * 2 <= chunkBytes) return allocateUnsafe(size);
    const chunk = pool.take();
    this.pooled.push(chunk);
    return size === chunkBytes ? chunk : chunk.subarray(0, size);
  }

  /** Gives the memory of the chunks back to the pool. Nobody may read them after that. */
  release(): void {
    pool.giveBack(this.pooled.splice(0));
  }
}

/** Responds with key-values that are already encoded, and the other fields of the result. */
export function replyEncoded(
  call: UnaryCall,
  header: HeaderBytes,
  encoded: EncodedKeyValues,
  result: RangeResult,
): void {
  const head = allocateUnsafe(64);
  const tail = allocateUnsafe(16);
  const start = head.subarray(0, header.writeField(result.revision, head, 0));
  const chunks = [start, ...encoded.chunks, tail.subarray(0, writeTail(result, tail, 0))];
  call.replyChunks(chunks, () => encoded.release());
}

/**
 * Reads a range in slices, as far as the call's connection accepts its response. With `encoded`, for a range in key
 * order without filters, the key-values are encoded at the same time.
 * @returns false when the call was cancelled.
 */
export async function readInSlices(
  reader: RangeReader,
  slices: SliceScheduler,
  call: UnaryCall,
  encoded?: EncodedKeyValues,
): Promise<boolean> {
  encoded?.add(reader.drainKeyValues());
  while (!(await slices.run((slice) => metered(call, () => readSlice(reader, slice, encoded))))) {
    call.budget?.reserve(reader.bufferedBytes + (encoded?.bytes ?? 0));
    await waitForCapacity(call);
    if (call.cancelled) {
      reader.close();
      return false;
    }
  }
  return true;
}

/** Reads and encodes during one slice. @returns whether everything is read and encoded. */
function readSlice(reader: RangeReader, slice: Slice, encoded: EncodedKeyValues | undefined): boolean {
  for (;;) {
    if (encoded?.encode(slice) === false) return false;
    if (reader.isDone) return true;
    reader.step(keysPerStep);
    encoded?.add(reader.drainKeyValues());
    if (slice.isOver()) return reader.isDone && encoded === undefined;
  }
}

/** Resolves when the call's connection accepts more of its response, or when the call is cancelled. */
export function waitForCapacity(call: Call): Promise<void> {
  return new Promise((resolve) => whenAvailable(call.budget, resolve));
}

/** Reads the first keys at once. @returns whether the range is complete. */
export function readFirstSlice(reader: RangeReader): boolean {
  return reader.step(keysPerStep);
}
