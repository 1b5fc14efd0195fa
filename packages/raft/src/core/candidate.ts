import type { RaftError } from '../errors.ts';
import { hex } from '../hex.ts';
import { type Message, MessageType } from '../message.ts';
import { StateType } from '../state.ts';
import { handleVoteResponse } from './election.ts';
import { handleAppend, handleHeartbeat } from './follower.ts';
import { propose } from './propose.ts';
import type { RaftState } from './raft-state.ts';
import { handleSnapshot } from './snapshot.ts';

/** Handles a message of the current term as a candidate or pre-candidate. */
export function stepCandidate(raft: RaftState, message: Message): RaftError | undefined {
  const isPreCandidate = raft.role.state === StateType.PreCandidate;
  switch (message.type) {
    case MessageType.MsgProp:
      return propose(raft, message.entries, message.from);
    case MessageType.MsgApp:
    case MessageType.MsgHeartbeat:
    case MessageType.MsgSnap:
      // Another node has won the election of this term.
      raft.becomeFollower(message.term, message.from);
      if (message.type === MessageType.MsgApp) handleAppend(raft, message);
      else if (message.type === MessageType.MsgHeartbeat) handleHeartbeat(raft, message);
      else handleSnapshot(raft, message);
      return undefined;
    case MessageType.MsgVoteResp:
      // A response to the other kind of request belongs to the previous campaign.
      if (!isPreCandidate) handleVoteResponse(raft, message);
      return undefined;
    case MessageType.MsgPreVoteResp:
      // A grant has the term of the request. A late grant for the previous campaign, which led to the current term, is
      // not valid for the next term. A rejection has the term of the node that rejects.
      if (isPreCandidate && (message.reject || message.term === raft.term + 1)) handleVoteResponse(raft, message);
      return undefined;
    case MessageType.MsgTimeoutNow:
      raft.logger.debug?.(
        `${hex(raft.id)} [term ${raft.term} state ${raft.role.state}] ignored MsgTimeoutNow from ${hex(message.from)}`,
      );
      return undefined;
    default:
      return undefined;
  }
}
