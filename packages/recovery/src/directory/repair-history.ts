import { type Damage, type Disk, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { type DataDirectoryLayout, writeFileDurably } from '@quorate/storage';
import { historyPath } from './file-names.ts';

/** The content of `member/quorate.repairs`, as JSON. There `damage` is only the text, and `damageKind` has the kind. */
export interface Repairs {
  /** The times of the last repairs, in their order. */
  readonly timesMs: readonly number[];
  readonly damage?: Damage | undefined;
  /** A released build has not moved all files of its last repair. Today the journal says that. */
  readonly isMoving?: boolean | undefined;
  /** The peer URLs of the cluster at the last damage or request. The flags may name none. */
  readonly peerUrls: readonly string[];
  /** The peer URLs that the member has asked the leader for. */
  readonly ownUrls?: readonly string[] | undefined;
  /** The files that the last finished repair has moved aside, if their instance is known. */
  readonly copy?: { readonly timeMs: number; readonly instanceId: string } | undefined;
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

/** Returns the times with that of a new repair. A repeated call changes nothing. */
export const withRepair = (timesMs: readonly number[], timeMs: number, startMs: number): readonly number[] =>
  timesMs.includes(timeMs) ? timesMs : [...pastTimes(timesMs, timeMs, startMs), timeMs].slice(-timesMax);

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

/** Stores what the autopilot remembers about the repairs of a data directory. */
export class RepairHistory {
  private readonly disk: Disk;
  readonly path: string;

  constructor({ disk }: { readonly disk: Disk }, layout: DataDirectoryLayout) {
    this.disk = disk;
    this.path = historyPath(layout);
  }

  async load(): Promise<Repairs> {
    const { disk, path } = this;
    return (await disk.exists(path)) ? parseRepairs(utf8FromBytes(await disk.readFile(path))) : noRepairs;
  }

  /** Changes some fields. The caller has the lock of the directory. */
  async update(change: Partial<Repairs>): Promise<void> {
    const { damage, ...rest } = { ...(await this.load()), ...change };
    const text = JSON.stringify({ ...rest, damage: damage?.text, damageKind: damage?.kind });
    await writeFileDurably(this.disk, this.path, utf8ToBytes(`${text}\n`));
  }
}
