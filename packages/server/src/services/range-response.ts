import { varintLength, writeVarint } from '@quorate/api';
import { allocateUnsafe } from '@quorate/base';
import type { RangeResult } from '@quorate/state-machine';
import type { UnaryCall } from '@quorate/transport';
import { ChunkPool, chunkBytes } from './chunk-pool.ts';
import type { HeaderBytes } from './header-bytes.ts';
import { copiedBytesMax, replyBuffer, responseBuffer } from './responses.ts';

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

/** Responds with a range result if it is short. Returns false otherwise. */
export function replyShortRange(call: UnaryCall, header: HeaderBytes, result: RangeResult): boolean {
  const size = bodyLength(result);
  if (size > copiedBytesMax) return false;
  const target = responseBuffer(size);
  let position = header.writeField(result.revision, target, 0);
  position = writeKeyValues(result.kvs, 0, result.kvs.length, target, position);
  replyBuffer(call, target, writeTail(result, target, position));
  return true;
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

  /**
   * Encodes key-values. Long ones are not copied.
   * @param keepable returns the bytes of a long key-value that the response keeps
   */
  add(kvs: readonly Uint8Array[], keepable = (keyValue: Uint8Array) => keyValue): void {
    for (let next = 0; next < kvs.length; ) {
      const start = next;
      let size = 0;
      let shared: Uint8Array | undefined;
      while (next < kvs.length && shared === undefined) {
        const keyValue = kvs[next] as Uint8Array;
        const { length } = keyValue;
        const isShared = length >= sharedBytesMin;
        const nextSize = size + 1 + varintLength(length) + (isShared ? 0 : length);
        if (nextSize > chunkBytes) break;
        if (isShared) shared = keyValue;
        size = nextSize;
        next += 1;
      }
      const chunk = this.allocate(size);
      const end = shared === undefined ? next : next - 1;
      const position = writeKeyValues(kvs, start, end, chunk, 0);
      this.chunks.push(chunk);
      this.bytes += size;
      if (shared !== undefined) {
        writeKeyValueHead(shared.length, chunk, position);
        this.chunks.push(keepable(shared));
        this.bytes += shared.length;
      }
    }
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
