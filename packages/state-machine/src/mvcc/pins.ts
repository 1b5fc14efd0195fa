import { type Clock, CodedError, delay } from '@quorate/base';

/** Protects the history at and above a revision while a reader needs it. */
export interface Pin {
  revision: number;
  /** It is true when a compaction no longer waits for the reader. The reader must then fail. */
  isBroken: boolean;
  /** The reader sets it whenever it makes progress. */
  isUsed: boolean;
  /** It is called again and again while the reader makes a compaction wait. */
  onInWay?: () => void;
}

/** A wait checks this often whether the readers have finished, and less often when that takes long. */
const pollMs = { first: 5, max: 100 };
/** A fast reader finishes within this time. */
const inWayMs = 500;
/** A reader always has this time to finish or to move its rest into memory. */
const waitMsMin = 2 * inWayMs;

export const brokenPinCode = 'mvcc/broken-pin';

/**
 * Records the progress of a reader.
 * @throws CodedError mvcc/broken-pin
 */
export function usePin(pin: Pin): void {
  if (pin.isBroken) throw new CodedError(brokenPinCode, 'the revision of the response is no longer available');
  pin.isUsed = true;
}

/** Holds the revisions that running readers need. */
export class Pins {
  /** Tells whether the member lacks the room for the history that slow readers keep. */
  isRoomNeeded: () => boolean = () => false;
  /** Returns the free part of the quota. */
  roomBytes: () => number = () => Number.POSITIVE_INFINITY;
  private readonly pins = new Set<Pin>();

  add(revision: number): Pin {
    const pin: Pin = { revision, isBroken: false, isUsed: false };
    this.pins.add(pin);
    return pin;
  }

  release(pin: Pin): void {
    this.pins.delete(pin);
  }

  /**
   * Waits until no reader needs a revision below `revision`. It breaks the pin of a reader that makes no progress for
   * `idleMsMax`. While the member needs room, progress does not count. The wait may use half of the free quota, and the
   * other half is for the writes during the deletion.
   * @returns the number of broken pins
   */
  async waitBelow(clock: Clock, revision: number, idleMsMax: number, isStopped: () => boolean): Promise<number> {
    const startMs = clock.nowMs();
    const usedMs = new Map<Pin, number>();
    let roomBytesMin: number | undefined;
    let broken = 0;
    while (!isStopped()) {
      const nowMs = clock.nowMs();
      const below = [...this.pins].filter((pin) => pin.revision < revision);
      if (below.length === 0) break;
      const isRoomNeeded = this.isRoomNeeded();
      roomBytesMin ??= this.roomBytes() / 2;
      const isOverdue = nowMs - startMs >= waitMsMin && roomBytesMin > 0 && this.roomBytes() < roomBytesMin;
      for (const pin of below) {
        if (nowMs - startMs >= inWayMs) pin.onInWay?.();
        if (pin.isUsed) usedMs.set(pin, nowMs);
        pin.isUsed = false;
        if (!isOverdue && nowMs - (isRoomNeeded ? startMs : (usedMs.get(pin) ?? startMs)) < idleMsMax) continue;
        this.break(pin);
        broken++;
      }
      await delay(clock, Math.min(pollMs.first + (nowMs - startMs) / 10, pollMs.max));
    }
    return broken;
  }

  breakAll(): void {
    for (const pin of this.pins) this.break(pin);
  }

  private break(pin: Pin): void {
    pin.isBroken = true;
    this.pins.delete(pin);
  }
}

/** TCP's buffers can hide the progress of a slow client for many seconds. */
export const readerIdleMsMax = 20_000;
