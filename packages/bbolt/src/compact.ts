import { allocateUnsafe, copyBytes, crc32c, type DiskFile, emptyBytes, SequentialWriter } from '@quorate/base';
import type { Bucket } from './bucket.ts';
import { bucketHeaderBytes, inlinePageDivisor, writeBucketHeader } from './bucket-header.ts';
import { bboltError } from './errors.ts';
import { encodeMeta, type Meta } from './meta.ts';
import { leafAccepts, Node, pairedSlotsMax } from './node.ts';
import { bucketElementFlag, elementBytes, type Page, pageHeaderBytes } from './page.ts';
import { appendJoined, PageBuffers } from './page-buffers.ts';
import { PageChecksums } from './page-checksums.ts';
import type { ReadTransaction } from './read-transaction.ts';
import type { Slice } from './slice.ts';

/** Pages are filled up to this part, except for the last one of a level. */
export const compactFillPercent = 0.9;
const writeBytesMax = 1024 * 1024;

/** Receives the finished bytes of the file from front to back. It has copied them when it resolves. */
type CompactSink = (bytes: Uint8Array) => Promise<void>;

/**
 * Writes a database without free pages in one pass, bucket by bucket in key order. The caller writes the two meta pages
 * last.
 */
class CompactWriter {
  private readonly sink: CompactSink;
  private readonly source: ReadTransaction;
  private readonly pageSize: number;
  private readonly slice: Slice;
  private nextId = 2;
  private pending: Uint8Array[] = [];
  private pendingBytes = 0;
  private readonly buffers = new PageBuffers();

  constructor(sink: CompactSink, source: ReadTransaction, slice: Slice) {
    this.sink = sink;
    this.source = source;
    this.pageSize = source.pageSize;
    this.slice = slice;
  }

  /** Writes everything from page 2 on. @returns the content of the meta pages. */
  async copy(): Promise<Meta> {
    const { pageSize, txid } = this.source;
    const root = this.source.root();
    const rootId = await this.copyTree(root);
    await this.flush();
    return { pageSize, rootId, rootSequence: root.sequence, freelistId: undefined, highWaterMark: this.nextId, txid };
  }

  /** Writes the bucket. @returns the value of its element in the parent. */
  private async copyBucket(bucket: Bucket): Promise<Uint8Array> {
    const root = bucket.root() as Page;
    const inlineRoot = root.isLeaf ? Node.fromPage(root) : undefined;
    if (
      inlineRoot !== undefined &&
      inlineRoot.bytes * inlinePageDivisor <= this.pageSize &&
      !inlineRoot.flags.includes(bucketElementFlag)
    ) {
      const value = new Uint8Array(bucketHeaderBytes + inlineRoot.bytes);
      writeBucketHeader({ rootId: 0, sequence: bucket.sequence }, value);
      inlineRoot.encode(0, inlineRoot.count, 0, 0, value, bucketHeaderBytes, value.length);
      return value;
    }
    const value = new Uint8Array(bucketHeaderBytes);
    writeBucketHeader({ rootId: await this.copyTree(bucket), sequence: bucket.sequence }, value);
    return value;
  }

  /** @returns the page id of the root. */
  private async copyTree(bucket: Bucket): Promise<number> {
    const levels: Level[] = [];
    const fill = { pageSize: this.pageSize, fillPercent: compactFillPercent };
    let leaf = new Node(true);
    const finishLeaf = () => {
      this.writePage(leaf, leaf.count, levels, 0);
      leaf = new Node(true);
    };
    // A scan overwrites its element with the next leaf, so the elements of an unfinished page are copied here.
    const held = allocateUnsafe(pairedSlotsMax * this.pageSize);
    const cursor = this.source.scanOf(bucket).cursor();
    for (let found = cursor.first(); found; found = cursor.next()) {
      const { key, isBucket } = cursor;
      const inner = isBucket ? bucket.bucket(key) : undefined;
      const value = inner === undefined ? (cursor.value ?? emptyBytes) : await this.copyBucket(inner);
      const flags = isBucket ? bucketElementFlag : 0;
      const bytes = elementBytes + key.length + value.length;
      if (!leafAccepts(leaf.bytes, leaf.count, bytes, fill)) finishLeaf();
      if (leaf.bytes + bytes > held.length) {
        leaf.pushLeaf(key, 0, key.length, value, 0, value.length, flags);
        finishLeaf();
      } else {
        const at = leaf.bytes;
        held.set(key, at);
        held.set(value, at + key.length);
        leaf.pushLeaf(held, at, key.length, held, at + key.length, value.length, flags);
      }
      if (this.pendingBytes >= writeBytesMax) await this.flush();
      if (this.slice.spent()) await this.slice.rest();
    }
    if (leaf.count > 0 || levels.length === 0) finishLeaf();
    return this.finish(levels);
  }

  /** Writes the elements [0, end) of a node as a page of height `height`, and adds the page to the level above. */
  private writePage(node: Node, end: number, levels: Level[], height: number): void {
    const { pageSize } = this;
    const slots = Math.max(1, Math.ceil((node.count === 0 ? pageHeaderBytes : node.sizeOf(0, end)) / pageSize));
    const id = this.nextId;
    const bytes = this.buffers.take(slots * pageSize);
    node.encode(0, end, id, slots - 1, bytes, 0, bytes.length);
    this.nextId += slots;
    appendJoined(this.pending, bytes);
    this.pendingBytes += bytes.length;
    levels[height] ??= { node: new Node(false), lastId: 0, pageCount: 0 };
    const level = levels[height] as Level;
    const key =
      node.count === 0
        ? emptyBytes
        : copyBytes(node.keySource(0), node.keyStart(0), node.keyStart(0) + node.keyLength(0));
    level.node.pushBranch(key, 0, key.length, id, undefined);
    level.lastId = id;
    level.pageCount += 1;
    this.splitLevel(levels, height);
  }

  /**
   * Writes a full branch page but keeps its last two children for the next one: the last branch of a level must not
   * have only one child.
   */
  private splitLevel(levels: Level[], height: number): void {
    const level = levels[height] as Level;
    const { node } = level;
    if (node.bytes <= this.pageSize * compactFillPercent || node.count < 4) return;
    const remaining = new Node(false);
    for (let i = node.count - 2; i < node.count; i++) remaining.pushFrom(node, i);
    level.node = remaining;
    this.writePage(node, node.count - 2, levels, height + 1);
  }

  private finish(levels: Level[]): number {
    for (let height = 0; ; height++) {
      const level = levels[height] as Level;
      if (level.pageCount === 1) return level.lastId;
      this.writePage(level.node, level.node.count, levels, height + 1);
    }
  }

  private async flush(): Promise<void> {
    for (const bytes of this.pending) await this.sink(bytes);
    this.pending = [];
    this.pendingBytes = 0;
    this.buffers.release();
  }
}

/** The branch that is being filled with the pages of one height, each with its first key. */
interface Level {
  node: Node;
  lastId: number;
  /** Counts all pages of that height. */
  pageCount: number;
}

/**
 * Writes a compact copy into an empty file, makes it durable and reads it back. The copy of a stamped commit gets a
 * stamp too, so that later damage does not get new checksums.
 * @throws CodedError bbolt/corrupt
 */
export async function compactInto(file: DiskFile, source: ReadTransaction, slice: Slice): Promise<void> {
  const { pageSize, stamp } = source.meta;
  const pages = stamp && new PageChecksums(pageSize, 0);
  let position = 2 * pageSize;
  let checksum = 0;
  const meta = await SequentialWriter.run(file, position, (writer) => {
    const sink: CompactSink = (bytes) => {
      pages?.add(position / pageSize, bytes);
      position += bytes.length;
      checksum = crc32c(checksum, bytes);
      return writer.append(bytes);
    };
    return new CompactWriter(sink, source, slice).copy();
  });
  await file.datasync();
  const metaPages = encodeMetaPages({ ...meta, stamp: pages && { digest: pages.digest, mark: stamp.mark } });
  await file.write([metaPages], 0);
  await file.sync();
  await verifyRange(file, 0, metaPages.length, crc32c(0, metaPages));
  await verifyRange(file, metaPages.length, position, checksum);
}

async function verifyRange(file: DiskFile, start: number, end: number, expected: number): Promise<void> {
  const buffer = allocateUnsafe(Math.min(writeBytesMax, end - start));
  let checksum = 0;
  for (let position = start; position < end; position += buffer.length) {
    const count = await file.read(buffer.subarray(0, Math.min(buffer.length, end - position)), position);
    checksum = crc32c(checksum, buffer.subarray(0, count));
  }
  if (checksum !== expected) throw bboltError('bbolt/corrupt', `${file.path} does not contain what was written to it`);
}

/** Encodes pages 0 and 1: the meta, and the same meta with the previous txid. */
export function encodeMetaPages(meta: Meta): Uint8Array {
  const pages = allocateUnsafe(2 * meta.pageSize);
  encodeMeta(meta, 0, pages, 0);
  encodeMeta({ ...meta, txid: Math.max(0, meta.txid - 1) }, 1, pages, meta.pageSize);
  return pages;
}
