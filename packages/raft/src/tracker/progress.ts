import { assert, unreachable } from '../assert.ts';
import type { Inflights } from './inflights.ts';

/** The ways in which a leader sends messages to a node. The values are the protocol's names. */
export const ProgressState = {
  /** The last matching index is not known. The leader sends one message at a time to find this index. */
  Probe: 'StateProbe',
  /** The follower accepts entries as fast as they arrive, so `next` increases before they are acknowledged. */
  Replicate: 'StateReplicate',
  /** The follower needs a snapshot. The leader sends nothing else until the snapshot has arrived. */
  Snapshot: 'StateSnapshot',
} as const;
export type ProgressState = (typeof ProgressState)[keyof typeof ProgressState];

/**
 * The progress that a leader has recorded for one node: how far the log of that node matches, and what the leader may
 * send. The leader also records its own progress.
 */
export class Progress {
  /** The id of the node. */
  readonly id: bigint;
  /** The highest index up to which the log of the node is known to match the log of the leader. */
  match: number;
  /** The next index to send. All earlier entries are sent. `next` is always greater than `match`. */
  next: number;
  /** The way in which the leader sends messages to the node. */
  state: ProgressState = ProgressState.Probe;
  /** The index of the snapshot that is being sent; 0 when there is none. */
  pendingSnapshot = 0;
  /** The node was active since the last quorum check. */
  recentActive = false;
  /** Nothing more is sent until the next heartbeat response, because the leader is probing or `inflights` is full. */
  appendsPaused = false;
  /** The node has no vote. */
  isLearner: boolean;
  /** The messages that were sent and are not acknowledged yet. */
  readonly inflights: Inflights;
  /** The highest commit index that was sent. The node may not have received it, because messages can be lost. */
  sentCommit = 0;

  /** Creates the progress of a node that must be probed from `next` on. */
  constructor(id: bigint, match: number, next: number, isLearner: boolean, inflights: Inflights) {
    this.id = id;
    this.match = match;
    this.next = next;
    this.isLearner = isLearner;
    this.inflights = inflights;
  }

  /**
   * Returns a copy with another role. The copy shares `inflights` with the original. Raft uses this method when a
   * configuration change changes the role of a node.
   */
  withRole(isLearner: boolean): Progress {
    return this.copyInto(new Progress(this.id, this.match, this.next, isLearner, this.inflights));
  }

  /** Returns an independent copy. */
  clone(): Progress {
    return this.copyInto(new Progress(this.id, this.match, this.next, this.isLearner, this.inflights.clone()));
  }

  private copyInto(copy: Progress): Progress {
    copy.state = this.state;
    copy.pendingSnapshot = this.pendingSnapshot;
    copy.recentActive = this.recentActive;
    copy.appendsPaused = this.appendsPaused;
    copy.sentCommit = this.sentCommit;
    return copy;
  }

  /** Resets everything except the role at the beginning of a new term. */
  restart(match: number, next: number): void {
    this.match = match;
    this.next = next;
    this.recentActive = false;
    this.sentCommit = 0;
    this.enter(ProgressState.Probe);
  }

  private enter(state: ProgressState): void {
    this.appendsPaused = false;
    this.pendingSnapshot = 0;
    this.state = state;
    this.inflights.reset();
  }

  /** Sends one message at a time from now on, beginning after the last match. */
  becomeProbe(): void {
    // A pending snapshot is assumed to have arrived, even before its acknowledgement.
    const next =
      this.state === ProgressState.Snapshot ? Math.max(this.match + 1, this.pendingSnapshot + 1) : this.match + 1;
    this.enter(ProgressState.Probe);
    this.next = next;
    this.capSentCommit();
  }

  /** Sends entries as fast as the window allows from now on, beginning after the last match. */
  becomeReplicate(): void {
    this.enter(ProgressState.Replicate);
    this.next = this.match + 1;
  }

  /** Sends nothing until the snapshot at `index` has arrived. */
  becomeSnapshot(index: number): void {
    this.enter(ProgressState.Snapshot);
    this.pendingSnapshot = index;
    this.next = index + 1;
    this.sentCommit = index;
  }

  /**
   * Records that `count` entries with `bytes` of payload were sent from `next` on.
   * @throws {InvariantError} while a snapshot is being sent
   */
  sentEntries(count: number, bytes: number): void {
    switch (this.state) {
      case ProgressState.Replicate:
        if (count > 0) {
          this.next += count;
          this.inflights.add(this.next - 1, bytes);
        }
        this.appendsPaused = this.inflights.isFull();
        return;
      case ProgressState.Probe:
        if (count > 0) this.appendsPaused = true;
        return;
      case ProgressState.Snapshot:
        assert(false, 'sending append in unhandled state StateSnapshot');
        return;
      default:
        unreachable(this.state);
    }
  }

  /** Tells whether a message with this commit index contains new information that the follower can use. */
  canBumpCommit(index: number): boolean {
    return index > this.sentCommit && this.sentCommit < this.next - 1;
  }

  /** Handles an acknowledgement up to `index`. Returns false when the acknowledgement contains nothing new. */
  maybeUpdate(index: number): boolean {
    if (index <= this.match) return false;
    this.match = index;
    this.next = Math.max(this.next, index + 1);
    this.appendsPaused = false;
    return true;
  }

  /**
   * Handles the rejection of an append at `rejected`, with the follower's hint where the logs may match.
   * @returns false when the rejection is stale, because messages can be late or out of order.
   */
  maybeDecrease(rejected: number, matchHint: number): boolean {
    if (this.state === ProgressState.Replicate) {
      if (rejected <= this.match) return false;
      this.next = this.match + 1;
      this.capSentCommit();
      return true;
    }
    // While probing, only one message is in flight, so any other response is stale.
    if (this.next - 1 !== rejected) return false;
    this.next = Math.max(Math.min(rejected, matchHint + 1), this.match + 1);
    this.capSentCommit();
    this.appendsPaused = false;
    return true;
  }

  private capSentCommit(): void {
    this.sentCommit = Math.min(this.sentCommit, this.next - 1);
  }

  /** Tells whether nothing may be sent now. */
  isPaused(): boolean {
    return this.state === ProgressState.Snapshot || this.appendsPaused;
  }

  /** Returns for example `StateReplicate match=5 next=6`, followed by ` learner`, ` paused` and so on if they apply. */
  toString(): string {
    let text = `${this.state} match=${this.match} next=${this.next}`;
    if (this.isLearner) text += ' learner';
    if (this.isPaused()) text += ' paused';
    if (this.pendingSnapshot > 0) text += ` pendingSnap=${this.pendingSnapshot}`;
    if (!this.recentActive) text += ' inactive';
    if (this.inflights.count > 0) text += ` inflight=${this.inflights.count}${this.inflights.isFull() ? '[full]' : ''}`;
    return text;
  }
}

/** Describes each node on a line `ID: PROGRESS`, in the given order. */
export function describeProgress(all: Iterable<Progress>): string {
  let text = '';
  for (const progress of all) text += `${progress.id}: ${progress.toString()}\n`;
  return text;
}
