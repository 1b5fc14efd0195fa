import type { Logger } from '@quorate/base';

export interface StoredFile {
  /** The path below the target, with `/` between its parts. */
  readonly name: string;
  readonly bytes: number;
  /** The file is in an archive of S3, and cannot be read until someone restores it there. */
  readonly isArchived?: boolean;
}

/**
 * `backup/store` is any failure that may pass. `backup/target` means that the settings are wrong, such as a URL or the
 * credentials.
 */
export type StoreErrorCode = 'backup/not-found' | 'backup/store' | 'backup/target';

/**
 * The place of a backup: a directory, or a prefix in a bucket. Names consist of letters, digits and `.-/`. Every
 * failure is a `CodedError` with a {@link StoreErrorCode}, whose message names the file and the cause, and no secret.
 * No call waits forever for a silent server.
 */
export interface BackupStore {
  /** Describes the target for people. */
  readonly location: string;
  /**
   * Returns the complete files that lie directly in a folder, and the names of its folders, in any order. A missing
   * folder is empty.
   */
  list(folder: string): Promise<{ readonly files: StoredFile[]; readonly folders: string[] }>;
  /** Yields the content. Each chunk belongs to the caller. */
  read(name: string): AsyncIterable<Uint8Array>;
  /**
   * Writes a file, which appears whole and durable or not at all. If `content` throws, this throws the same error and
   * leaves nothing. A name is written again only with the same content.
   */
  write(name: string, content: Uint8Array | AsyncIterable<Uint8Array>): Promise<void>;
  /** Removes files, which may be missing, and the folders below the target that become empty. */
  remove(names: readonly string[]): Promise<void>;
  /**
   * Removes what killed programs have left of their writes to the names that `isOurs` accepts. It does not disturb a
   * running write.
   */
  removeUnfinished(isOurs: (name: string) => boolean): Promise<void>;
  /** Makes all running and later calls fail, and closes the connections. */
  close(): void;
}

export interface StoreSettings {
  /** The environment variables that configure S3. */
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly logger: Logger;
}
