import type { ErrorSymbol } from '@quorate/api';
import type { Clock, Logger, Metrics } from '@quorate/base';
import type { ConfChange } from '@quorate/raft';
import type { PeerClient } from '@quorate/rafthttp';
import type { Cluster, MvccStore } from '@quorate/state-machine';
import type { JoinToken } from './protocol.ts';

/** What every part of the autopilot needs from its environment. */
export interface AutopilotDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly peerClient: PeerClient;
  readonly joinToken?: JoinToken | undefined;
  /** The database was opened with this option. */
  readonly shrinkSlackBytes?: number | undefined;
  readonly onFatal: (error: unknown) => void;
}

export interface AutopilotOptions {
  readonly electionMs: number;
  /**
   * Tells who can connect to the peer URLs: anyone, anyone with a certificate that clients have too, or only those with
   * a certificate for members.
   */
  readonly peerAccess: 'open' | 'shared-authority' | 'members';
  /** A voter is dead when no member has reached it for this time. Without it, the autopilot removes no dead voter. */
  readonly deadAfterMs?: number | undefined;
}

/** The limits that at least half of the voters reach. A limit is 0 if no voter reports it, as etcd does not. */
export interface VoterLimits {
  readonly quotaBytes: number;
  /** The memory for the key index. */
  readonly indexBytes: number;
}

/** The running member, as its autopilot sees it. */
export interface PilotedMember {
  readonly memberId: bigint;
  readonly clusterId: bigint;
  readonly cluster: Pick<Cluster, 'members' | 'voters' | 'member' | 'isRemoved' | 'version'>;
  readonly raft: {
    readonly leader: bigint;
    readonly isLeader: boolean;
    readonly term: number;
    readonly syncedIndex?: number;
  };
  /** Returns the current store. A snapshot from the leader replaces it. */
  store(): MvccStore;
  appliedIndex(): number;
  isAuthEnabled(): boolean;
  /** Returns undefined until a majority of the voters has responded. */
  voterLimits(): VoterLimits | undefined;
  /** Tells whether a member that reports this cluster id and this instance cannot exchange entries with this one. */
  isOtherCluster(clusterId: bigint, instance: string | undefined): boolean;
  /**
   * Resolves with true once this member has applied all that was committed before the call, which proves that a
   * majority runs.
   */
  catchUp(): Promise<boolean>;
  /**
   * Proposes a change that raft gets only while this member leads in `term`.
   * @returns whether it was applied in time
   */
  changeAsLeader(change: Omit<ConfChange, 'id'>, term: number): Promise<boolean>;
  compact(revision: number): Promise<ErrorSymbol | undefined>;
  /** Returns the ids of the members that have this alarm. */
  alarmedIds(name: 'NOSPACE' | 'CORRUPT'): readonly bigint[];
  disarm(name: 'NOSPACE' | 'CORRUPT', id: bigint): Promise<ErrorSymbol | undefined>;
  /** Asks the members at these peer URLs whether this member has committed entries that they lack. */
  hasForked(urls: readonly string[]): Promise<boolean>;
  /** Tells in sentences which members respond, and whose data is newer. */
  describeMembers(): Promise<string>;
  /** Tells whether this member has a connection to another member. */
  isConnected(id: bigint): boolean;
  /** Tells whether a member responds, stores entries and may vote. Only the leader knows that of all members. */
  isWorking(id: bigint): boolean;
}
