import type { Slice } from '@quorate/base';
import type { Urgency } from './pins.ts';
import type { StoreState } from './store-state.ts';

/** Describes the room that the member has for history that is compacted, but not deleted yet. */
export interface Room {
  /** Returns the size by which the data can grow before it reaches the quota. */
  freeBytes(): number;
  /** Tells whether writes fail or wait for lack of room, whatever {@link freeBytes} says. */
  isLacking(): boolean;
}

export const unlimitedRoom: Room = { freeBytes: () => Number.POSITIVE_INFINITY, isLacking: () => false };

/** When the writes have used these shares of the room, slow readers fail, and further writes wait. */
const usedShareMax = { readers: 1 / 2, writes: 3 / 4 };
/** A compaction pauses for writes only below this backlog and this age. */
const early = { backlog: 1 / 4, ms: 2500 };
/** A compaction pauses only within this time after it has seen a write. */
const writingMs = 100;

/** Decides how much one compaction yields to writes and readers, by what the writes have added since its start. */
export class CompactionPace {
  /** A caller waits for the compaction. */
  isHurried = false;
  private readonly store: StoreState;
  private readonly room: Room;
  private readonly deletedBytes: number;
  private readonly start: { readonly ms: number; readonly freeBytes: number; readonly supersededBytes: number };
  private revision: number;
  private writtenMs = Number.NEGATIVE_INFINITY;

  /** @param deletedBytes the size of the records that the compaction deletes */
  constructor(store: StoreState, room: Room, deletedBytes: number) {
    this.store = store;
    this.room = room;
    this.deletedBytes = deletedBytes;
    this.start = { ms: store.clock.nowMs(), freeBytes: room.freeBytes(), supersededBytes: store.superseded.totalBytes };
    this.revision = store.currentRevision;
  }

  /** The share of the free quota that the writes have used since the start. */
  private get usedShare(): number {
    const { freeBytes } = this.start;
    if (!Number.isFinite(freeBytes)) return 0;
    return freeBytes > 0 ? 1 - this.room.freeBytes() / freeBytes : 1;
  }

  get urgency(): Urgency {
    if (this.room.isLacking() || this.usedShare >= usedShareMax.readers) return 'room';
    return this.isHurried ? 'caller' : 'none';
  }

  get delaysWrites(): boolean {
    return this.usedShare >= usedShareMax.writes;
  }

  /** It reaches 1 when the writes have added as much history as the compaction deletes. */
  get backlog(): number {
    if (this.urgency !== 'none') return 1;
    const grownBytes = this.store.superseded.totalBytes - this.start.supersededBytes;
    return Math.min(Math.max(grownBytes / Math.max(this.deletedBytes, 1), this.usedShare / usedShareMax.readers), 1);
  }

  /** Tells whether clients write, and the compaction may pause for them. */
  yieldsToWrites(): boolean {
    const { clock, currentRevision } = this.store;
    const nowMs = clock.nowMs();
    if (this.revision !== currentRevision) this.writtenMs = nowMs;
    this.revision = currentRevision;
    return nowMs - this.writtenMs < writingMs && nowMs - this.start.ms < early.ms && this.backlog < early.backlog;
  }

  /** Calls `work` once, in a later turn. */
  run<Result>(work: (slice: Slice) => Result): Promise<Result> {
    const { slices } = this.store;
    if (this.yieldsToWrites()) return slices.run(work, 'earlyCompaction');
    return slices.run(work, 'compaction', { backlog: this.backlog });
  }
}
