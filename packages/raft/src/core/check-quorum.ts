import { hex } from '../hex.ts';
import { NONE } from '../state.ts';
import type { RaftState } from './raft-state.ts';

/** Makes a leader step down unless a quorum was active since the last check. */
export function checkQuorum(raft: RaftState): void {
  if (!raft.tracker.isQuorumActive()) {
    raft.logger.warn?.(`${hex(raft.id)} stepped down to follower since quorum is not active`);
    raft.becomeFollower(raft.term, NONE);
  }
  // A node that is still active responds to a heartbeat before the next check.
  for (const progress of raft.tracker.ordered) {
    if (progress.id !== raft.id) progress.recentActive = false;
  }
}
