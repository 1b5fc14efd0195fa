import type { Entry } from '../entry.ts';
import { proposalDropped, type RaftError } from '../errors.ts';
import { hex } from '../hex.ts';
import { draftMessage, type Message, MessageType } from '../message.ts';
import { NONE } from '../state.ts';
import { ReadOnlyOption } from './config.ts';
import { hup } from './election.ts';
import { propose } from './propose.ts';
import type { RaftState } from './raft-state.ts';
import { handleSnapshot } from './snapshot.ts';

/** Handles a message of the current term as a follower. */
export function stepFollower(raft: RaftState, message: Message): RaftError | undefined {
  switch (message.type) {
    case MessageType.MsgProp:
      // Forwarding would remove the term to which the proposal is bound.
      return message.term === 0 || raft.lead === NONE ? propose(raft, message.entries, message.from) : proposalDropped;
    case MessageType.MsgApp:
      recordLeader(raft, message.from);
      handleAppend(raft, message);
      return undefined;
    case MessageType.MsgHeartbeat:
      recordLeader(raft, message.from);
      handleHeartbeat(raft, message);
      return undefined;
    case MessageType.MsgSnap:
      recordLeader(raft, message.from);
      handleSnapshot(raft, message);
      return undefined;
    case MessageType.MsgTransferLeader:
      forward(raft, message, 'leader transfer msg');
      return undefined;
    case MessageType.MsgReadIndex:
      forward(raft, message, 'index reading msg');
      return undefined;
    case MessageType.MsgForgetLeader:
      forgetLeader(raft);
      return undefined;
    case MessageType.MsgTimeoutNow:
      raft.logger.info?.(
        `${hex(raft.id)} [term ${raft.term}] received MsgTimeoutNow from ${hex(message.from)} ` +
          'and starts an election to get leadership.',
      );
      // The node skips the pre-election: the leader has requested the election and gives up its leadership.
      hup(raft, 'transfer');
      return undefined;
    case MessageType.MsgReadIndexResp:
      handleReadIndexResponse(raft, message);
      return undefined;
    default:
      return undefined;
  }
}

function recordLeader(raft: RaftState, leader: bigint): void {
  raft.electionElapsed = 0;
  raft.lead = leader;
}

function forward(raft: RaftState, message: Message, what: string): void {
  if (raft.lead === NONE) {
    raft.logger.info?.(`${hex(raft.id)} no leader at term ${raft.term}; dropping ${what}`);
    return;
  }
  const forwarded = draftMessage(message.type, raft.lead);
  forwarded.from = message.from;
  forwarded.entries = message.entries;
  forwarded.context = message.context;
  // The field `term` must stay empty, or a follower that forwards the request would fail.
  if (message.type === MessageType.MsgReadIndex && message.from === NONE && raft.settings.confirmOwnReads)
    forwarded.logTerm = raft.term;
  raft.send(forwarded);
}

function forgetLeader(raft: RaftState): void {
  if (raft.settings.readOnlyOption === ReadOnlyOption.LeaseBased) {
    // After forgetting the leader, the node could vote during the lease on which reads depend.
    raft.logger.error?.('ignoring MsgForgetLeader due to ReadOnlyLeaseBased');
    return;
  }
  if (raft.lead === NONE) return;
  raft.logger.info?.(`${hex(raft.id)} forgetting leader ${hex(raft.lead)} at term ${raft.term}`);
  raft.lead = NONE;
}

function handleReadIndexResponse(raft: RaftState, message: Message): void {
  if (message.entries.length !== 1) {
    raft.logger.error?.(
      `${hex(raft.id)} invalid format of MsgReadIndexResp from ${hex(message.from)}, entries count: ${message.entries.length}`,
    );
    return;
  }
  raft.readStates.push({ index: message.index, requestContext: (message.entries[0] as Entry).data });
}

/** Appends entries from the leader (section 5.3). */
export function handleAppend(raft: RaftState, message: Message): void {
  const { log } = raft;
  const response = draftMessage(MessageType.MsgAppResp, message.from);
  if (message.index < log.committed) {
    // This is a late or repeated message. The committed entries are known to match.
    response.index = log.committed;
    raft.send(response);
    return;
  }
  const { committed } = log;
  const lastNew = log.maybeAppend(message.logTerm, message.index, message.entries, message.commit);
  if (lastNew !== undefined) {
    // A leader that needs the response repeats the message after the next heartbeat, when it no longer raises the
    // commit index.
    if (raft.settings.skipCommitAcks && message.entries.length === 0 && log.committed > committed) return;
    response.index = lastNew;
    raft.send(response);
    return;
  }
  raft.logger.debug?.(
    `${hex(raft.id)} [logterm: ${log.termOrZero(message.index)}, index: ${message.index}] rejected MsgApp ` +
      `[logterm: ${message.logTerm}, index: ${message.index}] from ${hex(message.from)}`,
  );
  // The logs can match only up to the last entry here whose term is not higher than the leader's term at that index.
  // The hint lets the leader skip all entries after it at once.
  const hint = log.findConflictByTerm(Math.min(message.index, log.lastIndex()), message.logTerm);
  response.index = message.index;
  response.reject = true;
  response.rejectHint = hint.index;
  response.logTerm = hint.term;
  raft.send(response);
}

export function handleHeartbeat(raft: RaftState, message: Message): void {
  raft.log.commitTo(message.commit);
  const response = draftMessage(MessageType.MsgHeartbeatResp, message.from);
  response.context = message.context;
  raft.send(response);
}
