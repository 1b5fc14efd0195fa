import { CodedError, type Disk } from '@quorate/base';
import {
  copyChanges,
  Database,
  type DatabaseDeps,
  type DatabaseOptions,
  type ReadTransaction,
  Slice,
} from '@quorate/bbolt';

const copyPathOf = (path: string): string => `${path}.tmp.defragment`;

/**
 * Removes the copy that an interrupted defragmentation has left. Only the holder of the database's lock may do that.
 */
export async function removeCompactCopy(disk: Disk, path: string): Promise<void> {
  if (await disk.exists(copyPathOf(path))) await disk.remove(copyPathOf(path));
}

/** A copy without free pages beside a database that continues to commit. */
export class CompactCopy {
  readonly database: Database;
  private readonly deps: DatabaseDeps;
  private readonly source: Database;
  private readonly sourcePath: string;
  /** The commit of the source whose content the copy has. */
  private copied: ReadTransaction;

  private constructor(deps: DatabaseDeps, source: Database, path: string, copy: Database, copied: ReadTransaction) {
    this.deps = deps;
    this.source = source;
    this.sourcePath = path;
    this.database = copy;
    this.copied = copied;
  }

  /**
   * Copies the last commit of the database at `path`, and locks and verifies the copy.
   * @throws CodedError backend/bad-copy, and errors of the database and the disk; the copy is removed then
   */
  static async create(
    deps: DatabaseDeps,
    source: Database,
    path: string,
    options: DatabaseOptions,
  ): Promise<CompactCopy> {
    const copyPath = copyPathOf(path);
    const copied = source.beginRead();
    let copy: Database | undefined;
    try {
      await source.compactTo(copyPath, copied);
      copy = await Database.open(deps, copyPath, { ...options, mustExist: true, lockTimeoutMs: 0 });
      const { txid, freePages } = copy.stats();
      // A page that the tree does not reach counts as free.
      if (txid !== copied.txid || freePages > 0) throw foreignCopy(copyPath);
      return new CompactCopy(deps, source, path, copy, copied);
    } catch (error) {
      copied.close();
      await copy?.close();
      await removeCompactCopy(deps.disk, path);
      throw error;
    }
  }

  /**
   * Copies what the source has committed since the last call, and makes it durable.
   * @returns an estimate of its bytes
   */
  async catchUp(): Promise<number> {
    const previous = this.copied;
    this.copied = this.source.beginRead();
    try {
      return await copyChanges(previous, this.copied, this.database, new Slice(this.deps.clock));
    } finally {
      previous.close();
    }
  }

  /** Checks that both files still have their names. @throws CodedError backend/bad-copy */
  async checkNames(): Promise<void> {
    if (!(await this.database.isAt(this.database.path))) throw foreignCopy(this.database.path);
    if (!(await this.source.isAt(this.sourcePath))) {
      throw new CodedError('backend/bad-copy', `${this.sourcePath} was deleted or replaced during the defragmentation`);
    }
  }

  /** Allows the source to reuse the pages of the copied commit. */
  releaseSource(): void {
    this.copied.close();
  }

  /** Closes the copy, and removes it unless it has been renamed. */
  async discard(): Promise<void> {
    await this.database.close();
    await removeCompactCopy(this.deps.disk, this.sourcePath);
  }
}

function foreignCopy(path: string): Error {
  return new CodedError('backend/bad-copy', `${path} is not the copy that the defragmentation has written`);
}
