import { allocateUnsafe, crc32c, type Disk, type DiskFile } from '@quorate/base';
import { decodeEntry } from './raft-codec.ts';
import type { Entry } from './types.ts';
import { walError } from './wal-error.ts';

/** Tells where a segment has the encoding of an entry. */
export interface EntryPlace {
  readonly term: number;
  readonly path: string;
  readonly position: number;
  readonly length: number;
  /** The running checksum of the log before and after the entry. */
  readonly previousCrc: number;
  readonly crc: number;
}

/** Reads single entries from segments. It has its own descriptors, so the log may release and purge the segments. */
export class EntryReader {
  private readonly files = new Map<string, DiskFile>();

  static async open(disk: Disk, places: readonly EntryPlace[]): Promise<EntryReader> {
    const reader = new EntryReader();
    try {
      for (const path of new Set(places.map((place) => place.path))) reader.files.set(path, await disk.open(path, {}));
      return reader;
    } catch (error) {
      await reader.close();
      throw error;
    }
  }

  /** @throws WalError if the segment has changed, or the error of the disk */
  read({ path, position, length, previousCrc, crc }: EntryPlace): Entry {
    const bytes = allocateUnsafe(length);
    if (this.files.get(path)?.readSync(bytes, position) !== length || crc32c(previousCrc, bytes) !== crc)
      throw walError('wal/crc-mismatch', `wal: crc mismatch: ${path} at position ${position}`);
    return decodeEntry(bytes, 0, length);
  }

  async close(): Promise<void> {
    const files = [...this.files.values()];
    this.files.clear();
    await Promise.all(files.map((file) => file.close()));
  }
}
