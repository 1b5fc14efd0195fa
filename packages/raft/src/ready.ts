import type { Entry } from './entry.ts';
import type { Message } from './message.ts';
import type { HardState, ReadState, Snapshot, SoftState } from './state.ts';

/**
 * The work to do now, as `RawNode.ready` returns it. The receiver may keep all arrays and objects but must not change
 * them.
 *
 * Without asynchronous storage writes, the application does the following in this order:
 *
 * 1. Store `snapshot`, `entries` and `hardState`. Store them durably if `mustSync || snapshot`.
 * 2. Send `messages`. A leader may send them before step 1.
 * 3. Apply `snapshot` and `committedEntries`.
 * 4. Call `advance`.
 */
export interface Ready {
  /** Leader and role, if they have changed. They need not be stored. */
  readonly softState: SoftState | undefined;
  /** The hard state, if it has changed. It must be stored before messages are sent. */
  readonly hardState: HardState | undefined;
  /** Reads that are allowed as soon as their index is applied. */
  readonly readStates: readonly ReadState[];
  /**
   * The entries to store before messages are sent. They replace all stored entries from the index of the first new
   * entry on.
   */
  readonly entries: readonly Entry[];
  /**
   * The snapshot to store durably before messages are sent, regardless of `mustSync`. It replaces the whole log and
   * must be applied.
   */
  readonly snapshot: Snapshot | undefined;
  /** The entries to apply. They are already stored or among `entries`, unless `applyUnstable` is set. */
  readonly committedEntries: readonly Entry[];
  /**
   * The messages to send after everything above is stored. With asynchronous storage writes, send the messages at once,
   * including the messages to local threads.
   */
  readonly messages: readonly Message[];
  /**
   * Tells whether `entries`, the term or the vote must be durable before the next step. As in etcd's library, this flag
   * does not cover `snapshot`. The application may delay the sync only if the flag is false and there is no snapshot.
   */
  readonly mustSync: boolean;
}
