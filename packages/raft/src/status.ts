import type { Raft } from './core/raft.ts';
import type { Entry } from './entry.ts';
import { hex } from './hex.ts';
import type { Message } from './message.ts';
import { type HardState, NONE, type Snapshot, type SoftState, StateType } from './state.ts';
import type { Configuration } from './tracker/configuration.ts';
import type { Progress } from './tracker/progress.ts';

/** The part of the status that does not depend on the number of nodes. */
export interface BasicStatus {
  /** The id of the node. */
  readonly id: bigint;
  /** The current term, vote and commit index, which may not be stored yet. */
  readonly hardState: HardState;
  /** The current leader and role. */
  readonly softState: SoftState;
  /** The highest index known to be applied. */
  readonly applied: number;
  /** The target of a running leadership transfer; 0 when there is none. */
  readonly leadTransferee: bigint;
}

/** The complete status of a node. It is a copy that does not change. */
export interface Status extends BasicStatus {
  /** The configuration in force. */
  readonly config: Configuration;
  /**
   * The progress of each node, including the leader itself, in ascending order of ids. The map is empty on nodes that
   * are not the leader.
   */
  readonly progress: ReadonlyMap<bigint, Progress>;
}

/** The inner state of a node, for debuggers and visualisations. It is a copy that does not change. */
export interface Inspection {
  /** The ticks since the last message of the leader; on a leader, since the last quorum check. */
  readonly electionElapsed: number;
  /** The number of ticks at which a follower or candidate starts an election. */
  readonly electionTimeout: number;
  /**
   * The index of the first entry that is not known to be stored. If all entries are stored, this is the index of the
   * next entry.
   */
  readonly unstableOffset: number;
  /** The entries from `unstableOffset` on. They replace the entries of the storage. */
  readonly unstableEntries: readonly Entry[];
  /** The snapshot that is not known to be stored. It replaces the whole storage. */
  readonly unstableSnapshot: Snapshot | undefined;
  /** The messages that wait for the next Ready, including the node's acknowledgements to itself. */
  readonly messages: readonly Message[];
  /** The confirmed reads that wait for the next Ready. */
  readonly readIndexes: readonly number[];
}

export function inspectionOf(raft: Raft): Inspection {
  const { unstable } = raft.log;
  return {
    electionElapsed: raft.electionElapsed,
    electionTimeout: raft.randomizedElectionTimeout,
    unstableOffset: unstable.offset,
    unstableEntries: unstable.count === 0 ? [] : unstable.slice(unstable.offset, unstable.end),
    unstableSnapshot: unstable.snapshot,
    messages: [...raft.messages, ...raft.messagesAfterAppend],
    readIndexes: raft.readStates.map(({ index }) => index),
  };
}

export function basicStatusOf(raft: Raft): BasicStatus {
  return {
    id: raft.id,
    hardState: raft.hardState(),
    softState: raft.softState(),
    applied: raft.log.applied,
    leadTransferee: raft.role.state === StateType.Leader ? raft.role.transferee : NONE,
  };
}

export function statusOf(raft: Raft): Status {
  const progress = new Map<bigint, Progress>();
  if (raft.role.state === StateType.Leader) {
    for (const one of raft.tracker.ordered) progress.set(one.id, one.clone());
  }
  // The fields are listed one by one, because the spread operator takes longer than everything else here.
  const { id, hardState, softState, applied, leadTransferee } = basicStatusOf(raft);
  return { id, hardState, softState, applied, leadTransferee, config: raft.tracker.config, progress };
}

/** Converts the status to the JSON of etcd's debug endpoint, with hexadecimal ids. */
export function statusToJson(status: Status): string {
  const progress: Record<string, { match: number; next: number; state: string }> = {};
  for (const { id, match, next, state } of status.progress.values()) progress[hex(id)] = { match, next, state };
  const { hardState, softState } = status;
  return JSON.stringify({
    id: hex(status.id),
    term: hardState.term,
    vote: hex(hardState.vote),
    commit: hardState.commit,
    lead: hex(softState.leader),
    raftState: softState.state,
    applied: status.applied,
    progress,
    leadtransferee: hex(status.leadTransferee),
  });
}
