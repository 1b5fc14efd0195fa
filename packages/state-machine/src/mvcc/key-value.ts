import {
  cursor,
  readInt,
  readInt64,
  readLength,
  readTag,
  skipField,
  varintLength,
  varintLength64,
  writeVarint,
  writeVarint64,
} from '@quorate/api';
import { allocateUnsafe, SplitBytes } from '@quorate/base';

/**
 * Decodes the mvccpb.KeyValue that the store keeps and sends. The encoding is canonical, so that all members compute
 * the same hashes: fields ascend and zeros are omitted.
 *
 *     0a len key | 10 create_revision | 18 mod_revision | 20 version | 2a len value | 30 lease
 *
 * The record of a tombstone has only the key.
 */
export class KeyValueFields {
  keyStart = 0;
  keyEnd = 0;
  create = 0;
  mod = 0;
  version = 0;
  valueStart = 0;
  valueEnd = 0;
  lease = 0n;

  /**
   * Reads the record `bytes[start, end)`. The offsets are positions in `bytes`.
   * @throws DecodeError
   */
  read(bytes: Uint8Array, start = 0, end: number = bytes.length): this {
    this.keyStart = this.keyEnd = this.valueStart = this.valueEnd = start;
    this.create = this.mod = this.version = 0;
    this.lease = 0n;
    for (let position = start; position < end; position = cursor.position) {
      let tag = bytes[position] as number;
      let at = position + 1;
      if (tag >= 0x80) {
        tag = readTag(bytes, position, end);
        at = cursor.position;
      }
      switch (tag) {
        case 0x0a:
          this.keyEnd = readLength(bytes, at, end);
          this.keyStart = cursor.position;
          this.keyEnd += this.keyStart;
          cursor.position = this.keyEnd;
          break;
        case 0x10:
          this.create = readInt(bytes, at, end);
          break;
        case 0x18:
          this.mod = readInt(bytes, at, end);
          break;
        case 0x20:
          this.version = readInt(bytes, at, end);
          break;
        case 0x2a:
          this.valueEnd = readLength(bytes, at, end);
          this.valueStart = cursor.position;
          this.valueEnd += this.valueStart;
          cursor.position = this.valueEnd;
          break;
        case 0x30:
          this.lease = readInt64(bytes, at, end);
          break;
        default:
          cursor.position = skipField(bytes, at, end, tag);
      }
    }
    return this;
  }
}

/** A larger slab would be in use for so long that it reaches the old generation, which V8 seldom collects. */
const slabBytes = 64 * 1024;
/** Larger records have memory of their own, so that they do not waste the rest of a slab. */
const sharedBytesMax = 16 * 1024;
const sharedFillMin = 0.9;

/**
 * Encodes KeyValues into slabs of 64 KiB and returns views of them. A view keeps its slab in memory. The backend
 * copies the records into pages at the next commit, so a slab usually lives for a fraction of a second.
 */
export class KeyValueEncoder {
  private slab = allocateUnsafe(slabBytes);
  private used = 0;
  private target: Uint8Array = this.slab;
  private start = 0;

  /** Encodes a KeyValue whose key and value are ranges of other arrays. */
  put(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    create: number,
    mod: number,
    version: number,
    value: Uint8Array,
    valueStart: number,
    valueEnd: number,
    lease: bigint,
  ): Uint8Array {
    const valueLength = valueEnd - valueStart;
    this.reserve(recordLengthOf(keyEnd - keyStart, create, mod, version, valueLength, lease));
    const { target } = this;
    let at = writeRecordHead(key, keyStart, keyEnd, create, mod, version, target, this.start);
    if (valueLength > 0) at = writeBytes(0x2a, value, valueStart, valueEnd, target, at);
    if (lease !== 0n) {
      target[at++] = 0x30;
      at = writeVarint64(lease, target, at);
    }
    return this.finish(at);
  }

  /** Encodes a KeyValue without a lease, and does not copy its value. */
  putShared(key: Uint8Array, create: number, mod: number, version: number, value: Uint8Array): SplitBytes {
    this.reserve(recordLengthOf(key.length, create, mod, version, value.length, 0n) - value.length);
    const { target } = this;
    const at = writeRecordHead(key, 0, key.length, create, mod, version, target, this.start);
    target[at] = 0x2a;
    return new SplitBytes(this.finish(writeVarint(value.length, target, at + 1)), value);
  }

  /** Encodes the stored record of a tombstone, which has only the key. */
  tombstone(key: Uint8Array, keyStart: number, keyEnd: number): Uint8Array {
    this.reserve(1 + varintLength(keyEnd - keyStart) + keyEnd - keyStart);
    return this.finish(writeBytes(0x0a, key, keyStart, keyEnd, this.target, this.start));
  }

  /** Encodes a delete for watchers, with key and mod_revision. */
  deletion(key: Uint8Array, keyStart: number, keyEnd: number, mod: number): Uint8Array {
    this.reserve(2 + varintLength(keyEnd - keyStart) + keyEnd - keyStart + varintLength(mod));
    let at = writeBytes(0x0a, key, keyStart, keyEnd, this.target, this.start);
    this.target[at++] = 0x18;
    at = writeVarint(mod, this.target, at);
    return this.finish(at);
  }

  private reserve(size: number): void {
    if (size > sharedBytesMax) {
      this.target = allocateUnsafe(size);
      this.start = 0;
      return;
    }
    if (this.used + size > slabBytes) {
      this.slab = allocateUnsafe(slabBytes);
      this.used = 0;
    }
    this.target = this.slab;
    this.start = this.used;
  }

  private finish(end: number): Uint8Array {
    const { target, start } = this;
    if (target !== this.slab) {
      this.target = this.slab;
      return target;
    }
    this.used = end;
    // This is twice as fast as subarray.
    return new Uint8Array(target.buffer, start, end - start);
  }
}

/** Returns the length of the stored record of a put. */
export function recordLengthOf(
  keyLength: number,
  create: number,
  mod: number,
  version: number,
  valueLength: number,
  lease: bigint,
): number {
  let size = 4 + varintLength(keyLength) + keyLength + varintLength(create) + varintLength(mod) + varintLength(version);
  if (valueLength > 0) size += 1 + varintLength(valueLength) + valueLength;
  if (lease !== 0n) size += 1 + varintLength64(lease);
  return size;
}

/** A shared value keeps all memory of its source, so it must fill most of that memory. */
export function isWorthSharing(source: Uint8Array, valueLength: number): boolean {
  return valueLength > sharedBytesMax && valueLength > source.buffer.byteLength * sharedFillMin;
}

/** Writes the fields of a KeyValue that precede its value, and returns the position after them. */
export function writeRecordHead(
  key: Uint8Array,
  keyStart: number,
  keyEnd: number,
  create: number,
  mod: number,
  version: number,
  target: Uint8Array,
  position: number,
): number {
  let at = writeBytes(0x0a, key, keyStart, keyEnd, target, position);
  target[at] = 0x10;
  at = writeVarint(create, target, at + 1);
  target[at] = 0x18;
  at = writeVarint(mod, target, at + 1);
  target[at] = 0x20;
  return writeVarint(version, target, at + 1);
}

function writeBytes(
  tag: number,
  source: Uint8Array,
  start: number,
  end: number,
  target: Uint8Array,
  position: number,
): number {
  target[position] = tag;
  const length = end - start;
  const at = writeVarint(length, target, position + 1);
  // In measurements a loop was faster than a copy from a view up to this length.
  if (length <= 64) for (let i = 0; i < length; i++) target[at + i] = source[start + i] as number;
  else if (start === 0 && end === source.length) target.set(source, at);
  else target.set(source.subarray(start, end), at);
  return at + length;
}
