import { assert } from '../../assert.ts';
import type { Raft } from '../../core/raft.ts';
import { type Entry, EntryType } from '../../entry.ts';
import { broken } from './broken.ts';
import type { SimulatedDisk } from './simulated-disk.ts';

type Content = Pick<Entry, 'term' | 'type' | 'data'>;

interface KnownEntry extends Content {
  readonly previousTerm: number;
}

/** The known facts about a committed index. */
interface Committed {
  readonly term: number;
  /** The term of the leader that has committed it. */
  readonly inTerm: number;
}

function sameContent(a: Content, b: Content): boolean {
  if (a.term !== b.term || a.type !== b.type || a.data.length !== b.data.length) return false;
  return a.data.every((byte, i) => byte === b.data[i]);
}

/** Checks log matching, leader completeness and state machine safety (figure 3 of the Raft paper) over all nodes. */
export class LogInvariants {
  /** All entries that any log has ever contained, by index. */
  private readonly entries: KnownEntry[][] = [];
  /** The commits by index. */
  private readonly commits: (Committed | undefined)[] = [];
  /** The entries that state machines have applied, by index. */
  private readonly applied: (Entry | undefined)[] = [];
  /** The highest committed index. */
  committed: number;
  /** The indexes of committed configuration changes in ascending order. */
  readonly committedChanges: number[] = [];

  /** Creates the checks. All logs begin with the first snapshot, and nothing after it is committed. */
  constructor(first: { readonly index: number; readonly term: number }) {
    this.committed = first.index;
    this.commits[first.index] = { term: first.term, inTerm: first.term };
  }

  private find(index: number, term: number): KnownEntry | undefined {
    return this.entries[index]?.find((known) => known.term === term);
  }

  /**
   * Checks entries that raft returns to be stored. The same index and term must mean the same entry. By induction over
   * the previous entries, it then also means the same log.
   */
  entriesReturned(raft: Raft, entries: readonly Entry[]): void {
    const first = entries[0];
    if (first === undefined) return;
    let previousTerm = raft.log.term(first.index - 1);
    for (const entry of entries) {
      const { index, term, type, data } = entry;
      const known = this.find(index, term);
      if (known === undefined) {
        this.entries[index] ??= [];
        (this.entries[index] as KnownEntry[]).push({ term, type, data, previousTerm });
        if (type !== EntryType.Normal) this.checkPendingChanges(index, previousTerm);
      } else {
        assert(sameContent(known, entry), `log matching: two entries at ${term}/${index}`);
        assert(known.previousTerm === previousTerm, `log matching: the logs before ${term}/${index} differ`);
      }
      previousTerm = term;
    }
  }

  /** Checks that all earlier configuration changes are committed when a new one is proposed. */
  private checkPendingChanges(index: number, previousTerm: number): void {
    let term = previousTerm;
    for (let i = index - 1; i > this.committed; i--) {
      const known = this.find(i, term);
      if (known === undefined) return;
      assert(known.type === EntryType.Normal, `pending changes: ${index} was proposed while ${i} is not committed`);
      term = known.previousTerm;
    }
  }

  /** Checks entries that are about to be stored: they must not change entries that raft considers stable. */
  beforeStoring(raft: Raft, disk: SimulatedDisk, entries: readonly Entry[]): void {
    // These entries were waiting when a snapshot was written, and it has replaced them.
    if (raft.log.hasPendingSnapshot()) return;
    const stable = raft.log.unstable.offset - 1;
    for (const { index, term } of entries) {
      if (index > stable || index > disk.lastIndex()) return;
      if (!disk.hasEntry(index, term)) broken(`stable but overwritten: ${index} on ${raft.id} [${raft.log}]`);
    }
  }

  /**
   * Checks an entry that is about to be applied. It must be committed, on the node's own disk, and the same for all
   * nodes.
   */
  beforeApplying(entry: Entry, disk: SimulatedDisk): void {
    const { index, term } = entry;
    if (index > disk.lastIndex()) broken(`applied but not stored: ${term}/${index}`);
    const known = this.applied[index];
    if (known === undefined) this.applied[index] = entry;
    else assert(sameContent(known, entry), `state machine safety: another entry applied at ${index}`);
    assert(this.commits[index]?.term === term, `applied early: ${term}/${index} is not committed`);
  }

  /**
   * Checks the indexes of a log after each step of a node. Texts are created only when needed, because this runs very
   * often.
   */
  checkIndexes({ log, id }: Raft, disk: SimulatedDisk, commitBefore: number): void {
    const { committed, unstable } = log;
    if (committed < commitBefore) broken(`commit went back: on ${id} from ${commitBefore} to ${committed}`);
    if (log.applied > log.applying || log.applying > committed) broken(`applied beyond commit: on ${id} [${log}]`);
    if (committed > log.lastIndex()) broken(`commit beyond log: on ${id} [${log}]`);
    if (log.hasPendingSnapshot()) return;
    const { offset } = unstable;
    if (disk.lastIndex() < offset - 1) broken(`stable but not stored: on ${id} up to ${offset - 1} [${log}]`);
    if (unstable.count === 0 || offset <= disk.firstIndex() - 1) return;
    const known = this.find(offset, log.term(offset));
    if (known !== undefined && known.previousTerm !== log.term(offset - 1)) {
      broken(`torn log: on ${id} the unstable part from ${offset} on does not follow the stored part`);
    }
  }

  /** Checks that every entry in the log of a node follows the previous one. */
  checkWholeLog(raft: Raft): void {
    const { log } = raft;
    for (let index = log.lastIndex(); index >= log.firstIndex(); index--) {
      const known = this.find(index, log.term(index));
      const previousTerm = log.term(index - 1);
      assert(
        known === undefined || previousTerm < 0 || known.previousTerm === previousTerm,
        `log matching: on ${raft.id} the entry at ${index} does not follow that before it`,
      );
    }
  }

  /**
   * Records that the commit index of a node has increased.
   * @returns whether this node is the first one with this commit.
   */
  commitMoved(raft: Raft, from: number): boolean {
    const { log } = raft;
    for (let index = from + 1; index <= log.committed; index++) {
      const term = log.term(index);
      // The terms of entries from a snapshot are not known, except for the last one.
      if (term < 0) continue;
      const known = this.commits[index];
      assert(
        known === undefined || known.term === term,
        `state machine safety: two entries committed at ${index}, of terms ${known?.term} and ${term}`,
      );
      if (known !== undefined) continue;
      this.commits[index] = { term, inTerm: raft.term };
      if (this.find(index, term)?.type !== EntryType.Normal) this.committedChanges.push(index);
    }
    if (log.committed <= this.committed) return false;
    this.committed = log.committed;
    return true;
  }

  /** Checks that the log of a new leader contains all entries that were committed in earlier terms. */
  checkLeaderCompleteness(raft: Raft): void {
    const { log, term, id } = raft;
    for (let index = Math.max(log.firstIndex() - 1, 0); index <= this.committed; index++) {
      const commit = this.commits[index];
      if (commit === undefined || commit.inTerm >= term) continue;
      assert(
        log.term(index) === commit.term,
        `leader completeness: leader ${id} of term ${term} lacks ${commit.term}/${index}`,
      );
    }
  }
}
