import { type Clock, CodedError, delay } from '@quorate/base';

/** Says what waits for a compaction: nothing, a caller, or the writes, because the member lacks room. */
export type Urgency = 'none' | 'caller' | 'room';

/** The reader that holds a pin. */
export interface PinOwner {
  /** The client sets the pace of the reader, and not the member. */
  readonly followsClient?: boolean;
  /** It is called again and again while the reader makes a compaction wait. */
  readonly onInWay?: ((urgency: Urgency) => void) | undefined;
  /** It is called before the compaction deletes what the reader needs. */
  readonly onBroken?: (() => void) | undefined;
}

/** Protects the history at and above a revision while a reader needs it. */
export interface Pin {
  revision: number;
  /** It is true when a compaction no longer waits for the reader. The reader must then fail. */
  isBroken: boolean;
  /** The reader sets it whenever it makes progress. */
  isUsed: boolean;
  readonly owner: PinOwner | undefined;
}

export interface PinWait {
  readonly clock: Clock;
  /** A reader may make no progress for this time. */
  readonly idleMsMax: number;
  urgency(): Urgency;
  isStopped(): boolean;
}

/** TCP's buffers can hide the progress of a slow client for many seconds. */
export const readerIdleMsMax = 20_000;
/** A wait checks this often whether the readers have finished, and less often when that takes long. */
const pollMs = { first: 5, max: 100 };
/** A fast reader finishes within this time. A caller does not wait that long. */
const inWayMs = 500;
/** If the member lacks room, a reader still has this time, which depends on who sets its pace. */
const graceMs = { client: 2 * inWayMs, member: 5000 };

export const brokenPinCode = 'mvcc/broken-pin';
export const brokenPinError = (): Error =>
  new CodedError(brokenPinCode, 'the revision of the response is no longer available');

/** Holds the revisions that running readers need. */
export class Pins {
  private readonly pins = new Set<Pin>();
  private watchPin: Pin | undefined;

  add(revision: number, owner?: PinOwner): Pin {
    const pin: Pin = { revision, isBroken: false, isUsed: false, owner };
    this.pins.add(pin);
    return pin;
  }

  /** Adds the one pin that all watchers share. */
  addForWatchers(revision: number, owner: PinOwner): Pin {
    this.watchPin = this.add(revision, owner);
    return this.watchPin;
  }

  /** Returns the oldest revision that admitted watchers can read. */
  oldestForWatchers(compactRevision: number): number {
    return Math.min(this.watchPin?.revision ?? compactRevision, compactRevision);
  }

  release(pin: Pin): void {
    this.pins.delete(pin);
    if (pin === this.watchPin) this.watchPin = undefined;
  }

  /**
   * Waits until no reader needs a revision below `revision`. It breaks the pin of a reader that makes no progress, and
   * of all readers if the member lacks room.
   * @returns the number of broken pins
   */
  async waitBelow(revision: number, wait: PinWait): Promise<number> {
    const { clock } = wait;
    const startMs = clock.nowMs();
    const usedMs = new Map<Pin, number>();
    let broken = 0;
    while (!wait.isStopped()) {
      const nowMs = clock.nowMs();
      const below = [...this.pins].filter((pin) => pin.revision < revision);
      if (below.length === 0) break;
      const urgency = wait.urgency();
      const waitedMs = nowMs - startMs;
      for (const pin of below) {
        if (waitedMs >= inWayMs || urgency === 'caller') pin.owner?.onInWay?.(urgency);
        if (pin.isUsed) usedMs.set(pin, nowMs);
        pin.isUsed = false;
        const isOverdue =
          urgency === 'room' && waitedMs >= (pin.owner?.followsClient ? graceMs.client : graceMs.member);
        if (!isOverdue && nowMs - (usedMs.get(pin) ?? startMs) < wait.idleMsMax) continue;
        this.break(pin);
        broken++;
      }
      await delay(clock, Math.min(pollMs.first + waitedMs / 10, pollMs.max));
    }
    return broken;
  }

  breakAll(): void {
    for (const pin of this.pins) this.break(pin);
  }

  private break(pin: Pin): void {
    if (!this.pins.has(pin)) return;
    pin.isBroken = true;
    this.release(pin);
    pin.owner?.onBroken?.();
  }
}
