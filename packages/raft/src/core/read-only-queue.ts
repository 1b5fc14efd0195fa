import { emptyBytes } from '../entry.ts';
import type { Message } from '../message.ts';
import { type JointVoters, jointCommittedIndex } from '../quorum/joint.ts';

interface PendingRead {
  readonly request: Message;
  /** The commit index when the request arrived, which becomes the read index. */
  readonly index: number;
}

/** Limits the reads that wait for confirmation. Further reads are dropped, and the caller must repeat them. */
export const PENDING_READS_MAX = 100_000;

/**
 * The safe read requests of one leader, oldest first (section 6.4 of Ongaro's thesis). Each request gets a token that
 * is never used again. The heartbeats that confirm the request contain the token, and so do the responses. The context
 * of the request cannot be used instead: a request may be repeated with the same context, and a late response to the
 * first request would confirm the second one.
 *
 * A response to a heartbeat confirms all requests from before that heartbeat. So it is valid for its token and all
 * lower ones. As with log entries, a quorum has confirmed the highest token that enough voters have acknowledged.
 */
export class ReadOnlyQueue {
  private pending: PendingRead[] = [];
  /** The token of `pending[0]`; the others follow. The term of a message separates the tokens of different leaders. */
  private firstToken = 1;
  /** The highest token that each node has acknowledged. */
  private readonly acknowledged = new Map<bigint, number>();
  private readonly acknowledgedBy = (id: bigint): number | undefined => this.acknowledged.get(id);

  get count(): number {
    return this.pending.length;
  }

  /** Adds a request. Returns false when there are too many. */
  add(request: Message, index: number, self: bigint): boolean {
    if (this.pending.length >= PENDING_READS_MAX) return false;
    this.pending.push({ request, index });
    this.acknowledged.set(self, this.lastToken());
    return true;
  }

  private lastToken(): number {
    return this.firstToken + this.pending.length - 1;
  }

  /** Returns the heartbeat context for the newest request; empty when there is none. */
  lastContext(): Uint8Array {
    return this.pending.length === 0 ? emptyBytes : encodeToken(this.lastToken());
  }

  /**
   * Records the response to a heartbeat with this context, and removes and returns the reads that are now confirmed.
   */
  acknowledge(from: bigint, context: Uint8Array, voters: JointVoters): readonly PendingRead[] {
    // A node cannot acknowledge a token that was not sent yet.
    const token = Math.min(decodeToken(context), this.lastToken());
    this.acknowledged.set(from, Math.max(this.acknowledged.get(from) ?? 0, token));
    const confirmed = jointCommittedIndex(voters, this.acknowledgedBy);
    const released = this.pending.slice(0, Math.max(0, confirmed - this.firstToken + 1));
    if (released.length > 0) {
      this.pending = this.pending.slice(released.length);
      this.firstToken += released.length;
    }
    return released;
  }
}

/** Encodes a token in 8 big-endian bytes, the size that servers use for request ids. */
function encodeToken(token: number): Uint8Array {
  const bytes = new Uint8Array(8);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, Math.floor(token / 0x1_0000_0000));
  view.setUint32(4, token >>> 0);
  return bytes;
}

/** Decodes a token. Returns 0, which is never a valid token, for other bytes. */
function decodeToken(bytes: Uint8Array): number {
  if (bytes.length !== 8) return 0;
  const view = new DataView(bytes.buffer, bytes.byteOffset, 8);
  return view.getUint32(0) * 0x1_0000_0000 + view.getUint32(4);
}
