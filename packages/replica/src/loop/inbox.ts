import type { Logger } from '@quorate/base';
import { type Message, MessageType, type RawNode } from '@quorate/raft';
import { type Candidacy, Fitness } from './candidacy.ts';
import type { Failover } from './failover.ts';
import type { LeaderContact } from './leader-contact.ts';
import type { QueueLimits } from './queue-limits.ts';
import type { ReplicaRole } from './replica-role.ts';
import type { SnapshotRestore } from './snapshot-restore.ts';
import type { Successors } from './successors.ts';
import type { WorkingVoters } from './working-voters.ts';

export interface InboxDeps {
  readonly logger: Logger;
  readonly node: RawNode;
  readonly role: ReplicaRole;
  readonly restore: SnapshotRestore;
  readonly voters: WorkingVoters;
  readonly leaderContact: LeaderContact;
  readonly successors: Successors;
  readonly failover: Failover;
  readonly candidacy: Candidacy;
  readonly queueLimits: QueueLimits;
}

/** The messages of other members that raft has not seen, in the order of their arrival. */
export class Inbox {
  /** The last request of a leader that this member take over. */
  offer: Pick<Message, 'from' | 'term'> | undefined;
  private readonly deps: InboxDeps;
  private readonly messagesMax: number;
  private messages: Message[] = [];
  /** Held proposals count only against further proposals, so that they leave room for the acknowledgements. */
  private heldProposals: Message[] = [];

  constructor(deps: InboxDeps, messagesMax: number) {
    this.deps = deps;
    this.messagesMax = messagesMax;
  }

  /** Returns false when the inbox is full. */
  add(message: Message): boolean {
    const held = message.type === MessageType.MsgProp ? this.heldProposals.length : 0;
    if (this.messages.length + held >= this.messagesMax) return false;
    this.messages.push(message);
    return true;
  }

  /** Passes the messages to raft. A proposal stays while the leadership moves, or while the disk is too far behind. */
  stepAll(): void {
    const { role, restore } = this.deps;
    const { messages } = this;
    const queuedSnapshot = restore.takeQueued();
    if (queuedSnapshot !== undefined) messages.unshift(queuedSnapshot);
    if (messages.length === 0 && this.heldProposals.length === 0) return;
    this.messages = [];
    for (const message of messages) {
      if (message.type === MessageType.MsgProp) this.heldProposals.push(message);
      else this.step(message);
    }
    if (this.heldProposals.length > 0) this.stepProposals();
    // The messages may have ended the leader's term. Without this, raft would reject the next proposals instead of the
    // replica queueing them.
    role.refresh();
  }

  private stepProposals(): void {
    const { role, queueLimits } = this.deps;
    if (role.isTransferring() || (role.isLeader && queueLimits.refusesEntries())) return;
    const proposals = this.heldProposals;
    this.heldProposals = [];
    for (const proposal of proposals) this.step(proposal);
  }

  private step(received: Message): void {
    const { logger, node, restore, voters, leaderContact, successors, failover, candidacy, queueLimits } = this.deps;
    leaderContact.received(received);
    if (!voters.admits(received)) return;
    const message = restore.filter(received);
    if (message === undefined || !failover.admits(message)) return;
    if (message.type === MessageType.MsgApp && queueLimits.refusesEntries()) return;
    // A leader accepts no proposals during a transfer, so a hopeless one must not begin.
    if (message.type === MessageType.MsgTransferLeader && !successors.canTakeOver(message.from)) return;
    if (message.type === MessageType.MsgTimeoutNow) {
      if (candidacy.fitness === Fitness.unfit) return;
      this.offer = message;
    }
    if (message.type === MessageType.MsgPreVote || message.type === MessageType.MsgVote)
      candidacy.voteRequested(message.index > 0 && message.index < node.lastIndex());
    const refused = node.step(message);
    if (refused !== undefined) logger.debug('raft message refused', { reason: refused.message });
  }
}
