import { allocateUnsafe, BufferPool, type DiskFile } from '@quorate/base';
import { encodeMetaPages } from './compact.ts';
import { bboltError } from './errors.ts';
import type { PageSet } from './page-set.ts';
import type { ReadTransaction } from './read-transaction.ts';

/** A busy member moves one chunk in a turn of its event loop, which takes some milliseconds. */
const chunkBytesDefault = 2 * 1024 * 1024;

export interface ImageSource {
  readonly file: DiskFile;
  /** Returns the slots that the commit uses. */
  usedSlots(): PageSet | Promise<PageSet>;
  /** Mends the used slots from `id` on, or throws. */
  verify(id: number, slots: Uint8Array, used: PageSet): Promise<void>;
  /** Tells whether a later commit has lowered the high-water mark. */
  hasShrunk(): boolean;
}

/**
 * A complete database file at the commit of a read transaction. The transaction stays open until the image is closed.
 * Until then, the pages that this commit uses do not change. All other pages are zeros in the image, because the file
 * has deleted values and later commits there.
 */
export class DatabaseImage {
  readonly sizeBytes: number;
  readonly transaction: ReadTransaction;
  private readonly source: ImageSource;
  private isClosed = false;

  constructor(source: ImageSource, transaction: ReadTransaction) {
    this.source = source;
    this.transaction = transaction;
    this.sizeBytes = transaction.meta.highWaterMark * transaction.meta.pageSize;
  }

  /**
   * Yields the image from its beginning. Each chunk is new and belongs to the receiver.
   * @throws CodedError bbolt/transaction-over, bbolt/corrupt
   */
  chunks(chunkBytes: number = chunkBytesDefault): AsyncGenerator<Uint8Array, void, undefined> {
    return this.read(chunkBytes, allocateUnsafe);
  }

  /**
   * Yields the same bytes as {@link chunks}, but each chunk is valid only until the next one is requested. With new
   * chunks, up to 64 MiB of them wait for V8's next collection.
   * @throws CodedError bbolt/transaction-over, bbolt/corrupt
   */
  borrowedChunks(): AsyncGenerator<Uint8Array, void, undefined> {
    const pool = new BufferPool(Number.POSITIVE_INFINITY);
    return this.read(chunkBytesDefault, (size) => pool.lend(size).subarray(0, size));
  }

  private async *read(
    chunkBytes: number,
    allocate: (size: number) => Uint8Array,
  ): AsyncGenerator<Uint8Array, void, undefined> {
    const { meta } = this.transaction;
    const { pageSize } = meta;
    yield encodeMetaPages(meta);
    const { source } = this;
    this.checkOpen();
    const used = await source.usedSlots();
    const readBytes = Math.ceil(chunkBytes / pageSize) * pageSize;
    for (let position = 2 * pageSize; position < this.sizeBytes; position += readBytes) {
      this.checkOpen();
      const slots = allocate(Math.min(readBytes, this.sizeBytes - position));
      const count = await source.file.read(slots, position);
      // The pages of a closed image may have changed.
      this.checkOpen();
      // Shrinking cuts off only pages that no open transaction reaches.
      slots.fill(0, count);
      const firstId = position / pageSize;
      await source.verify(firstId, slots, used);
      for (let at = 0; at < slots.length; at += pageSize)
        if (!used.has(firstId + at / pageSize)) slots.fill(0, at, at + pageSize);
      if (count < slots.length && !source.hasShrunk())
        throw bboltError('bbolt/corrupt', 'the file ends before its last page');
      for (let at = 0; at < slots.length; at += chunkBytes) yield slots.subarray(at, at + chunkBytes);
    }
  }

  private checkOpen(): void {
    if (this.isClosed) throw bboltError('bbolt/transaction-over', 'the image is closed');
  }

  /** Closes the image. A second call does nothing. */
  close(): void {
    this.isClosed = true;
    this.transaction.close();
  }
}
