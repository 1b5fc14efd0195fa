import { type Disk, type DiskFile, lacksSpace, type OpenOptions, type VolumeSpace } from '@quorate/base';
import { GuardedDisk } from '@quorate/replica/core';

/** Decides what becomes of an operation that has found no space. It may repeat the operation, or throw the error. */
export type OnNoSpace = <Result>(path: string, error: unknown, repeat: () => Promise<Result>) => Promise<Result>;

/**
 * Lets a change that finds no space be repeated, so that its caller only sees a slow disk. A sync is never repeated.
 * docs/decisions/0034 says why that is safe.
 */
export class WaitingDisk extends GuardedDisk {
  private readonly inner: Disk;
  private readonly onNoSpace: OnNoSpace;
  /** The current paths of the files that are open for writing. A copy becomes the database while it is open. */
  private readonly names = new Set<{ path: string }>();

  constructor(disk: Disk, onNoSpace: OnNoSpace) {
    super(disk);
    this.inner = disk;
    this.onNoSpace = onNoSpace;
  }

  async space(path: string): Promise<VolumeSpace | undefined> {
    return this.inner.space?.(path);
  }

  override async open(path: string, options?: OpenOptions): Promise<DiskFile> {
    if (options?.write !== true) return super.open(path, options);
    const name = { path };
    // Nothing is written to a lock file, and only a lock file needs `lockScope`.
    if (options.isLockFile === true) return this.run(name, () => super.open(path, options));
    const file = await this.run(name, () => super.open(path, { ...options, survivesNoSpace: true }));
    this.names.add(name);
    return {
      path: file.path,
      write: (chunks, position) => this.run(name, () => file.write(chunks, position)),
      writeAndDatasync: (chunks, position) => this.run(name, () => file.writeAndDatasync(chunks, position)),
      truncate: (size) => this.run(name, () => file.truncate(size)),
      close: () => {
        this.names.delete(name);
        return file.close();
      },
      size: file.size.bind(file),
      readSync: file.readSync.bind(file),
      read: file.read.bind(file),
      datasync: file.datasync.bind(file),
      sync: file.sync.bind(file),
      tryLock: file.tryLock.bind(file),
      isLockedElsewhere: file.isLockedElsewhere.bind(file),
      ...(file.readUncached && { readUncached: file.readUncached.bind(file) }),
      ...(file.isAt && { isAt: file.isAt.bind(file) }),
      ...(file.isUnlinked && { isUnlinked: file.isUnlinked.bind(file) }),
    };
  }

  override makeDirectory(path: string, mode?: number): Promise<void> {
    return this.run({ path }, () => super.makeDirectory(path, mode));
  }

  override async rename(from: string, to: string): Promise<void> {
    await this.run({ path: to }, () => super.rename(from, to));
    for (const name of this.names) if (name.path === from) name.path = to;
  }

  private run<Result>(name: { readonly path: string }, operation: () => Promise<Result>): Promise<Result> {
    return operation().catch((error: unknown) => {
      if (!lacksSpace(error)) throw error;
      return this.onNoSpace(name.path, error, operation);
    });
  }
}
