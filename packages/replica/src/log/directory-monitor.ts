import { type Clock, CodedError, PeriodicTask, throwUncaught } from '@quorate/base';
import type { DataDirectory, Wal } from '@quorate/storage';
import type { GuardedDisk } from './guarded-disk.ts';

export interface DirectoryMonitorDeps {
  readonly clock: Clock;
  readonly disk: GuardedDisk;
  readonly directory: DataDirectory;
  readonly wal: Wal;
  readonly isDatabaseLost?: () => Promise<boolean> | undefined;
  readonly onFatal: (error: unknown) => void;
}

const intervalMs = 1_000;
/** Without a write nothing is at risk, so an idle member checks only in one of this many intervals. */
const idleIntervals = 4;

/**
 * Stops the member when its open files lose their paths. Writes to such files succeed, but the next start does not find
 * them. It checks regularly, and before each change that names a path.
 */
export class DirectoryMonitor {
  private readonly deps: DirectoryMonitorDeps;
  private readonly task: PeriodicTask;
  private isStopped = false;
  private failure: unknown;
  private checkedIndex = -1;
  private skipped = 0;

  constructor(deps: DirectoryMonitorDeps) {
    this.deps = deps;
    this.task = new PeriodicTask(deps.clock, intervalMs, () => this.checkIfDue(), 'approximate');
  }

  start(): void {
    this.deps.disk.guard = () => this.check();
    this.task.start();
  }

  stop(): void {
    this.task.stop();
    this.isStopped = true;
    // The check needs the open files. A member that has lost them must not change the directory while it stops.
    if (this.failure === undefined) this.deps.disk.guard = undefined;
  }

  private checkIfDue(): Promise<void> | undefined {
    const { lastIndex } = this.deps.wal;
    if (lastIndex === this.checkedIndex && ++this.skipped < idleIntervals) return undefined;
    [this.checkedIndex, this.skipped] = [lastIndex, 0];
    // The check has reported its failure.
    return this.check().catch(() => this.task.stop());
  }

  private async check(): Promise<void> {
    if (this.failure !== undefined) throw this.failure;
    try {
      const path = await this.findLostFile();
      if (path === undefined) return;
      throw new CodedError(
        'member/directory-lost',
        `the data directory ${this.deps.directory.layout.root} or a part of it was deleted, replaced or unmounted: ${path} is no longer the file that this member has open`,
      );
    } catch (error) {
      // After the stop the files may be closed.
      if (this.isStopped && this.failure === undefined) return;
      if (this.failure === undefined) this.fail(error);
      throw this.failure;
    }
  }

  private fail(error: unknown): void {
    this.failure = error;
    try {
      this.deps.onFatal(error);
    } catch (thrown) {
      // The callers of the check would take this error for the failure that is already reported.
      throwUncaught(this.deps.clock, thrown);
    }
  }

  private async findLostFile(): Promise<string | undefined> {
    const { directory, wal, isDatabaseLost } = this.deps;
    // Checks that run together wake an idle member less often.
    const [lacksDatabase, lacksLock, segment] = await Promise.all([
      isDatabaseLost?.(),
      directory.isLockLost(),
      wal.findLostSegment(),
    ]);
    if (lacksDatabase) return directory.layout.database;
    return lacksLock ? directory.layout.lock : segment;
  }
}
