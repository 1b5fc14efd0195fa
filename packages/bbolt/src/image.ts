import { allocateUnsafe, BufferPool, type DiskFile } from '@quorate/base';
import { encodeMetaPages } from './compact.ts';
import { bboltError } from './errors.ts';
import type { ReadTransaction } from './read-transaction.ts';

/** A busy member moves one chunk in a turn of its event loop, which takes some milliseconds. */
const chunkBytesDefault = 2 * 1024 * 1024;

/**
 * A complete database file at the commit of a read transaction. The transaction stays open until the image is closed.
 * Until then, the pages that this commit uses do not change. Other pages may change while they are read. That is
 * harmless, because they are free pages in the image.
 */
export class DatabaseImage {
  readonly sizeBytes: number;
  readonly transaction: ReadTransaction;
  private readonly file: DiskFile;
  private readonly hasShrunk: () => boolean;
  private readonly verify: ((id: number, slots: Uint8Array) => Promise<void>) | undefined;
  private isClosed = false;

  /**
   * @param hasShrunk tells whether a later commit has lowered the high-water mark.
   * @param verify mends the slots from `id` on that are in use, or throws
   */
  constructor(
    file: DiskFile,
    transaction: ReadTransaction,
    hasShrunk = () => false,
    verify?: (id: number, slots: Uint8Array) => Promise<void>,
  ) {
    this.verify = verify;
    this.file = file;
    this.hasShrunk = hasShrunk;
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
    const readBytes = Math.ceil(chunkBytes / pageSize) * pageSize;
    for (let position = 2 * pageSize; position < this.sizeBytes; position += readBytes) {
      this.checkOpen();
      const slots = allocate(Math.min(readBytes, this.sizeBytes - position));
      const count = await this.file.read(slots, position);
      // The pages of a closed image may have changed.
      this.checkOpen();
      // Shrinking cuts off only pages that no open transaction reaches.
      slots.fill(0, count);
      await this.verify?.(position / pageSize, slots);
      if (count < slots.length && !this.hasShrunk())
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
