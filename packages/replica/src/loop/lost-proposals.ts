/** The proposals that raft has received in one term. */
interface TermProposals {
  readonly term: number;
  /** All of them have lower sequences. */
  endSequence: number;
  /** These two are set one after the other, once an entry of a later term is applied. */
  dueMs?: number;
  lastIndex?: number;
}

/** How far a member has received and applied the log. */
export interface LogProgress {
  readonly appliedTerm: number;
  readonly appliedIndex: number;
  readonly lastIndex: number;
}

/**
 * Finds the proposals that a former leader has most likely lost, so that their callers need not wait for the timeout. No entry of an
 * earlier term follows the first entry of a new leader. But a former leader that still runs forwards what it has not appended. So the
 * proposals get a grace period, and then the time to apply the entries that have arrived in it. Their outcome stays unknown.
 */
export class LostProposals {
  private readonly graceMs: number;
  private readonly terms: TermProposals[] = [];

  constructor(graceMs: number) {
    this.graceMs = graceMs;
  }

  /** Notes that raft has received all proposals before `endSequence`, the last of them in this term. */
  proposed(term: number, endSequence: number): void {
    const last = this.terms.at(-1);
    if (last?.term === term) last.endSequence = endSequence;
    else this.terms.push({ term, endSequence });
  }

  /** @returns the sequence before which all proposals are lost, or 0 */
  tick(nowMs: number, { appliedTerm, appliedIndex, lastIndex }: LogProgress): number {
    const first = this.terms[0];
    if (first === undefined || first.term >= appliedTerm) return 0;
    first.dueMs ??= nowMs + this.graceMs;
    if (nowMs < first.dueMs) return 0;
    // Another leader may have shortened the log.
    first.lastIndex = Math.min(first.lastIndex ?? lastIndex, lastIndex);
    if (appliedIndex < first.lastIndex) return 0;
    this.terms.shift();
    return first.endSequence;
  }
}
