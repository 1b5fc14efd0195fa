import type { Entry } from './entry.ts';
import type { Message } from './message.ts';
import type { HardState, ReadState, Snapshot, SoftState } from './state.ts';

/**
 * The work to do now, as `RawNode.ready` returns it. The receiver may keep all arrays and objects but must not change
 * them.
 *
 * Without asynchronous storage writes, the application does the following in this order: it stores `snapshot`,
 * `entries` and `hardState` (durably if `mustSync || snapshot`), sends `messages` (a leader may send them before
 * storing), applies `snapshot` and `committedEntries`, and calls `advance`.
 */
export interface Ready {
  /** Leader and role, if they have changed. They need not be stored. */
  readonly softState: SoftState | undefined;
  /** The hard state, if it has changed. It must be stored before messages are sent. */
  readonly hardState: HardState | undefined;
  /** Reads that are allowed as soon as their index is applied. */
  readonly readStates: readonly ReadState[];
  /**
   * The entries to store before messages are sent. They replace all stored entries from the index of the first one on.
   */
  readonly entries: readonly Entry[];
  /**
   * The snapshot to store durably before messages are sent, regardless of `mustSync`. It replaces the whole log and
   * must be applied.
   */
  readonly snapshot: Snapshot | undefined;
  /** The entries to apply. They are already stored or among `entries`. */
  readonly committedEntries: readonly Entry[];
  /**
   * The messages to send after everything above is stored. With asynchronous storage writes they are sent at once, also
   * to local threads.
   */
  readonly messages: readonly Message[];
  /**
   * Tells whether `entries`, the term or the vote must be durable before the next step. As in etcd's library, it does
   * not cover `snapshot`. A later flush is sufficient only if this is false and there is no snapshot.
   */
  readonly mustSync: boolean;
}
