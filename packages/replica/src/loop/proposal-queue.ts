import type { ConfChange } from '@quorate/raft';

/** Entries that are proposed together, each with the sequence of the call that waits for it. */
export interface Batch {
  readonly entries: Uint8Array[];
  readonly sequences: number[];
}

export interface QueuedConfChange {
  readonly sequence: number;
  readonly change: ConfChange;
  /** If it is set, the change is valid only while this member is the leader in that term. */
  readonly term: number | undefined;
}

/** A proposal that is valid only while this member is the leader in that term. */
export interface LeaderProposal {
  readonly sequence: number;
  readonly entry: Uint8Array;
  readonly term: number;
}

/**
 * Proposals that raft does not have yet: those of this turn of the event loop, and earlier ones while there is no
 * leader or the disk is behind.
 */
export class ProposalQueue {
  private entries: Uint8Array[] = [];
  private sequences: number[] = [];
  private confChanges: QueuedConfChange[] = [];
  private leaderProposals: LeaderProposal[] = [];
  /** The size of all queued entries. */
  bytes = 0;

  get isEmpty(): boolean {
    return this.entries.length === 0 && this.confChanges.length === 0 && this.leaderProposals.length === 0;
  }

  add(sequence: number, entry: Uint8Array): void {
    this.entries.push(entry);
    this.sequences.push(sequence);
    this.bytes += entry.length;
  }

  addLeaderProposal(proposal: LeaderProposal): void {
    this.leaderProposals.push(proposal);
  }

  addConfChange(sequence: number, change: ConfChange, term?: number): void {
    this.confChanges.push({ sequence, change, term });
  }

  /** Puts entries before all others. */
  addFirst({ entries, sequences }: Batch): void {
    this.entries = entries.concat(this.entries);
    this.sequences = sequences.concat(this.sequences);
    for (const entry of entries) this.bytes += entry.length;
  }

  /** Returns whether the queue still holds this proposal. */
  has(sequence: number): boolean {
    const first = this.sequences[0];
    return first !== undefined && sequence >= first;
  }

  /**
   * Removes all entries and returns those that are still wanted. A call that was reported as failed must have no
   * effect.
   */
  drainEntries(isWanted: (sequence: number) => boolean): Batch {
    const { entries, sequences } = this;
    let kept = 0;
    this.entries = [];
    this.sequences = [];
    this.bytes = 0;
    for (let i = 0; i < sequences.length; i++) {
      if (!isWanted(sequences[i] as number)) continue;
      entries[kept] = entries[i] as Uint8Array;
      sequences[kept++] = sequences[i] as number;
    }
    if (kept < sequences.length) entries.length = sequences.length = kept;
    return { entries, sequences };
  }

  drainLeaderProposals(): readonly LeaderProposal[] {
    const { leaderProposals } = this;
    if (leaderProposals.length > 0) this.leaderProposals = [];
    return leaderProposals;
  }

  drainConfChanges(): readonly QueuedConfChange[] {
    const changes = this.confChanges;
    if (changes.length > 0) this.confChanges = [];
    return changes;
  }
}
