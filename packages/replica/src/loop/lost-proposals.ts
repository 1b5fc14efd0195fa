/** The proposals that raft has received in one term. */
interface TermProposals {
  readonly term: number;
  readonly leader: bigint;
  /** The time since which this member was connected to the leader when it proposed. */
  readonly connectedMs: number | undefined;
  /** All of them have lower sequences. */
  endSequence: number;
  /** These three are set one after the other, once an entry of a later term is applied. */
  replacedMs?: number;
  dueMs?: number;
  lastIndex?: number;
}

/** How far a member has received and applied the log. */
export interface LogProgress {
  readonly appliedTerm: number;
  readonly appliedIndex: number;
  readonly lastIndex: number;
}

/** A former leader that is still connected gets this time to forward proposals. No request timeout is shorter. */
const forwardingMs = 5_000;

/**
 * Finds the proposals that a failed leader has most likely lost, so that their callers need not wait for the timeout.
 * No entry of an earlier term follows the first entry of a new leader. But a former leader that still runs, as after a
 * transfer, forwards what it has not appended. So the proposals wait until its connection is lost, then for a grace
 * period, and then until the entries that have arrived meanwhile are applied. Their outcome stays unknown.
 */
export class LostProposals {
  private readonly activeSince: (id: bigint) => number | undefined;
  private readonly graceMs: number;
  private readonly terms: TermProposals[] = [];

  /** @param activeSince returns the time since which another member is connected, or undefined */
  constructor(activeSince: (id: bigint) => number | undefined, graceMs: number) {
    this.activeSince = activeSince;
    this.graceMs = graceMs;
  }

  /** Notes that raft has received all proposals before `endSequence`, the last of them in this term. */
  proposed({ term, leader }: Pick<TermProposals, 'term' | 'leader'>, endSequence: number): void {
    const last = this.terms.at(-1);
    if (last?.term === term) last.endSequence = endSequence;
    else this.terms.push({ term, leader, connectedMs: this.activeSince(leader), endSequence });
  }

  /** @returns the sequence before which all proposals are lost, or 0 */
  tick(nowMs: number, { appliedTerm, appliedIndex, lastIndex }: LogProgress): number {
    const first = this.terms[0];
    if (first === undefined || first.term >= appliedTerm) return 0;
    first.replacedMs ??= nowMs;
    const isConnected = first.connectedMs !== undefined && this.activeSince(first.leader) === first.connectedMs;
    if (isConnected && nowMs - first.replacedMs < forwardingMs) return 0;
    first.dueMs ??= nowMs + this.graceMs;
    if (nowMs < first.dueMs) return 0;
    // Another leader may have shortened the log.
    first.lastIndex = Math.min(first.lastIndex ?? lastIndex, lastIndex);
    if (appliedIndex < first.lastIndex) return 0;
    this.terms.shift();
    return first.endSequence;
  }
}
