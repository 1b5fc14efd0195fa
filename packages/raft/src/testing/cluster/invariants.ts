import { assert } from '../../assert.ts';
import type { Raft } from '../../core/raft.ts';
import { type Message, MessageType } from '../../message.ts';
import { StateType } from '../../state.ts';
import { broken } from './broken.ts';
import type { CheckedNode } from './checked-node.ts';
import { checkFigure2, ElectionInvariants } from './election-invariants.ts';
import { LogInvariants } from './log-invariants.ts';
import { MembershipInvariants } from './membership-invariants.ts';
import { type Halves, isQuorum } from './quorums.ts';
import { isUpToDate } from './simulated-disk.ts';

/** The state of a node after its last step. */
interface Observed {
  term: number;
  vote: bigint;
  committed: number;
  state: StateType;
  /** The messages that raft has created but not returned yet. */
  messages: readonly Message[];
  messageCount: number;
  /** The last acknowledgement of the node: it has the log of that term's leader up to this index. */
  ackedTerm: number;
  ackedIndex: number;
  /** The term in which a leader has told the node to campaign. */
  toldToCampaignIn: number;
}

function halvesOf(raft: Raft): Halves {
  const { incoming, outgoing } = raft.tracker.config;
  return { voters: [...incoming], votersOutgoing: [...outgoing] };
}

/**
 * Checks all invariants over all nodes during a run. A violation throws an error, whose text begins with the name of
 * the invariant and a colon.
 */
export class Invariants {
  readonly log: LogInvariants;
  readonly elections = new ElectionInvariants();
  readonly membership = new MembershipInvariants();
  private readonly nodes = new Map<bigint, CheckedNode>();
  private readonly seen = new Map<bigint, Observed>();

  constructor(first: { readonly index: number; readonly term: number }) {
    this.log = new LogInvariants(first);
  }

  /** Records that a node has started. */
  started(node: CheckedNode): void {
    this.nodes.set(node.id, node);
    const { raft } = node;
    if (raft === undefined) return;
    this.seen.set(node.id, {
      term: raft.term,
      vote: raft.vote,
      committed: node.disk.firstIndex() - 1,
      state: raft.role.state,
      messages: raft.messages,
      messageCount: 0,
      ackedTerm: 0,
      ackedIndex: 0,
      toldToCampaignIn: 0,
    });
    this.log.checkWholeLog(raft);
    this.afterStep(node);
  }

  /** Checks a node after each step. @param message the message that it has received in this step, if any */
  afterStep(node: CheckedNode, message?: Message): void {
    const { raft, disk } = node;
    const seen = this.seen.get(node.id);
    if (raft === undefined || seen === undefined) return;
    if (message?.type === MessageType.MsgTimeoutNow) seen.toldToCampaignIn = Math.max(seen.term, message.term);
    this.elections.checkTerm(node.id, raft, seen.term, seen.vote);
    this.log.checkIndexes(raft, disk, seen.committed);
    if (raft.log.committed > seen.committed && this.log.commitMoved(raft, seen.committed)) this.checkFirstCommit(raft);
    if (raft.term === seen.ackedTerm && raft.log.lastIndex() < seen.ackedIndex) {
      broken(`acknowledged entries lost: ${node.id} had ${seen.ackedIndex}`);
    }
    if (raft.role.state !== seen.state || raft.term !== seen.term) this.changedRole(node, raft, seen);
    this.checkNewMessages(raft, seen);
    seen.term = raft.term;
    seen.vote = raft.vote;
    seen.committed = raft.log.committed;
    seen.state = raft.role.state;
  }

  /** Checks a node that has accepted a message. Call it after {@link afterStep}. */
  received(node: CheckedNode, message: Message, termBefore: number, voteBefore: bigint): void {
    if (node.raft !== undefined) checkFigure2(node.raft, message, termBefore, voteBefore);
  }

  private changedRole(node: CheckedNode, raft: Raft, seen: Observed): void {
    const { state } = raft.role;
    const config = halvesOf(raft);
    const begins = state === StateType.Candidate && raft.term > seen.term;
    if (begins && raft.settings.preVote && seen.toldToCampaignIn !== raft.term - 1) {
      this.elections.checkPreElection(raft, config);
    }
    if (!this.elections.checkLeader(raft, config, node.disk.hard)) return;
    this.log.checkLeaderCompleteness(raft);
    // Only the quorums of successive configurations overlap.
    const missed = this.log.committedChanges.filter((index) => index > node.disk.applied);
    assert(missed.length <= 1, `stale configuration: leader ${raft.id} has not applied ${missed.join(' and ')}`);
  }

  /**
   * Checks a new commit where it happens first. Only a leader may do that, for an entry that a quorum has on its disks.
   * From then on, no node without the entry could win an election, even if all nodes crashed and restarted now.
   */
  private checkFirstCommit(raft: Raft): void {
    const { log, id } = raft;
    const index = log.committed;
    const term = log.term(index);
    const config = halvesOf(raft);
    assert(raft.role.state === StateType.Leader, `commit by follower: ${id} commits ${term}/${index} first`);
    const disk = (node: bigint) => this.nodes.get(node)?.disk;
    const hasEntry = (node: bigint) => disk(node)?.hasEntry(index, term) === true;
    assert(isQuorum(config, hasEntry), `commit without quorum: ${id} commits ${term}/${index}`);
    for (const candidate of [...config.voters, ...config.votersOutgoing]) {
      if (hasEntry(candidate)) continue;
      const last = disk(candidate)?.lastEntryId();
      if (last === undefined) continue;
      const wouldVote = (node: bigint) => {
        const own = disk(node)?.lastEntryId();
        return own === undefined || isUpToDate(last, own);
      };
      assert(!isQuorum(config, wouldVote), `commit may be lost: ${candidate} could lead without ${term}/${index}`);
    }
  }

  /** Checks the messages that raft has created in this step. */
  private checkNewMessages(raft: Raft, seen: Observed): void {
    const { messages } = raft;
    for (let i = messages === seen.messages ? seen.messageCount : 0; i < messages.length; i++) {
      const message = messages[i] as Message;
      if (message.type === MessageType.MsgTimeoutNow) this.checkTransfer(raft, message.to);
    }
    seen.messages = messages;
    seen.messageCount = messages.length;
  }

  /** Checks that a node has all entries of the leader when it is told to campaign. */
  private checkTransfer(raft: Raft, to: bigint): void {
    const disk = this.nodes.get(to)?.disk;
    if (disk === undefined || disk.hard.term > raft.term) return;
    const { index, term } = raft.log.lastEntryId();
    assert(disk.hasEntry(index, term), `transfer: ${to} is told to campaign, but lacks ${term}/${index}`);
  }

  /** Checks a message that is about to be sent: everything that it acknowledges must be on the disk. */
  beforeSend(node: CheckedNode, message: Message): void {
    const { disk } = node;
    if (message.reject) return;
    if (message.type === MessageType.MsgVoteResp) this.elections.beforeSendingVote(message, disk.hard);
    else if (message.type === MessageType.MsgPreVoteResp) this.elections.beforeSendingPreVote(message);
    else if (message.type === MessageType.MsgAppResp) this.checkAcknowledgement(node, message);
  }

  private checkAcknowledgement({ id, disk, raft }: CheckedNode, { term, index }: Message): void {
    if (disk.hard.term < term) broken(`acknowledged but not durable: ${id} has not stored term ${term}`);
    if (disk.hard.term > term) return;
    if (disk.lastIndex() < index) broken(`acknowledged but not durable: ${id} has not stored ${index}`);
    const seen = this.seen.get(id);
    if (seen === undefined || raft?.term !== term) return;
    if (seen.ackedTerm === term && seen.ackedIndex >= index) return;
    seen.ackedTerm = term;
    seen.ackedIndex = index;
    if (raft.log.lastIndex() < index) broken(`acknowledged entries lost: ${id} had ${index}`);
  }
}
