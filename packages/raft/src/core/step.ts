import { unreachable } from '../assert.ts';
import { entriesSize, payloadsSize } from '../entry.ts';
import type { RaftError } from '../errors.ts';
import { hex } from '../hex.ts';
import { draftMessage, type Message, MessageType, messageTypeName } from '../message.ts';
import { NONE, StateType } from '../state.ts';
import { stepCandidate } from './candidate.ts';
import { handleVoteRequest, hup, isCampaignTransfer, logVote } from './election.ts';
import { stepFollower } from './follower.ts';
import { stepLeader } from './leader.ts';
import type { RaftState } from './raft-state.ts';

/** Handles a message: first its term, then the types that all roles handle in the same way, then the others by role. */
export function step(raft: RaftState, message: Message): RaftError | undefined {
  if (message.term > raft.term) {
    if (!handleHigherTerm(raft, message)) return undefined;
  } else if (message.term < raft.term && message.term !== 0) {
    handleLowerTerm(raft, message);
    return undefined;
  }
  switch (message.type) {
    case MessageType.MsgHup:
      hup(raft, raft.settings.preVote ? 'pre-election' : 'election');
      return undefined;
    case MessageType.MsgStorageAppendResp:
      handleAppended(raft, message);
      return undefined;
    case MessageType.MsgStorageApplyResp:
      handleApplied(raft, message);
      return undefined;
    case MessageType.MsgVote:
    case MessageType.MsgPreVote:
      handleVoteRequest(raft, message);
      return undefined;
    default:
      return stepRole(raft, message);
  }
}

function stepRole(raft: RaftState, message: Message): RaftError | undefined {
  const { role } = raft;
  switch (role.state) {
    case StateType.Leader:
      return stepLeader(raft, role, message);
    case StateType.Follower:
      return stepFollower(raft, message);
    case StateType.Candidate:
    case StateType.PreCandidate:
      return stepCandidate(raft, message);
    default:
      return unreachable(role);
  }
}

/**
 * Handles a message with a higher term, which usually makes the node a follower. Returns false when the message must be
 * ignored.
 */
function handleHigherTerm(raft: RaftState, message: Message): boolean {
  const { type } = message;
  const { electionTick, checkQuorum: hasLease } = raft.settings;
  if (type === MessageType.MsgVote || type === MessageType.MsgPreVote) {
    // A node with an active leader does not vote for another one (section 4.2.3 of the thesis), unless the leader has
    // requested it.
    const inLease = hasLease && raft.lead !== NONE && raft.electionElapsed < electionTick;
    if (inLease && !isCampaignTransfer(message.context)) {
      const remaining = electionTick - raft.electionElapsed;
      logVote(raft, message, 'ignored', `: lease is not expired (remaining ticks: ${remaining})`);
      return false;
    }
  }
  // A pre-vote asks about a term that has not begun, and a grant repeats that term. A rejection has a real term.
  if (type === MessageType.MsgPreVote || (type === MessageType.MsgPreVoteResp && !message.reject)) return true;
  raft.logger.info?.(
    `${hex(raft.id)} [term: ${raft.term}] received a ${messageTypeName(type)} message with higher term from ` +
      `${hex(message.from)} [term: ${message.term}]`,
  );
  const fromLeader = type === MessageType.MsgApp || type === MessageType.MsgHeartbeat || type === MessageType.MsgSnap;
  raft.becomeFollower(message.term, fromLeader ? message.from : NONE);
  return true;
}

/**
 * Ignores a message with a lower term, or responds with the current term when the sender would not learn it otherwise.
 */
function handleLowerTerm(raft: RaftState, message: Message): void {
  const { type } = message;
  const { checkQuorum: hasLease, preVote } = raft.settings;
  const fromLeader = type === MessageType.MsgHeartbeat || type === MessageType.MsgApp;
  if (fromLeader && (hasLease || preVote)) {
    // While this node was partitioned, it may have raised its term. Now it neither follows the leader, whose term is
    // lower, nor gets votes, because of the leases. This response makes the leader step down, and a normal election
    // follows.
    raft.send(draftMessage(MessageType.MsgAppResp, message.from));
  } else if (type === MessageType.MsgPreVote) {
    // Without a response, pre-candidates with an older term could ask forever, and could deadlock with the nodes of
    // this term.
    logVote(raft, message, 'rejected');
    const response = draftMessage(MessageType.MsgPreVoteResp, message.from);
    response.term = raft.term;
    response.reject = true;
    raft.send(response);
  } else if (type === MessageType.MsgStorageAppendResp) {
    // Entries that were stored in an older term may have been overwritten since, and then stored again with the same
    // content. The same entry would count as stable while it is being written for the second time. A snapshot cannot be
    // overwritten.
    if (message.index !== 0) {
      raft.logger.info?.(
        `${hex(raft.id)} [term: ${raft.term}] ignored entry appends from a ${messageTypeName(type)} message ` +
          `with lower term [term: ${message.term}]`,
      );
    }
    if (message.snapshot !== undefined) raft.appliedSnapshot(message.snapshot);
  } else {
    raft.logger.info?.(
      `${hex(raft.id)} [term: ${raft.term}] ignored a ${messageTypeName(type)} message with lower term from ` +
        `${hex(message.from)} [term: ${message.term}]`,
    );
  }
}

/** Handles the report that entries or a snapshot are durable. */
function handleAppended(raft: RaftState, message: Message): void {
  if (message.index !== 0) raft.log.unstable.stableTo(message.index, message.logTerm);
  if (message.snapshot !== undefined) raft.appliedSnapshot(message.snapshot);
}

/** Handles the report that committed entries are applied. */
function handleApplied(raft: RaftState, message: Message): void {
  const last = message.entries[message.entries.length - 1];
  if (last === undefined) return;
  const limited = raft.settings.maxCommittedSizePerReady !== Number.POSITIVE_INFINITY;
  raft.appliedTo(last.index, limited ? entriesSize(message.entries) : 0);
  raft.reduceUncommitted(payloadsSize(message.entries));
}
