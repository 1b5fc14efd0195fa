import type { Disk, DiskFile, OpenOptions } from '@quorate/base';

/**
 * Runs a check before each change that names a path. Once an operator has replaced the directory of a running member,
 * its paths name the files of another one, which a rename or a removal would damage.
 */
export class GuardedDisk implements Disk {
  readonly isWindows: boolean;
  /** It rejects if the paths may name other files. `DirectoryMonitor` sets it while the member runs. */
  guard: (() => Promise<void>) | undefined;
  private readonly disk: Disk;

  constructor(disk: Disk) {
    this.disk = disk;
    this.isWindows = disk.isWindows === true;
  }

  open(path: string, options?: OpenOptions): Promise<DiskFile> {
    return options?.write === true ? this.change(() => this.disk.open(path, options)) : this.disk.open(path, options);
  }

  readFile(path: string): Promise<Uint8Array> {
    return this.disk.readFile(path);
  }

  list(path: string): Promise<string[]> {
    return this.explained(this.disk.list(path));
  }

  exists(path: string): Promise<boolean> {
    return this.disk.exists(path);
  }

  makeDirectory(path: string, mode?: number): Promise<void> {
    return this.change(() => this.disk.makeDirectory(path, mode));
  }

  rename(from: string, to: string): Promise<void> {
    return this.change(() => this.disk.rename(from, to));
  }

  remove(path: string): Promise<void> {
    return this.change(() => this.disk.remove(path));
  }

  removeAll(path: string): Promise<void> {
    return this.change(() => this.disk.removeAll(path));
  }

  syncDirectory(path: string): Promise<void> {
    return this.explained(this.disk.syncDirectory(path));
  }

  private change<Result>(run: () => Promise<Result>): Promise<Result> {
    return this.guard === undefined ? run() : this.guard().then(() => this.explained(run()));
  }

  /** The directory may disappear after the check. The failure of the guard then names the cause. */
  private explained<Result>(operation: Promise<Result>): Promise<Result> {
    return operation.catch(async (error: unknown) => {
      await this.guard?.();
      throw error;
    });
  }
}
