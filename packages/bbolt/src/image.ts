import { allocateUnsafe, type DiskFile } from '@quorate/base';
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
  private isClosed = false;

  /** @param hasShrunk tells whether a later commit has lowered the high-water mark. */
  constructor(file: DiskFile, transaction: ReadTransaction, hasShrunk = () => false) {
    this.file = file;
    this.hasShrunk = hasShrunk;
    this.transaction = transaction;
    this.sizeBytes = transaction.meta.highWaterMark * transaction.meta.pageSize;
  }

  /**
   * Yields the image from its beginning. Each chunk is new and belongs to the receiver.
   * @throws CodedError bbolt/transaction-over
   */
  async *chunks(chunkBytes: number = chunkBytesDefault): AsyncGenerator<Uint8Array, void, undefined> {
    yield encodeMetaPages(this.transaction.meta);
    let position = 2 * this.transaction.meta.pageSize;
    while (position < this.sizeBytes) {
      if (this.isClosed) throw bboltError('bbolt/transaction-over', 'the image is closed');
      const chunk = allocateUnsafe(Math.min(chunkBytes, this.sizeBytes - position));
      let count = await this.file.read(chunk, position);
      if (count === 0) {
        if (!this.hasShrunk() || this.isClosed) throw bboltError('bbolt/corrupt', 'the file ends before its last page');
        // Shrinking cuts off only pages that no open transaction reaches.
        count = chunk.fill(0).length;
      }
      yield count === chunk.length ? chunk : chunk.subarray(0, count);
      position += count;
    }
  }

  /** Closes the image. A second call does nothing. */
  close(): void {
    this.isClosed = true;
    this.transaction.close();
  }
}
