/// <reference lib="esnext.disposable" preserve="true" />

import type { Logger } from '@quorate/base';
import type { ReplicaError } from './replica-error.ts';

/** The name of a node: an integer or a short text. `1` and `'1'` are the same node. */
export type NodeId = number | string;

/** A snapshot of many records: an iterator, such as a generator, or an asynchronous iterable, such as a stream. */
export type Records<Item> = Iterator<Item> | AsyncIterable<Item>;

/** The argument of `restore` for this result of `snapshot`. */
export type Restored<Snapshot> = Snapshot extends Records<infer Item> ? AsyncIterable<Item> : Snapshot;

/** Describes the state that a snapshot has. */
export interface SnapshotInfo {
  /** The position of its last command. */
  readonly position: number;
  /** The version of the machine that the cluster uses at that position. */
  readonly version: number;
}

/** Names a state in the history of one cluster. */
export interface StoredPosition {
  /** The position of its last command. */
  readonly position: number;
  /** The random id of the cluster. It is empty for a state that belongs to no cluster yet. */
  readonly instance: string;
}

/** The state that is replicated. Only the replica calls these methods. */
export interface Machine<Command = unknown, Result = unknown, Snapshot = unknown> {
  /** Raise it with every change of what `apply` does, or of the form of the snapshot. The default is 1. */
  readonly version?: number | undefined;
  /**
   * Changes the state, synchronously and in the same way on every node. If it throws, the node stops.
   * @param position counts the commands of the cluster from 1
   * @param version is the one that the cluster uses. The machine must behave as that version does
   * @param instance is the id of the cluster, for {@link storedPosition}
   */
  apply(command: Command, position: number, version: number, instance: string): Result;
  /**
   * Returns the state as one value, or as {@link Records}. Records are read while later commands are applied, and must
   * not show those.
   */
  snapshot(info: SnapshotInfo): Snapshot;
  /** Replaces the whole state. */
  restore(snapshot: Restored<Snapshot>, info: SnapshotInfo & StoredPosition): unknown;
  /**
   * A machine that stores its state returns the position and the instance that its last `apply` or `restore` has got,
   * so that a start need not restore and replay that state. It stores both together with each change.
   */
  storedPosition?(): StoredPosition;
}

/** The kind of a value that a codec converts. */
export type CodecUse = 'command' | 'result' | 'snapshot';

/** Converts values to bytes. It does not see `undefined`, byte arrays, or results that are no objects. */
export interface Codec {
  /** The result must not change afterwards. */
  encode(value: unknown, use: CodecUse): Uint8Array;
  decode(bytes: Uint8Array, use: CodecUse): unknown;
}

/** Limits the wait for a call. */
export interface CallOptions {
  /** The default is 10 seconds, and 5 minutes for `addMember`. `Infinity` waits for ever. */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** With `clientId` a command can be proposed again, on any node, and is still applied once. */
export interface ProposeOptions extends CallOptions {
  /** Names a client that has one command in flight at a time. */
  readonly clientId?: string | undefined;
  /** Counts the commands of that client. The first one, and the default, is 1. */
  readonly sequence?: number | undefined;
}

/** The options of `addMember`. */
export interface AddMemberOptions extends CallOptions {
  /** The node stays a learner: it serves, but does not vote. */
  readonly learner?: boolean | undefined;
}

/**
 * The PEM files for mutual TLS. The certificate must be valid for the host of the node's URL, as a server and as a
 * client.
 */
export interface TlsOptions {
  readonly certFile: string;
  readonly keyFile: string;
  /** Everyone with a certificate of this authority can change the state. */
  readonly caFile: string;
}

/** The options of `startReplica`. Its timeout and signal limit only the start, which by default has no timeout. */
export interface ReplicaOptions<Command = unknown, Result = unknown, Snapshot = unknown> extends CallOptions {
  readonly id: NodeId;
  /** The URLs of the nodes by their ids, including this one. The nodes of a new cluster must have the same list. */
  readonly peers: Readonly<Record<NodeId, string>>;
  /** A directory for this node alone. */
  readonly dataDir: string;
  readonly machine: Machine<Command, Result, Snapshot>;
  /** With an empty directory the node waits for a running cluster, and never starts a new one. */
  readonly join?: boolean | undefined;
  /** A name that keeps the nodes and directories of other clusters out. */
  readonly cluster?: string | undefined;
  /** The URL to listen on, such as `http://0.0.0.0:7001`. The default is the one in `peers`. */
  readonly listen?: string | undefined;
  readonly tls?: TlsOptions | undefined;
  /** The default is JSON. */
  readonly codec?: Codec | undefined;
  /** The size limit of an encoded command: 1 MiB by default, and 64 MiB at most. */
  readonly commandBytesMax?: number | undefined;
  /** The number of commands between two snapshots. By default it follows the sizes of log and state. */
  readonly snapshotEvery?: number | undefined;
  /** The time without a leader before an election: 1,000 by default. Heartbeats are sent ten times as often. */
  readonly electionMs?: number | undefined;
  /** By default the nodes compare their states, and one that differs from the majority stops. */
  readonly compareStates?: boolean | undefined;
  /** By default, problems that need an operator go to standard error. */
  readonly logger?: Logger | undefined;
  /** The replica calls it when it has failed and stopped. By default the error is an uncaught exception. */
  readonly onFatal?: ((error: ReplicaError) => void) | undefined;
}

/** The options of `recoverReplica`: those with which the node then starts, and its source. */
export interface RecoveryOptions<Command = unknown, Result = unknown, Snapshot = unknown>
  extends ReplicaOptions<Command, Result, Snapshot> {
  /** A file of `backup`, or the directory of a node that does not run. */
  readonly from: string;
}

/**
 * A node is `leader` once it has applied all acknowledged commands. It is `joining` until it knows that it was added,
 * and `recovering` from the loss of its directory until it has the data again.
 */
export type Role = 'leader' | 'follower' | 'learner' | 'joining' | 'recovering' | 'removed' | 'stopped';

/** A member of the cluster, as this node sees it. */
export interface MemberStatus {
  readonly id: string;
  readonly url: string;
  readonly isLearner: boolean;
  readonly isConnected: boolean;
}

/** The view of one node, which may be outdated. */
export interface ReplicaStatus {
  readonly id: string;
  readonly role: Role;
  readonly leader: string | undefined;
  /** The id of the cluster; undefined until the node has data. A recovery starts a cluster with another id. */
  readonly instance: string | undefined;
  readonly term: number;
  /** The position of the last applied command. */
  readonly position: number;
  /** The version of the machine that the cluster uses. */
  readonly version: number;
  /** A snapshot from the leader is replacing the state, and calls wait for that. */
  readonly isRestoring: boolean;
  /** These three count the entries of the log. One entry may have many commands. */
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
 * A change of the state of this node: a command, or a snapshot from the leader that stands for all commands up to its
 * position.
 */
export type Applied<Command = unknown, Result = unknown> =
  | {
      readonly kind: 'command';
      readonly position: number;
      readonly command: Command;
      readonly result: Result | undefined;
    }
  | { readonly kind: 'snapshot'; readonly position: number };

/** A running node. Its calls work on every node, and reject with a {@link ReplicaError}. */
export interface Replica<Command = unknown, Result = unknown> extends AsyncDisposable {
  /** Applies a command once on every node, and resolves with its result. The commands of one node keep their order. */
  propose(command: Command, options?: ProposeOptions): Promise<Result>;
  /** Calls `read` once the machine has every command that was acknowledged before, on any node. */
  read<Value>(read: () => Value, options?: CallOptions): Promise<Awaited<Value>>;
  /**
   * Adds a node as a learner, and resolves when it has caught up and votes. It changes nothing until the node responds
   * at `url`.
   */
  addMember(id: NodeId, url: string, options?: AddMemberOptions): Promise<void>;
  /** Removes a node, which then stops. Its id cannot be used again. */
  removeMember(id: NodeId, options?: CallOptions): Promise<void>;
  /** Resolves when this voter is the leader. */
  transferLeadership(id: NodeId, options?: CallOptions): Promise<void>;
  /**
   * Writes all acknowledged commands to a file for `recoverReplica`. The timeout limits only the wait for the leader.
   */
  backup(path: string, options?: CallOptions): Promise<SnapshotInfo>;
  status(): ReplicaStatus;
  /** Returns the metrics in the text format of Prometheus. */
  metrics(): string;
  /** Calls the listener with the current status, and after each change. @returns a function that removes it */
  on(event: ReplicaEvent, listener: (status: ReplicaStatus) => void): () => void;
  /** Calls the listener for each later change of the state, in their order. @returns a function that removes it */
  on(event: 'applied', listener: (applied: Applied<Command, Result>) => void): () => void;
  /**
   * Transfers the leadership, fails the waiting calls, and closes sockets and files. The options limit the transfer.
   */
  stop(options?: CallOptions): Promise<void>;
}
