import { type Clock, type Disk, type Logger, parentOf, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { DataDirectory, type DataDirectoryLayout, writeFileDurably } from '@quorate/storage';

/** The content of `member/quorate.repairs`, as JSON. */
export interface Repairs {
  /** The times of the last repairs, in ascending order. */
  readonly timesMs: readonly number[];
  /** The reason why the member must not run with its files. */
  readonly damage?: string;
  /** The last repair has not moved all files yet. */
  readonly isMoving?: boolean;
  /** The peer URLs that the member knew at its last damage. Its flags may name none. */
  readonly peerUrls: readonly string[];
}

export interface RepairJournalDeps {
  readonly clock: Clock;
  readonly disk: Disk;
  readonly logger: Logger;
}

const noRepairs: Repairs = { timesMs: [], peerUrls: [] };

/** A member that needs more repairs most likely has a failing disk. */
const limits = [
  { count: 2, withinMs: 600_000 },
  { count: 10, withinMs: 86_400_000 },
] as const;
const timesMax = Math.max(...limits.map(({ count }) => count));

/** Returns the time that must pass before the next repair. A time in the future comes from a wrong clock, and does not count. */
export function repairPauseMs(timesMs: readonly number[], nowMs: number): number {
  const past = timesMs.filter((timeMs) => timeMs <= nowMs);
  const endsMs = limits.map(({ count, withinMs }) => (past.at(-count) ?? Number.NEGATIVE_INFINITY) + withinMs);
  return Math.max(nowMs, ...endsMs) - nowMs;
}

/** Records the repairs of a data directory, and moves its files aside in steps that a crash may interrupt. */
export class RepairJournal {
  private readonly deps: RepairJournalDeps;
  private readonly layout: DataDirectoryLayout;
  readonly path: string;

  constructor(deps: RepairJournalDeps, layout: DataDirectoryLayout) {
    this.deps = deps;
    this.layout = layout;
    this.path = `${layout.member}/quorate.repairs`;
  }

  async load(): Promise<Repairs> {
    const { disk } = this.deps;
    if (!(await disk.exists(this.path))) return noRepairs;
    const text = utf8FromBytes(await disk.readFile(this.path));
    try {
      const { timesMs, damage, isMoving, peerUrls = [] } = JSON.parse(text);
      const known = {
        timesMs: timesMs.filter(Number.isSafeInteger),
        isMoving: isMoving === true,
        peerUrls: peerUrls.map(String),
      };
      return typeof damage === 'string' ? { ...known, damage } : known;
    } catch {
      // The checks of the files find the damage again.
      return noRepairs;
    }
  }

  /** Sets or clears the mark. The caller has the lock of the directory. */
  async markDamage(damage: string | undefined, peerUrls: readonly string[] = []): Promise<void> {
    const { timesMs } = await this.load();
    await this.save(damage === undefined ? { timesMs, peerUrls } : { timesMs, peerUrls, damage });
  }

  /** Runs a change of the directory while the member is closed. */
  async withLock<Result>(change: () => Promise<Result>): Promise<Result> {
    const wait = { clock: this.deps.clock, timeoutMs: Number.POSITIVE_INFINITY };
    const directory = await DataDirectory.open(this.deps, this.layout, { wait });
    try {
      return await change();
    } finally {
      await directory.close();
    }
  }

  /**
   * Renames the directories of the database and the log, or finishes that, and then deletes those of earlier repairs.
   * @returns the ending of the new names
   */
  async moveAside(): Promise<string> {
    const { disk, clock } = this.deps;
    const before = await this.load();
    const { peerUrls } = before;
    const nextMs = Math.max(Math.floor(clock.wallMs()), (before.timesMs.at(-1) ?? 0) + 1);
    const timesMs = before.isMoving === true ? before.timesMs : [...before.timesMs, nextMs].slice(-timesMax);
    await this.save({ timesMs, peerUrls, isMoving: true });
    const ending = `.aside-${timesMs.at(-1)}`;
    const directories = [this.layout.snap, this.layout.wal];
    for (const path of directories) {
      // After an interrupted move, the lock has created an empty directory under the old name.
      if (!(await disk.exists(path)) || (await disk.exists(path + ending))) continue;
      await disk.rename(path, path + ending);
      await disk.syncDirectory(parentOf(disk, path));
    }
    for (const path of directories) {
      // A copy goes only when a newer one has taken its place.
      if (!(await disk.exists(path + ending))) continue;
      for (const timeMs of before.timesMs)
        if (timeMs !== timesMs.at(-1)) await disk.removeAll(`${path}.aside-${timeMs}`);
      await disk.syncDirectory(parentOf(disk, path));
    }
    await this.save({ timesMs, peerUrls });
    return ending;
  }

  private save(repairs: Repairs): Promise<void> {
    return writeFileDurably(this.deps.disk, this.path, utf8ToBytes(`${JSON.stringify(repairs)}\n`));
  }
}
