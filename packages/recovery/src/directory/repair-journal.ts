import { type Clock, type Damage, type Disk, type Logger, parentOf, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import {
  DataDirectory,
  type DataDirectoryLayout,
  isInnerCopy,
  readInstanceId,
  writeFileDurably,
} from '@quorate/storage';
import { endingOf, unusedTime } from './set-aside.ts';

/** The content of `member/quorate.repairs`, as JSON. There `damage` is only the text, and `damageKind` has the kind. */
export interface Repairs {
  /** The times of the last repairs, in their order. The last one is in the names of the files that were moved aside. */
  readonly timesMs: readonly number[];
  readonly damage?: Damage | undefined;
  /** The last repair has not moved all files yet. */
  readonly isMoving?: boolean | undefined;
  /** The peer URLs of the cluster at the last damage or request. The flags may name none. */
  readonly peerUrls: readonly string[];
  /** The peer URLs that the member has asked the leader for. */
  readonly ownUrls?: readonly string[] | undefined;
  /** The files that the last finished repair has moved aside, if their instance is known. */
  readonly copy?: { readonly timeMs: number; readonly instanceId: string } | undefined;
}

export interface RepairJournalDeps {
  readonly clock: Clock;
  readonly disk: Disk;
  readonly logger: Logger;
}

const noRepairs: Repairs = { timesMs: [], peerUrls: [] };
/** A file that cannot be read may have had recent repairs. Times in the future count as such. */
const unknownRepairs: Repairs = { timesMs: [Number.MAX_SAFE_INTEGER, Number.MAX_SAFE_INTEGER], peerUrls: [] };

/** A member that needs more repairs most likely has a failing disk. */
const limits = [
  { count: 2, withinMs: 600_000 },
  { count: 10, withinMs: 86_400_000 },
] as const;
const timesMax = Math.max(...limits.map(({ count }) => count));

/** A time in the future comes from a wrong clock. All that is known of its repair is that it was before this start. */
const pastTimes = (timesMs: readonly number[], nowMs: number, startMs: number): number[] =>
  timesMs.map((timeMs) => (timeMs > nowMs ? Math.floor(startMs) : timeMs)).sort((a, b) => a - b);

/** Returns the time that must pass before the next repair. */
export function repairPauseMs(timesMs: readonly number[], nowMs: number, startMs: number): number {
  const past = pastTimes(timesMs, nowMs, startMs);
  const endsMs = limits.map(({ count, withinMs }) => (past.at(-count) ?? Number.NEGATIVE_INFINITY) + withinMs);
  return Math.max(nowMs, ...endsMs) - nowMs;
}

function parseRepairs(text: string): Repairs {
  try {
    const { timesMs, damage, damageKind, isMoving, peerUrls = [], ownUrls, copy } = JSON.parse(text);
    if (!timesMs.every(Number.isSafeInteger)) return unknownRepairs;
    const isCopy = Number.isSafeInteger(copy?.timeMs) && typeof copy.instanceId === 'string';
    return {
      timesMs,
      isMoving: isMoving === true,
      peerUrls: peerUrls.map(String),
      ownUrls: ownUrls?.map(String),
      damage:
        typeof damage === 'string'
          ? { text: damage, kind: damageKind === 'unusable' || damageKind === 'ahead' ? damageKind : 'different' }
          : undefined,
      copy: isCopy ? copy : undefined,
    };
  } catch {
    // The checks of the files find a damage again.
    return unknownRepairs;
  }
}

/** Records the repairs of a data directory, and moves its files aside in steps that a crash may interrupt. */
export class RepairJournal {
  private readonly deps: RepairJournalDeps;
  private readonly layout: DataDirectoryLayout;
  private readonly createdMs: number;
  readonly path: string;

  constructor(deps: RepairJournalDeps, layout: DataDirectoryLayout) {
    this.deps = deps;
    this.layout = layout;
    this.createdMs = deps.clock.nowMs();
    this.path = `${layout.member}/quorate.repairs`;
  }

  /** The start of the member, by the wall clock as it is set now. */
  private get startMs(): number {
    const { clock } = this.deps;
    return clock.wallMs() - (clock.nowMs() - this.createdMs);
  }

  async load(): Promise<Repairs> {
    const { disk } = this.deps;
    return (await disk.exists(this.path)) ? parseRepairs(utf8FromBytes(await disk.readFile(this.path))) : noRepairs;
  }

  pauseMs({ timesMs }: Repairs): number {
    return repairPauseMs(timesMs, this.deps.clock.wallMs(), this.startMs);
  }

  /** Changes some fields. The caller has the lock of the directory. */
  async update(change: Partial<Pick<Repairs, 'damage' | 'isMoving' | 'peerUrls' | 'ownUrls'>>): Promise<void> {
    await this.save({ ...(await this.load()), ...change });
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
   * Renames the directories of the database and the log, or finishes that. Then it deletes those of the repair before,
   * if they are of the same instance.
   * @returns the ending of the new names
   */
  async moveAside(): Promise<string> {
    const { disk } = this.deps;
    const before = { ...(await this.load()), damage: undefined };
    const timesMs = before.isMoving === true ? before.timesMs : await this.addTime(before.timesMs);
    await this.save({ ...before, timesMs, isMoving: true });
    const timeMs = timesMs.at(-1) as number;
    const ending = endingOf(timeMs);
    for (const path of this.directories) {
      // After an interrupted move, the lock has created an empty directory under the old name.
      if (!(await disk.exists(path)) || (await disk.exists(path + ending))) continue;
      await disk.rename(path, path + ending);
      await disk.syncDirectory(parentOf(disk, path));
    }
    const instanceId = await readInstanceId(disk, this.layout);
    const older = before.copy?.instanceId === instanceId ? before.copy : undefined;
    for (const path of this.directories) {
      // A copy goes only when a newer one has taken its place.
      if (older === undefined || older.timeMs === timeMs || !(await disk.exists(path + ending))) continue;
      const olderPath = path + endingOf(older.timeMs);
      // An operator's recovery may have set files aside within it.
      if (!(await disk.exists(olderPath)) || (await disk.list(olderPath)).some(isInnerCopy)) continue;
      await disk.removeAll(olderPath);
      await disk.syncDirectory(parentOf(disk, path));
    }
    const copy = instanceId === undefined ? undefined : { timeMs, instanceId };
    await this.save({ ...before, timesMs, isMoving: undefined, copy });
    return ending;
  }

  private get directories(): string[] {
    return [this.layout.snap, this.layout.wal];
  }

  /** Appends the present time, or the next one that no copy has in its name. */
  private async addTime(timesMs: readonly number[]): Promise<number[]> {
    const { disk, clock } = this.deps;
    const nowMs = Math.floor(clock.wallMs());
    return [...pastTimes(timesMs, nowMs, this.startMs), await unusedTime(disk, this.layout, nowMs)].slice(-timesMax);
  }

  private save({ damage, ...rest }: Repairs): Promise<void> {
    const text = JSON.stringify({ ...rest, damage: damage?.text, damageKind: damage?.kind });
    return writeFileDurably(this.deps.disk, this.path, utf8ToBytes(`${text}\n`));
  }
}
