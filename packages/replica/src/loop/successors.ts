import { type Message, MessageType, ProgressState, type RawNode } from '@quorate/raft';

/** Raft reads `rejectHint` only in a rejection, so etcd and older releases ignore this value in other responses. */
const restoringHint = 1;

const isAcknowledgement = ({ type, reject }: Message): boolean =>
  type === MessageType.MsgHeartbeatResp || (type === MessageType.MsgAppResp && !reject);

/**
 * Returns the messages of a follower, with acknowledgements which tell the leader that the follower restores a
 * snapshot.
 */
export function markRestoring(messages: readonly Message[]): Message[] {
  return messages.map((message) => (isAcknowledgement(message) ? { ...message, rejectHint: restoringHint } : message));
}

/**
 * Tells a leader which followers can take over. A follower that restores a snapshot has the whole log, but ignores the
 * request.
 */
export class Successors {
  private readonly node: RawNode;
  private readonly restoring = new Set<bigint>();

  constructor(node: RawNode) {
    this.node = node;
  }

  /** Records a message that raft has accepted. */
  record(message: Message): void {
    if (!isAcknowledgement(message)) return;
    if (message.rejectHint === restoringHint) this.restoring.add(message.from);
    else if (this.restoring.size > 0) this.restoring.delete(message.from);
  }

  /** Forgets all followers, because they report only to their leader. */
  clear(): void {
    this.restoring.clear();
  }

  /** Returns the voter that has stored the most entries, if it has stored more than this leader and can take over. */
  furthestAhead(voters: readonly bigint[]): bigint | undefined {
    const { id: ownId, progress } = this.node.status();
    const matchOf = (id: bigint) => progress.get(id)?.match ?? 0;
    const ahead = this.among(voters).filter((id) => matchOf(id) > matchOf(ownId));
    return ahead.sort((one, other) => matchOf(other) - matchOf(one))[0];
  }

  /**
   * Returns the voters that neither receive nor restore a snapshot, as far as this member knows. Those that keep up
   * come first.
   */
  among(voters: readonly bigint[]): bigint[] {
    const { progress } = this.node.status();
    const stateOf = (id: bigint) => progress.get(id)?.state;
    const rankOf = (id: bigint) => (stateOf(id) === ProgressState.Replicate ? 0 : 1);
    return voters
      .filter((id) => !this.restoring.has(id) && stateOf(id) !== ProgressState.Snapshot)
      .sort((one, other) => rankOf(one) - rankOf(other));
  }
}
