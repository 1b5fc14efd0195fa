import type { Clock, Disk, Logger } from '@quorate/base';
import type { FileOptions } from './database-file.ts';

/** The dependencies of a `Database`. */
export interface DatabaseDeps {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger?: Logger;
}

/** The options for opening a `Database`. */
export interface DatabaseOptions extends FileOptions {
  /**
   * The page size of a new file. An existing file keeps its page size. The size must be a power of two from 1024 to
   * 65536. The default is 4096.
   */
  readonly pageSize?: number;
  /** Limits the page cache in bytes. The default is 128 MiB. */
  readonly cacheBytesMax?: number;
  /**
   * Writes the list of free pages with each commit, so that opening the file need not read every page. Off by default,
   * as in etcd.
   */
  readonly storeFreelist?: boolean;
  /**
   * Checks each page that is read, and stamps each commit with the checksum of its pages. Opening reads every page
   * unless the checksum file has the last commit. By default a database has checksums if its last commit has a stamp.
   */
  readonly checksums?: boolean;
  /**
   * With `false`, a page with one flipped bit counts as damaged, so that the caller can prefer a copy. Only a scrub
   * that asks for it then restores the bit.
   */
  readonly restoresBits?: boolean;
  /**
   * The checksums of an earlier release have no parities, so two other flipped bits can explain the same damage. The
   * database restores such a bit only with this callback, which gets the page.
   */
  readonly onAmbiguousBit?: ((pageId: number) => void) | undefined;
  /** The database calls it with the error for a damaged page, before it throws that error. */
  readonly onDamage?: (error: Error) => void;
  /** The database calls it after it has written a damaged page again with its right content. */
  readonly onMended?: (pageId: number) => void;
  /** While opening the file reads every page, this function receives the share that is done, from 0 to 1. */
  readonly onProgress?: (share: number) => void;
}

/** The statistics of an open `Database`. */
export interface DatabaseStats {
  readonly pageSize: number;
  /** Counts the pages of the database, used or free. This number is bbolt's high-water mark. */
  readonly pages: number;
  readonly freePages: number;
  /** Counts the pages that are no longer used but may still be visible to an open read transaction. */
  readonly pendingPages: number;
  /** Counts the pages that only kept commits use. They count as free for `inUseBytes`. */
  readonly heldPages: number;
  readonly sizeBytes: number;
  readonly inUseBytes: number;
  readonly cacheBytes: number;
  readonly cacheMisses: number;
  readonly openReads: number;
  readonly txid: number;
}

/** The duration of each phase of a commit. */
export interface CommitTimes {
  /** The time for merging pages that have become small. */
  readonly rebalanceMs: number;
  /** The time for encoding changed nodes as new pages. */
  readonly spillMs: number;
  /** The time that the disk has taken to write the pages and to sync the file. */
  readonly writeMs: number;
}
