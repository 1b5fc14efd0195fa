import { RaftError } from '../errors.ts';
import type { Storage } from '../log/storage.ts';
import { type RaftLogger, silentLogger } from '../logger.ts';
import type { RandomSource } from '../random.ts';
import { isLocalTarget, NONE } from '../state.ts';
import type { RaftTracer } from '../trace.ts';

/**
 * Selects how a leader makes sure that it is still the leader before it confirms a read (section 6.4 of the thesis).
 */
export const ReadOnlyOption = {
  /** A quorum confirms each batch of reads with its responses to a heartbeat. */
  Safe: 'safe',
  /**
   * Reads depend on the leader's lease, and therefore on clocks that run at the same speed. If the clocks run at
   * different speeds, a read may be stale. This option needs `checkQuorum` (section 6.4.1 of the thesis).
   */
  LeaseBased: 'lease-based',
} as const;
export type ReadOnlyOption = (typeof ReadOnlyOption)[keyof typeof ReadOnlyOption];

/**
 * The configuration of a node. Times are in ticks, which the application generates. Sizes are in bytes as `entrySize`
 * counts them, unless stated otherwise; Infinity means no limit. All nodes of a cluster should have the same
 * `electionTick`, `heartbeatTick`, `checkQuorum` and `preVote`.
 */
export interface RaftConfig {
  /** The id of this node. The id must not be 0, 2^64-2 or 2^64-1. */
  readonly id: bigint;
  /**
   * The number of ticks without a message from the leader after which a node starts an election. Each time, the node
   * adds a random number of ticks below `electionTick`, so that not all nodes start an election at once (section 5.2 of
   * the Raft paper). The value must be greater than `heartbeatTick`.
   */
  readonly electionTick: number;
  /**
   * The number of ticks between heartbeats of a leader. It must be greater than 0; a tenth of `electionTick` is usual.
   */
  readonly heartbeatTick: number;
  /** The stored log. The constructor reads the state, and the node reads entries, terms and snapshots later. */
  readonly storage: Storage;
  /** The source of random numbers for election timeouts. */
  readonly random: RandomSource;
  /**
   * The last index that was applied before a restart. Entries up to this index are not returned again. The value must
   * be between `firstIndex() - 1` of the storage and the stored commit index. The default is `firstIndex() - 1`.
   */
  readonly applied?: number;
  /**
   * If true, the application stores and applies entries asynchronously. `Ready.messages` then contains this work as
   * messages to local threads. The application must not call `advance`. Default false.
   */
  readonly asyncStorageWrites?: boolean;
  /**
   * With asynchronous storage writes, a committed entry is returned to be applied before this node has stored the
   * entry. A slow disk then does not delay the results. The application must not make its state durable before the
   * entries. Default false.
   */
  readonly applyUnstable?: boolean;
  /**
   * Limits the size of the entries in one append message. A larger entry is still sent, alone. With 0 each message has
   * one entry. Default Infinity.
   */
  readonly maxSizePerMsg?: number;
  /**
   * Limits the size of the committed entries that are returned but not applied yet. A larger entry is still returned,
   * alone. Default: `maxSizePerMsg`.
   */
  readonly maxCommittedSizePerReady?: number;
  /**
   * Limits the payload (only the data) that a leader has accepted and not applied yet. Proposals above the limit are
   * dropped. When nothing is pending, one proposal of any size is accepted. With 0, and by default, there is no limit.
   */
  readonly maxUncommittedEntriesSize?: number;
  /** Limits the append messages that a follower has not acknowledged. It must be greater than 0; 256 is usual. */
  readonly maxInflightMsgs: number;
  /**
   * Limits the payload (only the data) that a follower has not acknowledged. The message that exceeds the limit is
   * still sent. If you set this limit, also set `maxSizePerMsg`, to the same or a smaller value. With 0, and by
   * default, there is no limit.
   */
  readonly maxInflightBytes?: number;
  /**
   * A leader steps down when it has no contact with a quorum for an election timeout (section 6.2 of the thesis), and
   * followers of an active leader ignore vote requests (section 4.2.3). Default false.
   */
  readonly checkQuorum?: boolean;
  /**
   * Before an election, a node asks whether it could win, so that a node that was partitioned does not disrupt the
   * cluster (section 9.6 of the thesis). Default false.
   */
  readonly preVote?: boolean;
  /** Selects how the leader confirms reads. Default `Safe`. */
  readonly readOnlyOption?: ReadOnlyOption;
  /** The logger of the node. By default nothing is logged. */
  readonly logger?: RaftLogger;
  /** Followers drop proposals and do not forward them to the leader. Default false. */
  readonly disableProposalForwarding?: boolean;
  /**
   * Accepts configuration changes that do not fit the current configuration. Set this option only if the application
   * checks the changes itself. Default false.
   */
  readonly disableConfChangeValidation?: boolean;
  /**
   * A leader steps down when it applies a change that removes the leader or makes it a learner. By default the leader
   * continues, without counting itself for the quorum, until another leader is elected (section 4.2.2 of the thesis).
   */
  readonly stepDownOnRemoval?: boolean;
  /**
   * A follower does not acknowledge an append message that only raises its commit index. Any leader tolerates this: the
   * leader does not need the acknowledgement, and treats it as a lost message. Default false.
   */
  readonly skipCommitAcks?: boolean;
  /**
   * A follower adds its term to its read index requests. If the follower and the leader of that term together form a
   * quorum, the leader responds without a round of heartbeats. This is the case in a cluster of three voters. Leaders
   * of etcd's raft ignore the term. Default false.
   */
  readonly confirmOwnReads?: boolean;
  /**
   * A follower adds its term to the normal entries that it proposes, so they are appended in that term or never. Nodes
   * of etcd's raft follow the same rule. Default false.
   */
  readonly bindProposalsToTerm?: boolean;
  /** Receives internal events, which can be checked against a model; see {@link traceEventToJson}. */
  readonly tracer?: RaftTracer;
}

export type Settings = Required<Omit<RaftConfig, 'tracer'>> & { readonly tracer: RaftTracer | undefined };

function refuse(text: string): never {
  throw new RaftError('raft/invalid-config', text);
}

/**
 * Checks a configuration and adds the defaults.
 * @throws {RaftError} raft/invalid-config
 */
export function resolveConfig(config: RaftConfig): Settings {
  const unlimited = Number.POSITIVE_INFINITY;
  const maxSizePerMsg = config.maxSizePerMsg ?? unlimited;
  const settings: Settings = {
    id: config.id,
    electionTick: config.electionTick,
    heartbeatTick: config.heartbeatTick,
    storage: config.storage,
    random: config.random,
    applied: config.applied ?? 0,
    asyncStorageWrites: config.asyncStorageWrites ?? false,
    applyUnstable: config.applyUnstable ?? false,
    maxSizePerMsg,
    maxCommittedSizePerReady: config.maxCommittedSizePerReady || maxSizePerMsg || 1,
    maxUncommittedEntriesSize: config.maxUncommittedEntriesSize || unlimited,
    maxInflightMsgs: config.maxInflightMsgs,
    maxInflightBytes: config.maxInflightBytes || unlimited,
    checkQuorum: config.checkQuorum ?? false,
    preVote: config.preVote ?? false,
    readOnlyOption: config.readOnlyOption ?? ReadOnlyOption.Safe,
    logger: config.logger ?? silentLogger,
    disableProposalForwarding: config.disableProposalForwarding ?? false,
    disableConfChangeValidation: config.disableConfChangeValidation ?? false,
    stepDownOnRemoval: config.stepDownOnRemoval ?? false,
    skipCommitAcks: config.skipCommitAcks ?? false,
    confirmOwnReads: config.confirmOwnReads ?? false,
    bindProposalsToTerm: config.bindProposalsToTerm ?? false,
    tracer: config.tracer,
  };
  if (settings.id === NONE) refuse('cannot use none as id');
  if (isLocalTarget(settings.id)) refuse('cannot use local target as id');
  if (settings.id < 0n || settings.id >= 1n << 64n) refuse('id must be an unsigned 64-bit integer');
  if (!(settings.heartbeatTick > 0)) refuse('heartbeat tick must be greater than 0');
  if (!(settings.electionTick > settings.heartbeatTick)) refuse('election tick must be greater than heartbeat tick');
  if (settings.storage === undefined) refuse('storage cannot be nil');
  if (!(settings.maxInflightMsgs > 0)) refuse('max inflight messages must be greater than 0');
  if (settings.maxInflightBytes < maxSizePerMsg) refuse('max inflight bytes must be >= max message size');
  if (settings.readOnlyOption === ReadOnlyOption.LeaseBased && !settings.checkQuorum) {
    refuse('CheckQuorum must be enabled when ReadOnlyOption is ReadOnlyLeaseBased');
  }
  return settings;
}
