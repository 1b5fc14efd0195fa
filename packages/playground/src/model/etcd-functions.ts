import type { FunctionName } from './functions.ts';

/**
 * The files and functions of etcd, and the steps that do their work. A test compares them with
 * docs/from-etcd-source.md.
 */
const counterparts: Readonly<Record<string, Readonly<Record<string, readonly FunctionName[]>>>> = {
  'bootstrap.go': {
    'RawNode.Bootstrap': ['bootstrap'],
  },
  'rawnode.go': {
    'RawNode.Ready': ['RawNode.ready'],
    'RawNode.Tick': ['Raft.tick'],
  },
  'raft.go': {
    'raft.Step': ['Raft.step', 'handleHigherTerm', 'handleLowerTerm', 'handleAppended', 'handleVoteRequest', 'propose'],
    'raft.becomePreCandidate': ['Raft.becomePreCandidate'],
    'raft.becomeCandidate': ['Raft.becomeCandidate'],
    'raft.becomeLeader': ['Raft.becomeLeader'],
    'raft.maybeCommit': ['Raft.maybeCommit'],
    'raft.appliedTo': ['Raft.appliedTo'],
    'raft.hup': ['hup'],
    'raft.poll': ['handleVoteResponse'],
    stepLeader: [
      'checkQuorum',
      'handleAppendResponse',
      'handleRejection',
      'handleHeartbeatResponse',
      'handleUnreachable',
      'handleSnapshotStatus',
      'handleReadIndex',
      'handleTransfer',
    ],
    'raft.handleAppendEntries': ['handleAppend'],
    'raft.handleHeartbeat': ['handleHeartbeat'],
    stepFollower: ['handleReadIndexResponse', 'forward', 'forwardProposal'],
    'raft.bcastHeartbeat': ['broadcastHeartbeat'],
    'raft.maybeSendSnapshot': ['maybeSendSnapshot'],
    'raft.appendEntry': ['appendAndAcknowledge'],
    sendMsgReadIndexResponse: ['startRead'],
    'raft.handleSnapshot': ['handleSnapshot'],
    'raft.applyConfChange': ['applyConfChange'],
  },
  'read_only.go': {
    'readOnly.maybeAdvance': ['confirmReads'],
  },
  'log.go': {
    'raftLog.maybeCommit': ['RaftLog.maybeCommit'],
  },
  'log_unstable.go': {
    'unstable.truncateAndAppend': ['Unstable.truncateAndAppend'],
    'unstable.stableTo': ['Unstable.stableTo'],
  },
  'etcdserver/v3_server.go': {
    'EtcdServer.processInternalRaftRequestOnce': ['Replica.propose', 'Proposer.complete', 'WaitingCalls.fail'],
  },
  'etcdserver/read/read.go': {
    'Read.LinearizableReadNotify': ['Replica.linearizableRead'],
    'Read.LinearizableReadLoop': ['PendingReads.applied', 'PendingReads.fail'],
  },
  'etcdserver/server.go': {
    'EtcdServer.Process': ['ReplicaLoop.receive'],
    'EtcdServer.apply': ['ApplyQueue.apply'],
    'EtcdServer.applySnapshot': ['ApplyQueue.install'],
    'EtcdServer.compactRaftLog': ['Snapshotter.compactMemory'],
  },
  'etcdserver/raft.go': {
    'raftNode.start': ['ReplicaLoop.processReady', 'ReplicaLoop.deliver', 'ReplicaLoop.fail'],
  },
  'storage/wal/wal.go': {
    Create: ['Wal.create'],
    'WAL.ReadAll': ['Wal.open'],
    'WAL.Save': ['Wal.append'],
    'WAL.sync': ['Wal.flush'],
    'WAL.SaveSnapshot': ['Wal.saveSnapshot'],
  },
};

export interface EtcdFunction {
  readonly name: string;
  readonly file: string;
}

/** Only the simulated disk has no counterpart. */
export const etcdFunctions: ReadonlyMap<FunctionName, EtcdFunction> = new Map(
  Object.entries(counterparts).flatMap(([file, functions]) =>
    Object.entries(functions).flatMap(([name, ours]) => ours.map((our) => [our, { name, file }] as const)),
  ),
);
