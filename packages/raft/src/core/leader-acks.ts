import { unreachable } from '../assert.ts';
import { hex } from '../hex.ts';
import type { Message } from '../message.ts';
import { type Progress, ProgressState } from '../tracker/progress.ts';
import type { RaftState } from './raft-state.ts';
import { confirmReads, releasePostponedReads } from './read-index.ts';
import { broadcastAppend, maybeSendAppend, sendAppend, sendTimeoutNow } from './replication.ts';
import type { LeaderRole } from './role.ts';

/** Handles the response of a node that has accepted or rejected entries (section 5.3). */
export function handleAppendResponse(raft: RaftState, leader: LeaderRole, from: Progress, message: Message): void {
  from.recentActive = true;
  if (message.reject) {
    handleRejection(raft, from, message);
    return;
  }
  // Even an acknowledgement without a new index ends the probing, because it shows where the logs match.
  const endsProbe = from.match === message.index && from.state === ProgressState.Probe;
  if (!from.maybeUpdate(message.index) && !endsProbe) return;
  advanceState(raft, from, message.index);
  if (raft.maybeCommit()) {
    releasePostponedReads(raft, leader);
    broadcastAppend(raft);
  } else if (from.id !== raft.id && from.canBumpCommit(raft.log.committed)) {
    // The node has this index, but does not know that it is committed.
    sendAppend(raft, from);
  }
  if (from.id !== raft.id) {
    // The window may now have space for several messages.
    while (maybeSendAppend(raft, from, false));
  }
  if (from.id === leader.transferee && from.match === raft.log.lastIndex()) {
    raft.logger.info?.(`${hex(raft.id)} sent MsgTimeoutNow to ${hex(from.id)} after received MsgAppResp`);
    sendTimeoutNow(raft, leader, from.id);
  }
}

/**
 * Moves back to the index at which the logs can match. The follower's hint is its last entry whose term is not higher
 * than the term at the rejected index. The leader then also skips all its entries with a higher term than the hint. So
 * it needs one round for each term in which the logs differ, and not one for each entry.
 */
function handleRejection(raft: RaftState, from: Progress, message: Message): void {
  raft.logger.debug?.(
    `${hex(raft.id)} received MsgAppResp(rejected, hint: (index ${message.rejectHint}, term ${message.logTerm})) ` +
      `from ${hex(from.id)} for index ${message.index}`,
  );
  const next =
    message.logTerm > 0 ? raft.log.findConflictByTerm(message.rejectHint, message.logTerm).index : message.rejectHint;
  if (!from.maybeDecrease(message.index, next)) return;
  raft.logger.debug?.(`${hex(raft.id)} decreased progress of ${hex(from.id)} to [${from}]`);
  if (from.state === ProgressState.Replicate) from.becomeProbe();
  sendAppend(raft, from);
}

function advanceState(raft: RaftState, from: Progress, index: number): void {
  switch (from.state) {
    case ProgressState.Probe:
      from.becomeReplicate();
      return;
    case ProgressState.Snapshot:
      // The log contains the next entry for the node again: it has installed the snapshot, or caught up in another way.
      if (from.match + 1 < raft.log.firstIndex()) return;
      raft.logger.debug?.(
        `${hex(raft.id)} recovered from needing snapshot, resumed sending replication messages to ${hex(from.id)} [${from}]`,
      );
      // becomeProbe() uses the index of the pending snapshot.
      from.becomeProbe();
      from.becomeReplicate();
      return;
    case ProgressState.Replicate:
      from.inflights.freeUpTo(index);
      return;
    default:
      unreachable(from.state);
  }
}

export function handleHeartbeatResponse(raft: RaftState, leader: LeaderRole, from: Progress, message: Message): void {
  from.recentActive = true;
  from.appendsPaused = false;
  // When the window is full, this message is empty. The response shows whether the messages in the window were lost.
  if (from.match < raft.log.lastIndex() || from.state === ProgressState.Probe) sendAppend(raft, from);
  if (message.context.length > 0) confirmReads(raft, leader, from.id, message.context);
}

/** Handles the application's report about sending a snapshot. */
export function handleSnapshotStatus(raft: RaftState, to: Progress, failed: boolean): void {
  if (to.state !== ProgressState.Snapshot) return;
  // Without a pending snapshot, probing starts after the last match again.
  if (failed) to.pendingSnapshot = 0;
  to.becomeProbe();
  raft.logger.debug?.(
    `${hex(raft.id)} snapshot ${failed ? 'failed' : 'succeeded'}, resumed sending replication messages to ` +
      `${hex(to.id)} [${to}]`,
  );
  // After a success the node sends its acknowledgement by itself; after a failure the leader waits for a heartbeat.
  to.appendsPaused = true;
}

/** Handles the report that the application could not send to a node: the messages in flight are most likely lost. */
export function handleUnreachable(raft: RaftState, to: Progress): void {
  if (to.state === ProgressState.Replicate) to.becomeProbe();
  raft.logger.debug?.(`${hex(raft.id)} failed to send message to ${hex(to.id)} because it is unreachable [${to}]`);
}
