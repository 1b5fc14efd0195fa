import type { Membership } from '../confchange/changer.ts';
import type { RaftLog } from '../log/raft-log.ts';
import type { RaftLogger } from '../logger.ts';
import type { Message, MessageDraft } from '../message.ts';
import type { ReadState, Snapshot } from '../state.ts';
import type { TraceDetails, TraceEventName } from '../trace.ts';
import type { ProgressTracker } from '../tracker/progress-tracker.ts';
import type { Settings } from './config.ts';
import type { Role } from './role.ts';

/**
 * Describes the part of a node that the message handlers use. The class `Raft` implements it and documents its members.
 */
export interface RaftState {
  readonly id: bigint;
  readonly settings: Settings;
  readonly logger: RaftLogger;
  readonly log: RaftLog;
  readonly tracker: ProgressTracker;
  readonly term: number;
  vote: bigint;
  lead: bigint;
  readonly role: Role;
  isLearner: boolean;
  superseded: Membership | undefined;
  readonly messagesAfterAppend: Message[];
  readonly readStates: ReadState[];
  electionElapsed: number;
  voterIds(): Set<bigint>;
  isPromotable(): boolean;
  restoreConfState(confState: Snapshot['metadata']['confState']): void;
  send(message: MessageDraft): void;
  becomeFollower(term: number, lead: bigint): void;
  becomePreCandidate(): void;
  becomeCandidate(): void;
  becomeLeader(): void;
  maybeCommit(): boolean;
  appliedTo(index: number, bytes: number): void;
  appliedSnapshot(snapshot: Snapshot): void;
  reduceUncommitted(payload: number): void;
  trace(name: TraceEventName, details?: TraceDetails): void;
}
