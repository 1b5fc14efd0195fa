import type { Disk, Logger } from '@quorate/base';

/** The options of `startMember`. */
export interface StartOptions {
  /**
   * The process runs nothing but this member. With a memory limit, the member then starts garbage collections. A member
   * that fails then calls `onFatal` at once, which must log the error and end the process.
   */
  readonly ownsProcess?: boolean;
  readonly logger: Logger;
  /**
   * Receives the error if the member fails. The member has then logged the error and closed its files and ports. What
   * this function throws is an uncaught exception.
   */
  readonly onFatal: (error: unknown) => void;
  /**
   * The member calls this function just before it logs that it is ready. Install signal handlers here, because a
   * program that reads the log line may send a signal at once.
   */
  readonly onReady?: (member: RunningMember) => void;
  /** The member calls this function when it has opened its files, before it waits for a quorum. */
  readonly onOpen?: (member: OpenedMember) => void;
  /**
   * A long start calls this function at most every five seconds, if the start has advanced. The text is short, such as
   * `reading the keys, 40%`.
   */
  readonly onProgress?: (text: string) => void;
  /**
   * Each client listener accepts up to this number of connections, and closes further connections immediately. There is
   * no limit by default.
   */
  readonly connectionsMax?: number;
  /** The default is the file system, or a new disk in memory if the configuration has `inMemory`. */
  readonly disk?: Disk;
  /** Cancels a start that waits for a quorum. */
  readonly signal?: AbortSignal | undefined;
}

/** Describes a member that has opened its files. */
export interface OpenedMember {
  /** Has the members of the cluster, as far as this member knows them. */
  readonly cluster: {
    readonly members: readonly {
      readonly id: bigint;
      readonly name: string;
      readonly isLearner: boolean;
      readonly peerUrls: readonly string[];
    }[];
  };
  isConnectedTo(memberId: bigint): boolean;
  /** Tells whether the other member takes part in the cluster. A member can be connected without doing so. */
  isWorking(memberId: bigint): boolean;
}

/** The options for stopping a member. */
export interface StopOptions {
  /**
   * If false, the member closes all connections at once, as if the process were killed. It does not transfer the
   * leadership or wait for active requests. The default is true.
   */
  readonly graceful?: boolean;
}

/** A running member, which serves clients until it is stopped. */
export interface RunningMember {
  readonly memberId: bigint;
  readonly clusterId: bigint;
  /** Clients can use these URLs. The URLs contain the ports that were actually bound. */
  readonly clientUrls: readonly string[];
  /** Tells whether this member is the leader at the moment. */
  readonly isLeader: boolean;
  /**
   * Waits for active requests up to a time limit, and then closes the member. Resolves when all its files and
   * connections are closed. After a failure, it resolves once `onFatal` has run.
   */
  stop(options?: StopOptions): Promise<void>;
}
