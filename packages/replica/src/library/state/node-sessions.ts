import type { BatchHeader, OpenSession } from '../format/entries.ts';
import type { StoredResult } from '../format/values.ts';

export interface NodeSession {
  /** The index of the entry that has opened it. */
  readonly id: number;
  readonly member: string;
  readonly nonce: string;
  /** The last applied batch. */
  sequence: number;
  /**
   * The results of the last batches, which the node has not acknowledged. It needs them when it gets a snapshot instead
   * of the entries.
   */
  readonly results: (readonly StoredResult[])[];
}

/**
 * The sessions through which nodes send their commands (Raft thesis, section 6.3). A member has one. It expires when
 * the member's next process opens another, or when the member is removed.
 */
export class NodeSessions {
  all: readonly NodeSession[] = [];

  of(member: string): NodeSession | undefined {
    return this.all.find((session) => session.member === member);
  }

  open(id: number, { member, nonce, replaces }: OpenSession): void {
    if ((this.of(member)?.id ?? 0) !== replaces) return;
    this.expire(member);
    this.all = [...this.all, { id, member, nonce, sequence: 0, results: [] }];
  }

  expire(member: string): void {
    this.all = this.all.filter((session) => session.member !== member);
  }

  /**
   * Returns the session if this is its next batch. Any other batch is a copy, or has overtaken one, and is sent again.
   */
  expecting({ session: id, sequence }: BatchHeader): NodeSession | undefined {
    const session = this.all.find((each) => each.id === id);
    return session !== undefined && sequence === session.sequence + 1 ? session : undefined;
  }
}

export function recordBatch(
  session: NodeSession,
  { sequence, acknowledged }: BatchHeader,
  results: readonly StoredResult[],
): void {
  session.sequence = sequence;
  session.results.push(results);
  while (session.results.length > sequence - acknowledged) session.results.shift();
}
