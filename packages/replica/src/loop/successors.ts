import { type Message, MessageType, ProgressState, type RawNode } from '@quorate/raft';
import { Fitness } from './candidacy.ts';

const tellsFitness = ({ type, reject }: Message): boolean =>
  type === MessageType.MsgHeartbeat ||
  type === MessageType.MsgHeartbeatResp ||
  (type === MessageType.MsgAppResp && !reject);

/** Adds a member's fitness to its messages. Raft reads `rejectHint` only in a rejection, so etcd ignores it here. */
export function withFitness(messages: readonly Message[], fitness: Fitness): readonly Message[] {
  if (fitness === Fitness.fit) return messages;
  return messages.map((message) => (tellsFitness(message) ? { ...message, rejectHint: fitness } : message));
}

/** Knows how well the other members could lead, and chooses the target of every transfer of the leadership. */
export class Successors {
  private readonly node: RawNode;
  private readonly activeSince: (id: bigint) => number | undefined;
  /** Has only the members that are not fit. */
  private readonly fitness = new Map<bigint, number>();

  /** @param activeSince returns the time since which another member is connected, or undefined */
  constructor(node: RawNode, activeSince: (id: bigint) => number | undefined) {
    this.node = node;
    this.activeSince = activeSince;
  }

  /** Records a message that raft has accepted. */
  record(message: Message): void {
    if (!tellsFitness(message)) return;
    if (message.rejectHint !== Fitness.fit) this.fitness.set(message.from, message.rejectHint);
    else if (this.fitness.size > 0) this.fitness.delete(message.from);
  }

  /** Forgets all members, because only a leader and its followers report to each other. */
  clear(): void {
    this.fitness.clear();
  }

  fitnessOf(id: bigint): number {
    return this.fitness.get(id) ?? Fitness.fit;
  }

  /** Tells whether a member is neither unfit nor waiting for a snapshot, as far as this member knows. */
  canTakeOver(id: bigint): boolean {
    return (
      this.fitnessOf(id) !== Fitness.unfit && this.node.status().progress.get(id)?.state !== ProgressState.Snapshot
    );
  }

  /**
   * Returns the other voters that are connected and can take over, the best first: it has a fast disk, keeps up, has
   * stored the most entries, and has been connected for the longest time.
   */
  among(voters: readonly bigint[]): bigint[] {
    const { id: ownId, progress } = this.node.status();
    const ranksOf = (id: bigint) => {
      const { state, match = 0 } = progress.get(id) ?? {};
      return [this.fitnessOf(id), Number(state !== ProgressState.Replicate), -match, this.activeSince(id) ?? 0];
    };
    return voters
      .filter((id) => id !== ownId && this.activeSince(id) !== undefined && this.canTakeOver(id))
      .map((id) => ({ id, ranks: ranksOf(id) }))
      .sort((one, other) => one.ranks.reduce((order, rank, i) => order || rank - (other.ranks[i] as number), 0))
      .map(({ id }) => id);
  }
}
