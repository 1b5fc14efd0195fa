import { Fifo } from '@quorate/base';
import type { Batch } from './proposal-queue.ts';

/**
 * The proposals that raft has received and that have no result yet. All of them are of one term, and are appended in
 * that term or never (docs/decisions/0031).
 */
export class SentProposals {
  term = 0;
  /** All of them have lower sequences. */
  endSequence = 0;
  /** The entries that may be proposed again, in their order. */
  private readonly batches = new Fifo<Batch>();

  /** @param repeatable the entries that are valid under any leader */
  add(term: number, repeatable: Batch, endSequence: number): void {
    this.term = term;
    this.endSequence = endSequence;
    if (repeatable.sequences.length > 0) this.batches.push(repeatable);
  }

  /** Frees the batches that end before this sequence. */
  dropBefore(sequence: number): void {
    const { batches } = this;
    while (batches.length > 0) {
      const { sequences } = batches.peek() as Batch;
      if ((sequences[sequences.length - 1] as number) >= sequence) return;
      batches.shift();
    }
  }

  /** Removes all proposals, and returns the entries that may be proposed again from this sequence on. */
  drain(fromSequence: number): Batch {
    const drained: Batch = { entries: [], sequences: [] };
    for (let batch = this.batches.shift(); batch !== undefined; batch = this.batches.shift()) {
      for (const [i, sequence] of batch.sequences.entries()) {
        if (sequence < fromSequence) continue;
        drained.entries.push(batch.entries[i] as Uint8Array);
        drained.sequences.push(sequence);
      }
    }
    this.endSequence = 0;
    return drained;
  }
}
