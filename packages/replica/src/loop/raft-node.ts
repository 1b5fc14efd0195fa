import type { Logger, Random } from '@quorate/base';
import { type RaftConfig, RawNode, type Storage } from '@quorate/raft';
import { raftLogger } from './raft-logger.ts';

const heartbeatTick = 1;
/** The size of the entries in one append message. */
const messageBytesMax = 512 * 1024;
/** The size of the committed entries that wait to be applied. The replica applies them in slices. */
const applyBytesMax = 16 * 1024 * 1024;
const inflightMessagesMax = 512;
/**
 * The size of the entries that are sent to a member and not acknowledged. etcd limits only the number of messages: up
 * to 512, of up to 1.5 MiB each, may wait for a member that does not respond. This limit is far above what a network
 * with a round trip of 100 ms can use.
 */
const inflightBytesMax = 64 * 1024 * 1024;
/** The size of the entries that are proposed and not committed. */
const uncommittedBytesMax = 512 * 1024 * 1024;

export interface RaftNodeDeps {
  readonly random: Random;
  readonly logger: Logger;
  readonly raftStorage: Storage;
}

export interface RaftNodeOptions {
  readonly memberId: bigint;
  readonly electionMs: number;
  readonly heartbeatMs: number;
  readonly preVote: boolean;
  readonly stepDownOnRemoval?: boolean;
  readonly logsDebug?: boolean;
  /**
   * The state machine may store an entry as soon as it has applied the entry, so the log must store the entry first.
   */
  readonly appliesAfterSync?: boolean;
  /** Lowers the size of the entries that are sent to a member and not acknowledged. */
  readonly inflightBytesMax?: number;
  /** Raft applies the entries after this index. By default it applies all entries of the storage. */
  readonly appliedIndex?: number | undefined;
}

/** Creates the raft node that a replica drives. */
export function makeRaftNode(deps: RaftNodeDeps, options: RaftNodeOptions): RawNode {
  return new RawNode(raftConfigOf(deps, options));
}

export function raftConfigOf(deps: RaftNodeDeps, options: RaftNodeOptions): RaftConfig {
  return {
    id: options.memberId,
    electionTick: Math.floor(options.electionMs / options.heartbeatMs),
    heartbeatTick,
    storage: deps.raftStorage,
    random: deps.random,
    applied: options.appliedIndex ?? 0,
    maxSizePerMsg: messageBytesMax,
    maxCommittedSizePerReady: applyBytesMax,
    maxUncommittedEntriesSize: uncommittedBytesMax,
    maxInflightMsgs: inflightMessagesMax,
    maxInflightBytes: Math.min(inflightBytesMax, options.inflightBytesMax ?? inflightBytesMax),
    asyncStorageWrites: true,
    applyUnstable: options.appliesAfterSync !== true,
    checkQuorum: true,
    skipCommitAcks: true,
    confirmOwnReads: true,
    bindProposalsToTerm: true,
    preVote: options.preVote,
    stepDownOnRemoval: options.stepDownOnRemoval === true,
    logger: raftLogger(deps.logger, options.logsDebug === true),
  };
}
