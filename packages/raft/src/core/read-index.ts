import type { Entry } from '../entry.ts';
import { hex } from '../hex.ts';
import { draftMessage, type Message, MessageType } from '../message.ts';
import { jointVoteResult } from '../quorum/joint.ts';
import { VoteResult } from '../quorum/vote-result.ts';
import { NONE, StateType } from '../state.ts';
import { ReadOnlyOption } from './config.ts';
import type { RaftState } from './raft-state.ts';
import { PENDING_READS_MAX } from './read-only-queue.ts';
import { broadcastHeartbeatWith } from './replication.ts';
import type { LeaderRole } from './role.ts';

/** Handles a request for the index that a read must wait for (section 6.4 of the thesis). */
export function handleReadIndex(raft: RaftState, leader: LeaderRole, request: Message): void {
  if (!hasCommittedInTerm(raft)) {
    // Earlier leaders may have committed entries that this leader does not know to be committed yet.
    if (leader.postponedReads.length < PENDING_READS_MAX) leader.postponedReads.push(request);
    return;
  }
  startRead(raft, leader, request);
}

function hasCommittedInTerm(raft: RaftState): boolean {
  return raft.log.termOrZero(raft.log.committed) === raft.term;
}

/** Handles a request of the leader itself that can wait for the next heartbeats. */
export function queueReadIndex(raft: RaftState, request: Message): void {
  if (raft.role.state === StateType.Leader && hasCommittedInTerm(raft)) addRead(raft, raft.role, request);
}

function startRead(raft: RaftState, leader: LeaderRole, request: Message): void {
  if (addRead(raft, leader, request)) broadcastHeartbeatWith(raft, leader.reads.lastContext());
}

/** Returns whether the read waits for the responses to heartbeats. */
function addRead(raft: RaftState, leader: LeaderRole, request: Message): boolean {
  const index = raft.log.committed;
  // A single voter needs no confirmation, and a leader with a lease has one. A removed leader may also see a
  // configuration with one voter, but that voter is another node, which may be the leader by now.
  const isSoleVoter = raft.tracker.isSingleton() && raft.tracker.config.incoming.has(raft.id);
  const hasLease = raft.settings.readOnlyOption === ReadOnlyOption.LeaseBased && !leader.isLeaseVoid;
  if (isSoleVoter || hasLease || isConfirmedBySender(raft, request)) {
    sendReadIndex(raft, request, index);
    return false;
  }
  if (!leader.reads.add(request, index, raft.id)) {
    raft.logger.warn?.(`${hex(raft.id)} has ${leader.reads.count} reads waiting; dropping index reading msg`);
    return false;
  }
  return true;
}

/**
 * Tells whether the request itself proves what a heartbeat response would: that its sender was in this term after the
 * read began. If the sender and this leader are a quorum, no later leader was elected before the read.
 */
function isConfirmedBySender(raft: RaftState, { from, logTerm: senderTerm }: Message): boolean {
  if (senderTerm !== raft.term) return false;
  return jointVoteResult(raft.tracker.config, (id) => id === raft.id || id === from) === VoteResult.Won;
}

/** Starts the reads that were postponed until the first entry of the term is committed. */
export function releasePostponedReads(raft: RaftState, leader: LeaderRole): void {
  if (leader.postponedReads.length === 0) return;
  if (!hasCommittedInTerm(raft)) {
    raft.logger.error?.('pending MsgReadIndex should be released only after first commit in current term');
    return;
  }
  const requests = leader.postponedReads;
  leader.postponedReads = [];
  for (const request of requests) startRead(raft, leader, request);
}

/** Handles the response to a heartbeat that was sent to confirm reads. */
export function confirmReads(raft: RaftState, leader: LeaderRole, from: bigint, context: Uint8Array): void {
  const confirmed = leader.reads.acknowledge(from, context, raft.tracker.config);
  for (const { request, index } of confirmed) sendReadIndex(raft, request, index);
}

function sendReadIndex(raft: RaftState, request: Message, index: number): void {
  if (request.from === NONE || request.from === raft.id) {
    raft.readStates.push({ index, requestContext: (request.entries[0] as Entry).data });
    return;
  }
  const response = draftMessage(MessageType.MsgReadIndexResp, request.from);
  response.index = index;
  response.entries = request.entries;
  raft.send(response);
}
