/** The parts that the server, the library and the playground share. This module is not published. */

export { entryEncoder, entryHeaderBytes } from './library/format/entries.ts';
export { DirectoryMonitor } from './log/directory-monitor.ts';
export { GuardedDisk } from './log/guarded-disk.ts';
export { PackedStorage } from './log/packed-storage.ts';
export { findSnapshots, type RaftLog, raftStorageOf, type Snapshots } from './log/recovery.ts';
export { SizeMarks } from './log/size-marks.ts';
export { SkippedLog } from './log/skipped-log.ts';
export { compactEveryBytesDefault, type SnapshotPolicy, Snapshotter } from './log/snapshotter.ts';
export { SpilledLog } from './log/spilled-log.ts';
export type {
  AppliedConfChange,
  AppliedEntries,
  AppliedRequest,
  RaftStatus,
  RoleStatus,
  StateMachine,
} from './loop/contract.ts';
export { defaultLimits } from './loop/contract.ts';
export { leaderLeaseShare } from './loop/failover.ts';
export type { Connection } from './loop/fair-queue.ts';
export {
  InitialElectionTickAdvance,
  type InitialElectionTickAdvanceOptions,
} from './loop/initial-election-tick-advance.ts';
export { LeaderConfirmation } from './loop/leader-confirmation.ts';
export { type LinearizableReads, readBarrier } from './loop/linearizable-reads.ts';
export { noPeers } from './loop/no-peers.ts';
export {
  type FailureName,
  type Failures,
  failureNames,
  type PendingRead,
  type ProposalOutcome,
} from './loop/outcomes.ts';
export { type EntryEncoder, Proposer } from './loop/proposer.ts';
export { makeRaftNode, raftConfigOf } from './loop/raft-node.ts';
export { sortMessages } from './loop/ready-messages.ts';
export { Replica } from './loop/replica.ts';
export { noReplicaMetrics, type ReplicaMetrics } from './loop/replica-metrics.ts';
export { RequestIds } from './loop/request-ids.ts';
export { type LogStatus, LogStatusFile } from './lost-log/log-status.ts';
export { LostLogGuard } from './lost-log/lost-log-guard.ts';
export type { ListedMember } from './lost-log/member-lists.ts';
export { SpeedMonitor } from './speed/speed-monitor.ts';
