/// <reference lib="esnext.disposable" preserve="true" />

import type { Logger } from '@quorate/base';
import type { ReplicaError } from './replica-error.ts';

/** The name of a node: an integer or a short text. `1` and `'1'` are the same node. */
export type NodeId = number | string;

/** A snapshot of many records: an iterator, such as a generator, or an asynchronous iterable, such as a stream. */
export type Records<Item> = Iterator<Item> | AsyncIterable<Item>;

/** The type that `restore` receives if `snapshot` returns the type `Snapshot`. */
export type Restored<Snapshot> = Snapshot extends Records<infer Item> ? AsyncIterable<Item> : Snapshot;

/** Describes the state in a snapshot. */
export interface SnapshotInfo {
  /** The position of the last command in the snapshot. */
  readonly position: number;
  /** The version of the state machine that the cluster uses at that position. */
  readonly version: number;
}

/** Identifies a state in the history of one cluster. */
export interface StoredPosition {
  /** The position of the last command that was applied to the state. */
  readonly position: number;
  /**
   * The random id of the cluster. It is empty before the first command. After a recovery it begins with `recovery`,
   * until the new cluster applies a command.
   */
  readonly instance: string;
}

/** The state machine that the cluster replicates. Only the replica calls these methods. */
export interface Machine<Command = unknown, Result = unknown, Snapshot = unknown> {
  /**
   * The version of the state machine. Increase it whenever you change the behaviour of `apply` or the snapshot format.
   * The default is 1.
   */
  readonly version?: number | undefined;
  /**
   * Changes the state, synchronously and in the same way on every node. If this method throws, the node stops.
   * @param position the number of the command in the cluster. The first command has position 1
   * @param version the version of the state machine that the cluster uses. The machine must behave as that version does
   * @param instance the id of the cluster, for {@link storedPosition}
   */
  apply(command: Command, position: number, version: number, instance: string): Result;
  /**
   * Returns the state as one value, or as {@link Records}. Later commands may change the records of a synchronous
   * iterator in place, because the replica copies these records first. Asynchronous records, and a generator of a
   * machine with {@link storedPosition}, must keep the effects of later commands out themselves.
   */
  snapshot(info: SnapshotInfo): Snapshot;
  /** Replaces the whole state. */
  restore(snapshot: Restored<Snapshot>, info: SnapshotInfo & StoredPosition): unknown;
  /**
   * Implement this method if the machine stores its own state durably. Return the position and the instance that the
   * last call of `apply` or `restore` received. A starting node then does not need to restore and replay that state.
   * The machine must store both values together with each change.
   */
  storedPosition?(): StoredPosition;
}

/** The kind of a value that a codec converts. */
export type CodecUse = 'command' | 'result' | 'snapshot';

/**
 * Converts values to bytes. The replica does not call the codec for `undefined`, for byte arrays, or for results that
 * are not objects.
 */
export interface Codec {
  /** The result must not change afterwards. */
  encode(value: unknown, use: CodecUse): Uint8Array;
  decode(bytes: Uint8Array, use: CodecUse): unknown;
}

/** Limits the wait for a call. */
export interface CallOptions {
  /** The default is 10 seconds, and 5 minutes for `addMember`. `Infinity` means no timeout. */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/**
 * The options of `propose`. With `clientId`, you can propose a command again on any node, and the cluster still applies
 * the command only once. Another command with the same `clientId` and `sequence` fails with `replica/other-command`.
 */
export interface ProposeOptions extends CallOptions {
  /** Identifies a client. The client must have at most one command in flight at a time. */
  readonly clientId?: string | undefined;
  /**
   * The number of this command among the commands of `clientId`. The first command has number 1, which is the default.
   */
  readonly sequence?: number | undefined;
}

/** The options of `addMember`. */
export interface AddMemberOptions extends CallOptions {
  /** The node stays a learner: it serves calls, but does not vote. */
  readonly learner?: boolean | undefined;
}

/**
 * The PEM files for mutual TLS. The certificate must be valid for the host of the node's URL, as a server and as a
 * client.
 */
export interface TlsOptions {
  readonly certFile: string;
  readonly keyFile: string;
  /** The certificate authority. Everyone who has a certificate from this authority can change the state. */
  readonly caFile: string;
}

/**
 * The options of `startReplica`. `timeoutMs` and `signal` apply only to the start. By default the start has no timeout.
 */
export interface ReplicaOptions<Command = unknown, Result = unknown, Snapshot = unknown> extends CallOptions {
  readonly id: NodeId;
  /** The URLs of the nodes by their ids, including this node. The nodes of a new cluster must have the same list. */
  readonly peers: Readonly<Record<NodeId, string>>;
  /** The data directory, which only this node may use. */
  readonly dataDir: string;
  readonly machine: Machine<Command, Result, Snapshot>;
  /** If true, a node with an empty directory waits for a running cluster, and never starts a new cluster. */
  readonly join?: boolean | undefined;
  /** The name of the cluster. A node rejects peers and data directories that have a different cluster name. */
  readonly cluster?: string | undefined;
  /** The URL to listen on, such as `http://0.0.0.0:7001`. The default is the URL of this node in `peers`. */
  readonly listen?: string | undefined;
  readonly tls?: TlsOptions | undefined;
  /** The default is JSON. */
  readonly codec?: Codec | undefined;
  /** The size limit of an encoded command: 1 MiB by default, and 64 MiB at most. */
  readonly commandBytesMax?: number | undefined;
  /**
   * The number of commands between two snapshots. By default the node chooses the number from the sizes of the log and
   * the state.
   */
  readonly snapshotEvery?: number | undefined;
  /**
   * The time without a leader before an election. The default is 1,000 ms. The heartbeat interval is a tenth of this
   * time.
   */
  readonly electionMs?: number | undefined;
  /** By default the nodes compare their states. A node stops if its state differs from the state of the majority. */
  readonly compareStates?: boolean | undefined;
  /**
   * While this node leads, it transfers the leadership to a node that stays much faster, reaches more nodes or has a
   * higher `leaderPriority`. The default is false.
   */
  readonly chooseLeader?: boolean | undefined;
  /**
   * A node with a higher number is preferred when the leader resigns or dies. A node with 0 campaigns last, and passes
   * the leadership on. The default is 1.
   */
  readonly leaderPriority?: number | undefined;
  /** By default, problems that need an operator go to standard error. */
  readonly logger?: Logger | undefined;
  /** Without a logger, the node then prints nothing. */
  readonly quiet?: boolean | undefined;
  /**
   * The replica calls this function when the replica has failed and stopped. By default the error is an uncaught
   * exception.
   */
  readonly onFatal?: ((error: ReplicaError) => void) | undefined;
}

/** The options of `recoverReplica`: the options with which the node will start, and the source of its state. */
export interface RecoveryOptions<Command = unknown, Result = unknown, Snapshot = unknown>
  extends ReplicaOptions<Command, Result, Snapshot> {
  /** A file that `backup` has written, or the directory of a stopped node. */
  readonly from: string;
}

/**
 * The role of a node. An elected node has the role `leader` only after it has applied all acknowledged commands. A new
 * node is `joining` until it learns that it was added. A node that has lost its directory is `recovering` until it has
 * received the data again.
 */
export type Role = 'leader' | 'follower' | 'learner' | 'joining' | 'recovering' | 'removed' | 'stopped';

/** A member of the cluster, as this node sees it. */
export interface MemberStatus {
  readonly id: string;
  readonly url: string;
  readonly isLearner: boolean;
  readonly isConnected: boolean;
}

/** The status of the cluster as one node sees it. The status may be outdated. */
export interface ReplicaStatus {
  readonly id: string;
  readonly role: Role;
  readonly leader: string | undefined;
  /** The id of the cluster; undefined until the node has data. A recovery starts a cluster with another id. */
  readonly instance: string | undefined;
  readonly term: number;
  /** The position of the last applied command. */
  readonly position: number;
  /** The version of the state machine that the cluster uses. */
  readonly version: number;
  /** True while a snapshot from the leader replaces the state. Calls wait until the replacement is complete. */
  readonly isRestoring: boolean;
  /** `commitIndex`, `appliedIndex` and `snapshotIndex` count log entries. One entry may contain many commands. */
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly snapshotIndex: number;
  /** The last entry of the log. The node with the highest term, and then the highest index, has the newest data. */
  readonly lastEntry: { readonly term: number; readonly index: number };
  readonly members: readonly MemberStatus[];
}

/** The part of the status that has changed. */
export type ReplicaEvent = 'role' | 'leader' | 'members' | 'version';

/**
 * A change of the state of this node: a command, or a snapshot from the leader. A snapshot contains the effects of all
 * commands up to its position.
 */
export type Applied<Command = unknown, Result = unknown> =
  | {
      readonly kind: 'command';
      readonly position: number;
      readonly command: Command;
      readonly result: Result | undefined;
    }
  | { readonly kind: 'snapshot'; readonly position: number };

/** A running node. You can make each call on any node. A call that fails rejects with a {@link ReplicaError}. */
export interface Replica<Command = unknown, Result = unknown> extends AsyncDisposable {
  /**
   * Applies a command once on every node, and resolves with its result. Commands that are proposed on the same node are
   * applied in the order of the calls.
   */
  propose(command: Command, options?: ProposeOptions): Promise<Result>;
  /** Calls `read` after the local machine has applied every command that any node acknowledged before this call. */
  read<Value>(read: () => Value, options?: CallOptions): Promise<Awaited<Value>>;
  /**
   * Adds a node as a learner, and resolves when the node has caught up and is a voter. The call changes nothing until
   * the node responds at `url`.
   */
  addMember(id: NodeId, url: string, options?: AddMemberOptions): Promise<void>;
  /** Removes a node, which then stops. Its id cannot be used again. */
  removeMember(id: NodeId, options?: CallOptions): Promise<void>;
  /** Transfers the leadership to the voter `id`. Resolves when that voter is the leader. */
  transferLeadership(id: NodeId, options?: CallOptions): Promise<void>;
  /**
   * Writes the state after all acknowledged commands to a file for `recoverReplica`. The timeout limits only the wait
   * for the leader.
   */
  backup(path: string, options?: CallOptions): Promise<SnapshotInfo>;
  status(): ReplicaStatus;
  /** Returns the metrics in the text format of Prometheus. */
  metrics(): string;
  /**
   * Calls the listener with the current status, and after each change.
   * @returns a function that removes the listener
   */
  on(event: ReplicaEvent, listener: (status: ReplicaStatus) => void): () => void;
  /**
   * Calls the listener for each later change of the state, in their order.
   * @returns a function that removes the listener
   */
  on(event: 'applied', listener: (applied: Applied<Command, Result>) => void): () => void;
  /**
   * Transfers the leadership, fails the waiting calls, and closes sockets and files. The timeout and the signal apply
   * only to the transfer.
   */
  stop(options?: CallOptions): Promise<void>;
}
