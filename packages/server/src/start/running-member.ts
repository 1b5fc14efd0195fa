import type { Disk, Logger } from '@quorate/base';
import type { Member } from '../member/member.ts';

/** The options of `startMember`. */
export interface StartOptions {
  readonly logger: Logger;
  /**
   * The member calls this when it has failed and no longer takes part in the cluster. The program should end the
   * process.
   */
  readonly onFatal: (error: unknown) => void;
  /** The member calls this just before it logs that it is ready. Whoever reads that may send a signal at once. */
  readonly onReady?: (member: RunningMember) => void;
  /**
   * Each client listener accepts up to this number of connections, and closes further ones immediately. There is no
   * limit by default.
   */
  readonly connectionsMax?: number;
  /** The default is the file system, or a new disk in memory if the configuration says so. */
  readonly disk?: Disk;
  /** Ends a start that waits for a quorum. */
  readonly signal?: AbortSignal | undefined;
}

/** The options for stopping a member. */
export interface StopOptions {
  /**
   * False closes all connections at once, without moving the leadership and without waiting for active requests, as if
   * the process were killed. The default is true.
   */
  readonly graceful?: boolean;
}

/** The member serves clients until it is stopped. */
export interface RunningMember {
  readonly memberId: bigint;
  readonly clusterId: bigint;
  /** Clients can use these URLs, which have the bound ports. */
  readonly clientUrls: readonly string[];
  readonly member: Member;
  /**
   * Waits for active requests up to a time limit, and then closes the member. Resolves when all its files and
   * connections are closed.
   */
  stop(options?: StopOptions): Promise<void>;
}
