import type { CrashMode } from '@quorate/base';
import type { CutKind, DiskSpeed, NetworkQuality } from '@quorate/simulated-io';
import type { WatchHubOptions } from '@quorate/state-machine';

/** A message that starts a waiting fault: a granted vote, or a snapshot that a leader sends to a running member. */
export type Trigger = 'vote' | 'snapshot';

/** The start of a fault. */
interface Timing {
  /** The time after the clients start. */
  readonly atMs: number;
  /** Delays the fault until the next such message after `atMs`. */
  readonly trigger?: Trigger;
  /** The delay after that message. */
  readonly triggerDelayMs?: number;
}

/** A fault. `node` is the index of a node, from 0, and `forMs` the duration. */
export type Fault = Timing &
  /** Cuts a link in one direction. `extraDelayMs` delays packets further after the cut. */
  (
    | {
        readonly kind: 'cut';
        readonly from: number;
        readonly to: number;
        readonly how: CutKind;
        readonly forMs: number;
        readonly extraDelayMs?: number;
      }
    /** Separates these nodes from all others, in both directions. */
    | {
        readonly kind: 'partition';
        readonly nodes: readonly number[];
        readonly how: CutKind;
        readonly forMs: number;
      }
    /**
     * Separates the leader from all other nodes; its clients still reach it. With `sendCutDelayMs` it can send for a
     * while after it stops receiving.
     */
    | {
        readonly kind: 'isolate-leader';
        readonly how: CutKind;
        readonly forMs: number;
        readonly sendCutDelayMs?: number;
      }
    /**
     * A proxy before the leader refuses the connections of this number of followers, although the leader lives. With
     * `passesOutgoing` the messages of the leader still arrive.
     */
    | {
        readonly kind: 'refuse-leader';
        readonly followers: number;
        readonly passesOutgoing: boolean;
        readonly forMs: number;
      }
    /** Separates a node from all clients. */
    | { readonly kind: 'clients-cut'; readonly node: number; readonly how: CutKind; readonly forMs: number }
    | { readonly kind: 'crash'; readonly node: number; readonly mode: CrashMode; readonly downMs: number }
    /**
     * Crashes the node during a disk operation, counted from now or from the first one on a file whose path ends with
     * `pathSuffix`.
     */
    | {
        readonly kind: 'crash-at';
        readonly node: number;
        readonly operations: number;
        readonly pathSuffix?: string;
        readonly mode: CrashMode;
        readonly downMs: number;
      }
    /** Crashes the node after this number of further messages to other nodes or clients. */
    | {
        readonly kind: 'crash-at-send';
        readonly node: number;
        readonly messages: number;
        readonly mode: CrashMode;
        readonly downMs: number;
      }
    | { readonly kind: 'crash-all'; readonly mode: CrashMode; readonly downMs: number }
    /**
     * Crashes the node, replaces its disk with an empty one, and starts it with the same flags. With `joins`, or once
     * the member has refused these, its cluster state is `existing`.
     */
    | { readonly kind: 'wipe'; readonly node: number; readonly downMs: number; readonly joins: boolean }
    /** Makes the next such operation fail. */
    | {
        readonly kind: 'disk-error';
        readonly node: number;
        readonly operation: 'datasync' | 'sync' | 'write' | 'read';
      }
    | { readonly kind: 'disk-full'; readonly node: number; readonly forMs: number }
    | { readonly kind: 'disk-stall'; readonly node: number; readonly forMs: number }
    | { readonly kind: 'stall-leader-disk'; readonly forMs: number }
    /** Slows the disk down, or only the files whose path ends with `pathSuffix`, as if they were on another disk. */
    | {
        readonly kind: 'disk-slow';
        readonly node: number;
        readonly times: number;
        readonly forMs: number;
        readonly pathSuffix?: string;
      }
    | { readonly kind: 'pause'; readonly node: number; readonly forMs: number }
    | { readonly kind: 'pause-leader'; readonly forMs: number }
    | { readonly kind: 'clock-jump'; readonly node: number; readonly ms: number }
    | { readonly kind: 'move-leader'; readonly to: number }
    | { readonly kind: 'defragment'; readonly node: number }
    /** Compacts at this number of revisions before the newest one of the member. */
    | { readonly kind: 'compact'; readonly node: number; readonly revisionsBack: number }
    /** Grants or revokes the permission of the restricted user. */
    | { readonly kind: 'permission'; readonly isAllowed: boolean }
    /** Changes the password of the token user, or replaces it with a new user of the same name. */
    | { readonly kind: 'invalidate-tokens'; readonly isNewUser: boolean }
    /** Saves a snapshot of a member, with a reader that pauses. */
    | { readonly kind: 'save-snapshot'; readonly node: number; readonly pauseMs: number }
    /** Compares the hashes of all members at one revision. */
    | { readonly kind: 'compare-hashes' }
    /**
     * Removes the member, wipes its disk and adds a new member. With `restartsRemoved` the removed member first
     * restarts with its old data, for `removedRunMs`; if that time is long enough it must detect its removal. With
     * `isAddedTwice` the new member is first added twice and removed again.
     */
    | {
        readonly kind: 'replace';
        readonly node: number;
        readonly asLearner: boolean;
        readonly restartsRemoved: boolean;
        readonly removedRunMs?: number;
        readonly isAddedTwice?: boolean;
      }
    /**
     * Crashes the node and inverts bits of a log segment or snapshot file. The member must detect the corruption,
     * unless it has no effect.
     */
    | { readonly kind: 'corrupt-file'; readonly node: number; readonly bits: number }
    /**
     * Does the same with the database. The member may not detect it, so the others find it or an administrator replaces
     * the member after a while.
     */
    | { readonly kind: 'corrupt-database'; readonly node: number; readonly bits: number; readonly forMs: number }
    /**
     * Stores a write on a file with this path ending `byBytes` away from its position, or in another file (`log` is the
     * first log segment), and soon crashes the node. `skip` writes succeed before. The member may not detect it.
     */
    | {
        readonly kind: 'misdirect-write';
        readonly node: number;
        readonly pathSuffix: string;
        readonly skip: number;
        readonly byBytes: number;
        readonly into?: 'database' | 'log';
        readonly crashMs: number;
        readonly mode: CrashMode;
        readonly downMs: number;
        readonly forMs: number;
      }
  );

/** A new cluster that is restored from a snapshot of the old one at the end of the run. */
export interface RestorePlan {
  readonly members: number;
  /**
   * The restore adds this number to the last revision. The seed decides whether it leaves a gap, or marks all earlier
   * revisions as compacted. With 0, the restore does neither.
   */
  readonly bumpRevision: number;
  /** Crashes a member during a disk operation of its first start. */
  readonly crash?: { readonly node: number; readonly operations: number; readonly mode: CrashMode };
}

export interface LeaderChange {
  /** The time after the leases were granted. */
  readonly atMs: number;
  readonly how: 'move' | 'pause' | 'crash-all';
}

/** A phase after all other work, with leases that live longer than leaders. */
export interface LeaseSoakPlan {
  /** Tells whether leaders store checkpoints of the remaining TTL. */
  readonly hasCheckpoints: boolean;
  /** `renewedMs` contains the times of the renewals, counted from the grant. */
  readonly leases: readonly { readonly ttlSeconds: number; readonly renewedMs: readonly number[] }[];
  readonly changes: readonly LeaderChange[];
}

export const trialNames = [
  'slow-disk',
  'equal-speed',
  'slow-leader',
  'dead-leader',
  'refusing-proxy',
  'unrenewed-lease',
  'renewed-leases',
  'lost-requests',
  'covered-writes',
  'hanging-disks',
  'slow-election',
] as const;
export const leaseTrialNames = [
  'replaced-leader',
  'etcd-successor',
  'etcd-predecessor',
  'reported-times',
  'abandoned-lease',
  'checkpointed-lease',
  'distant-leader',
] as const;
export type TrialName = (typeof trialNames | typeof leaseTrialNames)[number];

/** A phase before all other work, which checks how fast a healthy cluster handles one kind of trouble. */
export interface TrialPlan {
  readonly name: TrialName;
  /** The `--leader-priority` that the flags give each member. */
  readonly priorities: readonly number[];
}

/** The limit that all members enforce for the prefix of one burst client. */
export interface BurstLimit {
  readonly resource: 'keys' | 'bytes';
  readonly max: number;
}

/** The part of a scenario with write limits that the flags do not contain. */
export interface LimitsPlan {
  readonly bursts: readonly BurstLimit[];
  /** The least size of each member's window of proposals. */
  readonly windowBytesMin: number;
}

export type WriteProfile = 'default' | 'large-values' | 'multi-key';

/** The complete input of a run. The same scenario gives the same trace. */
export interface Scenario {
  readonly seed: number;
  readonly members: number;
  /** Tells whether clients and faults start after the first election. Otherwise they start with the nodes. */
  readonly waitsForLeader: boolean;
  readonly clients: number;
  /** Tells whether clients use short timeouts; half of them then only read. */
  readonly shortTimeouts: boolean;
  /** Tells whether clients send every request to another member. */
  readonly rotateMembers?: boolean;
  readonly watchers: number;
  readonly leaseClients: number;
  /** Tells whether clients revoke their leases at once and check on every member that they are gone. */
  readonly verifyRevocations?: boolean;
  /** The number of clients that keep a copy of all keys. */
  readonly mirrors: number;
  /** The number of clients that use locks and elections. */
  readonly lockClients: number;
  /** The number of programs that use the client library. */
  readonly applications: number;
  /** Tells whether authentication is enabled. One user then has changing permissions. */
  readonly hasUsers: boolean;
  /** Tells whether clients send every kind of request. Otherwise they send only the most common kinds. */
  readonly hasAllRequests: boolean;
  /** The total number of operations of all clients. */
  readonly operations: number;
  /** The kind of writes: mostly small values, many values of several pages, or many transactions with several puts. */
  readonly writeProfile: WriteProfile;
  /** The mean pause of a client between two operations. */
  readonly thinkMs: number;
  readonly network: NetworkQuality;
  /** The disk speed of each node. */
  readonly disks: readonly DiskSpeed[];
  /** The clock rate of each node: local milliseconds per simulated millisecond. */
  readonly clockRates: readonly number[];
  /** The size of a log segment on each node. */
  readonly walSegmentBytes: readonly number[];
  /**
   * The number of entries after which each node truncates its in-memory log. A member that lags further needs a
   * snapshot.
   */
  readonly compactEveryEntries: readonly number[];
  /** The limits of watches that each node changes. */
  readonly watchLimits: readonly WatchHubOptions[];
  /** The flags of each member. */
  readonly flags: readonly (readonly string[])[];
  /** The faults, sorted by time. */
  readonly faults: readonly Fault[];
  /** A scenario with a trial must not wipe or damage a disk. */
  readonly trial?: TrialPlan;
  readonly limits?: LimitsPlan;
  /** Members learn late, never or wrongly of lost messages and connections. */
  readonly hasInexactReports?: boolean;
  readonly leaseSoak?: LeaseSoakPlan;
  readonly restore?: RestorePlan;
}

/** Returns the election timeout, which is the same on all members. */
export function electionMsOf({ flags }: Scenario): number {
  return Number(flags[0]?.findLast((flag) => flag.startsWith('--election-timeout='))?.split('=')[1] ?? 1_000);
}

/** The flag that limits the size of databases. */
export const quotaFlag = 'quota-backend-bytes';
