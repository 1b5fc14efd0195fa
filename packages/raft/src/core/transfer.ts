import { hex } from '../hex.ts';
import { NONE } from '../state.ts';
import type { Progress } from '../tracker/progress.ts';
import type { RaftState } from './raft-state.ts';
import { sendAppend, sendTimeoutNow } from './replication.ts';
import type { LeaderRole } from './role.ts';

/**
 * Transfers the leadership to a node: it sends missing entries, then tells the node to start an election (section 3.10
 * of the thesis).
 */
export function handleTransfer(raft: RaftState, leader: LeaderRole, to: Progress): void {
  const { logger } = raft;
  const self = hex(raft.id);
  if (to.isLearner) {
    logger.debug?.(`${self} is learner. Ignored transferring leadership`);
    return;
  }
  if (leader.transferee === to.id) {
    logger.info?.(
      `${self} [term ${raft.term}] transfer leadership to ${hex(to.id)} is in progress, ` +
        `ignores request to same node ${hex(to.id)}`,
    );
    return;
  }
  if (leader.transferee !== NONE) {
    logger.info?.(`${self} [term ${raft.term}] abort previous transferring leadership to ${hex(leader.transferee)}`);
    leader.transferee = NONE;
  }
  if (to.id === raft.id) {
    logger.debug?.(`${self} is already leader. Ignored transferring leadership to self`);
    return;
  }
  logger.info?.(`${self} [term ${raft.term}] starts to transfer leadership to ${hex(to.id)}`);
  // The transfer has one election timeout, which tickLeader() checks.
  raft.electionElapsed = 0;
  leader.transferee = to.id;
  if (to.match === raft.log.lastIndex()) {
    sendTimeoutNow(raft, leader, to.id);
    logger.info?.(
      `${self} sends MsgTimeoutNow to ${hex(to.id)} immediately as ${hex(to.id)} already has up-to-date log`,
    );
  } else {
    sendAppend(raft, to);
  }
}
