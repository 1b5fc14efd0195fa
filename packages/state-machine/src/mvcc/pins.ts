/** Protects the history at and above a revision while a reader needs it. */
export interface Pin {
  readonly revision: number;
  /** It is true when a compaction no longer waits for the reader. The reader must then fail. */
  isBroken: boolean;
}

/**
 * Holds the revisions that running readers need. A compaction above a pinned revision waits for the reader, but not
 * longer than `pinMsMax`.
 */
export class Pins {
  private readonly pins = new Set<Pin>();

  add(revision: number): Pin {
    const pin: Pin = { revision, isBroken: false };
    this.pins.add(pin);
    return pin;
  }

  release(pin: Pin): void {
    this.pins.delete(pin);
  }

  /** Returns whether a reader needs a revision below `revision`. */
  hasBelow(revision: number): boolean {
    for (const pin of this.pins) if (pin.revision < revision) return true;
    return false;
  }

  /** Breaks the pins below `revision` and returns their number. */
  breakBelow(revision: number): number {
    let broken = 0;
    for (const pin of this.pins) {
      if (pin.revision >= revision) continue;
      pin.isBroken = true;
      this.pins.delete(pin);
      broken += 1;
    }
    return broken;
  }
}
