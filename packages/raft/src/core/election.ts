import { unreachable } from '../assert.ts';
import { type Entry, EntryType } from '../entry.ts';
import { hex } from '../hex.ts';
import { draftMessage, type Message, MessageType, messageTypeName, voteResponseType } from '../message.ts';
import { sortedIds } from '../quorum/joint.ts';
import { VoteResult } from '../quorum/vote-result.ts';
import { NONE, StateType } from '../state.ts';
import type { RaftState } from './raft-state.ts';
import { broadcastAppend } from './replication.ts';

/** `transfer` is an election on request of the leader. It ignores the lease of the followers. */
export type CampaignType = 'pre-election' | 'election' | 'transfer';

/** The context in the vote requests of a transfer, as the protocol defines it. */
const campaignTransferContext = Uint8Array.from('CampaignTransfer', (char) => char.charCodeAt(0));

export function isCampaignTransfer(context: Uint8Array): boolean {
  return (
    context.length === campaignTransferContext.length && campaignTransferContext.every((byte, i) => context[i] === byte)
  );
}

/** Starts an election if this node may. */
export function hup(raft: RaftState, campaignType: CampaignType): void {
  const { logger } = raft;
  if (raft.role.state === StateType.Leader) {
    logger.debug?.(`${hex(raft.id)} ignoring MsgHup because already leader`);
    return;
  }
  if (!raft.isPromotable()) {
    logger.warn?.(`${hex(raft.id)} is unpromotable and can not campaign`);
    return;
  }
  // If a committed change is not applied yet, the node would count the votes of an outdated configuration.
  if (hasUnappliedConfChange(raft)) {
    logger.warn?.(
      `${hex(raft.id)} cannot campaign at term ${raft.term} since there are still pending configuration changes to apply`,
    );
    return;
  }
  logger.info?.(`${hex(raft.id)} is starting a new election at term ${raft.term}`);
  campaign(raft, campaignType);
}

function hasUnappliedConfChange(raft: RaftState): boolean {
  const { log, settings } = raft;
  if (log.applied >= log.committed) return false;
  const isChange = (entry: Entry) => entry.type !== EntryType.Normal;
  return log.scan(log.applied + 1, log.committed + 1, settings.maxCommittedSizePerReady, (entries) =>
    entries.some(isChange),
  );
}

function campaign(raft: RaftState, campaignType: CampaignType): void {
  if (!raft.isPromotable()) {
    // The callers have checked this already. Only a change that was applied since the pre-election can make a
    // difference.
    raft.logger.warn?.(`${hex(raft.id)} is unpromotable; campaign() should have been called`);
  }
  const isPreElection = campaignType === 'pre-election';
  if (isPreElection) raft.becomePreCandidate();
  else raft.becomeCandidate();
  const type = isPreElection ? MessageType.MsgPreVote : MessageType.MsgVote;
  const term = isPreElection ? raft.term + 1 : raft.term;
  for (const id of sortedIds(raft.voterIds())) {
    if (id === raft.id) {
      // The node's own vote counts like the others: as soon as it is durable.
      const own = draftMessage(voteResponseType(type), id);
      own.term = term;
      raft.send(own);
      continue;
    }
    const last = raft.log.lastEntryId();
    raft.logger.info?.(
      `${hex(raft.id)} [logterm: ${last.term}, index: ${last.index}] sent ${messageTypeName(type)} request to ` +
        `${hex(id)} at term ${raft.term}`,
    );
    const request = draftMessage(type, id);
    request.term = term;
    request.index = last.index;
    request.logTerm = last.term;
    if (campaignType === 'transfer') request.context = campaignTransferContext;
    raft.send(request);
  }
}

/** Handles MsgVote and MsgPreVote whose term is not lower than the current one. */
export function handleVoteRequest(raft: RaftState, message: Message): void {
  const isPreVote = message.type === MessageType.MsgPreVote;
  const canVote =
    // The node repeats the same vote,
    raft.vote === message.from ||
    // or it has not voted and knows no leader,
    (raft.vote === NONE && raft.lead === NONE) ||
    // or it is asked about a future term, which does not bind it.
    (isPreVote && message.term > raft.term);
  // Learners vote too: they may be voters already and not know it yet.
  const granted = canVote && raft.log.isUpToDate(message.logTerm, message.index);
  logVote(raft, message, granted ? 'cast' : 'rejected');
  const response = draftMessage(voteResponseType(message.type), message.from);
  // A grant has the term of the request, which this node may not have reached yet.
  response.term = granted ? message.term : raft.term;
  response.reject = !granted;
  raft.send(response);
  if (granted && !isPreVote) {
    raft.electionElapsed = 0;
    raft.vote = message.from;
  }
}

/** Logs `cast MsgVote for`, `rejected MsgVote from` or `ignored MsgVote from` with the last entries of both logs. */
export function logVote(raft: RaftState, message: Message, what: 'cast' | 'rejected' | 'ignored', suffix = ''): void {
  const { info } = raft.logger;
  if (info === undefined) return;
  const last = raft.log.lastEntryId();
  raft.logger.info?.(
    `${hex(raft.id)} [logterm: ${last.term}, index: ${last.index}, vote: ${hex(raft.vote)}] ${what} ` +
      `${messageTypeName(message.type)} ${what === 'cast' ? 'for' : 'from'} ${hex(message.from)} ` +
      `[logterm: ${message.logTerm}, index: ${message.index}] at term ${raft.term}${suffix}`,
  );
}

/** Counts a vote for this candidate or pre-candidate. */
export function handleVoteResponse(raft: RaftState, message: Message): void {
  const name = messageTypeName(message.type);
  raft.logger.info?.(
    `${hex(raft.id)} received ${name}${message.reject ? ' rejection' : ''} from ${hex(message.from)} at term ${raft.term}`,
  );
  raft.tracker.recordVote(message.from, !message.reject);
  const { granted, rejected, result } = raft.tracker.tallyVotes();
  raft.logger.info?.(`${hex(raft.id)} has received ${granted} ${name} votes and ${rejected} vote rejections`);
  switch (result) {
    case VoteResult.Won:
      if (raft.role.state === StateType.PreCandidate) {
        campaign(raft, 'election');
      } else {
        raft.becomeLeader();
        broadcastAppend(raft);
      }
      return;
    case VoteResult.Lost:
      // In a pre-election the response may have a higher term. The node does not use it, because that term may never
      // begin.
      raft.becomeFollower(raft.term, NONE);
      return;
    case VoteResult.Pending:
      return;
    default:
      unreachable(result);
  }
}
