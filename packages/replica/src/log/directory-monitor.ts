import { type Clock, CodedError, type Timer } from '@quorate/base';
import type { DataDirectory, Wal } from '@quorate/storage';

export interface DirectoryMonitorDeps {
  readonly clock: Clock;
  readonly directory: DataDirectory;
  readonly wal: Wal;
  readonly isDatabaseLost?: () => Promise<boolean> | undefined;
  readonly onFatal: (error: unknown) => void;
}

const intervalMs = 1_000;

/** Stops the member when its open files lose their paths. Writes to such files succeed, but the next start does not find them. */
export class DirectoryMonitor {
  private readonly deps: DirectoryMonitorDeps;
  /** It is undefined after the stop. */
  private timer: Timer | undefined;

  constructor(deps: DirectoryMonitorDeps) {
    this.deps = deps;
  }

  start(): void {
    this.timer = this.deps.clock.setTimer(intervalMs, () => {
      this.check().then(
        () => {
          if (this.timer !== undefined) this.start();
        },
        (error: unknown) => {
          if (this.timer !== undefined) this.deps.onFatal(error);
        },
      );
    });
  }

  stop(): void {
    this.timer?.cancel();
    this.timer = undefined;
  }

  private async check(): Promise<void> {
    const path = await this.findLostFile();
    if (path === undefined) return;
    throw new CodedError(
      'member/directory-lost',
      `the data directory ${this.deps.directory.layout.root} or a part of it was deleted, replaced or unmounted: ${path} is no longer the file that this member has open`,
    );
  }

  private async findLostFile(): Promise<string | undefined> {
    const { directory, wal, isDatabaseLost } = this.deps;
    if (await isDatabaseLost?.()) return directory.layout.database;
    if (await directory.isLockLost()) return directory.layout.lock;
    return wal.findLostSegment();
  }
}
