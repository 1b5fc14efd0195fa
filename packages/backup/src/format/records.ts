/*
 * A block of a segment is a sequence of records. All numbers are varints.
 *
 *     1 | length | KeyValue            a put
 *     2 | length | KeyValue            a delete, with only the key and the revision
 *     3 | time                         the changes that follow had happened by this time
 *     4 | revision | by | until        a probe
 *     5 | id | TTL | revision          a lease that a put of this revision uses
 */
import { cursor, DecodeError, mvccpb, readInt64, readLength, readUint, writeVarint, writeVarint64 } from '@quorate/api';
import { allocateUnsafe, crc32c, emptyBytes } from '@quorate/base';

const Kind = { put: 1, delete: 2, time: 3, probe: 4, lease: 5 } as const;

/** Linearizable reads show that the cluster had reached the revision by `byMs`, and no later one at `untilMs`. */
export interface Probe {
  readonly revision: number;
  readonly byMs: number;
  readonly untilMs: number;
}

export interface LeaseRecord {
  readonly id: bigint;
  readonly ttlSeconds: number;
  readonly revision: number;
}

export interface RecordVisitor {
  change?(keyValue: Uint8Array, isDelete: boolean): void;
  time?(byMs: number): void;
  probe?(probe: Probe): void;
  lease?(lease: LeaseRecord): void;
}

const blockBytes = 256 * 1024;
/** The kind and three varints fit into this size. */
const headBytesMax = 32;

/** Adds the checksum of a change to a sum of such checksums. */
export const addChecksum = (sum: number, checksum: number): number => (sum + checksum) >>> 0;

/** Collects records, and compresses each block when it is full. */
export class RecordWriter {
  /** The size of the changes before the compression. */
  changeBytes = 0;
  private readonly compress: (block: Uint8Array) => Promise<Uint8Array>;
  private readonly blocks: Promise<Uint8Array>[] = [];
  private buffer = emptyBytes;
  private used = 0;

  constructor(compress: (block: Uint8Array) => Promise<Uint8Array>) {
    this.compress = compress;
  }

  /** @returns the checksum of the change */
  change(keyValue: mvccpb.KeyValue, isDelete: boolean): number {
    const length = mvccpb.KeyValue.byteLength(keyValue);
    this.begin(isDelete ? Kind.delete : Kind.put, length);
    const start = writeVarint(length, this.buffer, this.used);
    this.used = mvccpb.KeyValue.write(keyValue, this.buffer, start);
    this.changeBytes += length;
    return crc32c(0, this.buffer, start, this.used);
  }

  time(byMs: number): void {
    this.begin(Kind.time);
    this.numbers(byMs);
  }

  probe({ revision, byMs, untilMs }: Probe): void {
    this.begin(Kind.probe);
    this.numbers(revision, byMs, untilMs);
  }

  lease({ id, ttlSeconds, revision }: LeaseRecord): void {
    this.begin(Kind.lease);
    this.used = writeVarint64(id, this.buffer, this.used);
    this.numbers(ttlSeconds, revision);
  }

  /** Adds all records of another writer, which must not be used afterwards. */
  append(other: RecordWriter): void {
    this.seal();
    other.seal();
    for (const block of other.blocks) this.blocks.push(block);
    this.changeBytes += other.changeBytes;
  }

  /** Resolves when the last full block is compressed. A caller that waits for it holds few uncompressed blocks. */
  compressed(): Promise<unknown> | undefined {
    return this.blocks.at(-1);
  }

  finish(): Promise<Uint8Array[]> {
    this.seal();
    return Promise.all(this.blocks);
  }

  private begin(kind: number, contentBytes = 0): void {
    if (this.used + headBytesMax + contentBytes > this.buffer.length) {
      this.seal();
      this.buffer = allocateUnsafe(Math.max(blockBytes, headBytesMax + contentBytes));
    }
    this.buffer[this.used++] = kind;
  }

  private numbers(...values: number[]): void {
    for (const value of values) this.used = writeVarint(value, this.buffer, this.used);
  }

  private seal(): void {
    if (this.used > 0) this.blocks.push(this.compress(this.buffer.subarray(0, this.used)));
    this.buffer = emptyBytes;
    this.used = 0;
  }
}

/** Visits the records of an uncompressed block. Changes are views of it. @throws DecodeError */
export function readRecords(block: Uint8Array, visitor: RecordVisitor): void {
  let position = 0;
  const read = <Value>(reader: (bytes: Uint8Array, at: number, end: number) => Value): Value => {
    const value = reader(block, position, block.length);
    position = cursor.position;
    return value;
  };
  while (position < block.length) {
    const kind = block[position++];
    if (kind === Kind.put || kind === Kind.delete) {
      const length = read(readLength);
      position += length;
      visitor.change?.(block.subarray(position - length, position), kind === Kind.delete);
    } else if (kind === Kind.time) {
      const byMs = read(readUint);
      visitor.time?.(byMs);
    } else if (kind === Kind.probe) {
      const probe = { revision: read(readUint), byMs: read(readUint), untilMs: read(readUint) };
      visitor.probe?.(probe);
    } else if (kind === Kind.lease) {
      const lease = { id: read(readInt64), ttlSeconds: read(readUint), revision: read(readUint) };
      visitor.lease?.(lease);
    } else throw new DecodeError('invalid-tag', position);
  }
}
