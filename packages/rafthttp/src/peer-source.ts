import type { MemberInfo } from '@quorate/api';
import type { Message } from '@quorate/raft';
import type { InstanceGate } from './instance-gate.ts';
import type { PeerHash, PeerLease, PeerPromotion } from './peer-client.ts';

/**
 * A message to another member that is followed by a snapshot of the database, whose bytes are in order. An application
 * whose whole snapshot is in the message sends no database.
 */
export interface OutgoingSnapshot {
  /** The MsgSnap. For a member, its data contains the members of the cluster. */
  readonly message: Message;
  /** The size of the database. */
  readonly sizeBytes: number;
  /** A chunk may be overwritten once the next one is requested. */
  chunks(): AsyncIterable<Uint8Array>;
  close(): void;
}

/**
 * Returns true if a message is for another member than this one, for example for the previous member on this machine.
 */
export function isMisdirected(message: Message, memberId: bigint): boolean {
  return message.to !== memberId;
}

/** The application that receives the raft messages of the transport. */
export interface RaftPeerSource {
  readonly memberId: bigint;
  readonly clusterId: bigint;
  isRemoved(id: bigint): boolean;
  /** Receives a raft message from another member. The application may drop it. */
  receive(message: Message): void;
  /**
   * Receives a snapshot. The database is in a file, checked and synced, before raft gets the message. If this rejects
   * with a CodedError, the sender gets its text, and nothing is kept.
   */
  receiveSnapshot(message: Message, database: AsyncIterable<Uint8Array>): Promise<void>;
  /** Opens the snapshot for a MsgSnap that raft wants to send. */
  openSnapshot(message: Message): Promise<OutgoingSnapshot>;
  /** The reports of the transport for raft. */
  reportUnreachable(id: bigint): void;
  reportSnapshot(id: bigint, status: 'finished' | 'failed'): void;
  /** Another member has reported that this one was removed. The member stops for good. */
  removedByPeer(): void;
}

/**
 * The other requests between the members of an etcd cluster (docs/spec/peer-protocol.md#requests-between-members). An
 * application that is not etcd does not need them.
 */
export interface MemberPeerSource {
  /** Returns all members, sorted by id. */
  members(): readonly MemberInfo[];
  /** Returns the version of the cluster, such as `3.7.0`, or undefined until it is decided. */
  clusterVersion(): string | undefined;
  storageVersion(): string | undefined;
  /** Promotes a learner. Only a leader can do this. */
  promote(id: bigint, authorization: string): Promise<PeerPromotion>;
  isDowngradeEnabled(): Promise<boolean>;
  /** @throws CodedError with etcd's text */
  hashKeys(revision: number): Promise<PeerHash & { readonly currentRevision: number }>;
  /**
   * Waits until all committed entries are applied, renews the lease and returns its TTL in seconds. Rejects with a
   * CodedError `peer/not-found`, `peer/not-primary` or `peer/lagging`.
   */
  renewLease(id: bigint): Promise<number>;
  leaseTimeToLive(id: bigint, wantsKeys: boolean): Promise<PeerLease>;
  /** It is undefined on a member without an autopilot. */
  readonly autopilot?: AutopilotHandler | undefined;
  readonly instance?: InstanceSource | undefined;
}

/** The instance of a member's cluster. */
export interface InstanceSource extends InstanceGate {
  /** Answers a request of another member about the instance. @throws CodedError for an invalid one */
  handle(request: string): Promise<string>;
}

/** Answers a request of another member's autopilot. @throws CodedError for an invalid one */
export type AutopilotHandler = (request: string) => Promise<string>;

/** A process that has bound its peer URLs and is no member yet. */
export interface WaitingPeerSource {
  readonly autopilot: AutopilotHandler;
  /** A member with these peer URLs has sent a request for raft. */
  contacted(peerUrls: readonly string[]): void;
}

/** Everything that the peer port needs from an etcd member. */
export interface PeerSource extends RaftPeerSource, MemberPeerSource {}

/** Connects this member to the other members. The replica's PeerNetwork is a part of it. */
export interface PeerTransport {
  send(messages: readonly Message[]): void;
  /** Adds a member: opens streams to it and accepts its streams. For a known member, it changes the URLs. */
  setPeer(id: bigint, urls: readonly string[]): void;
  /** Removes a member and stops everything that is active for it. */
  removePeer(id: bigint): void;
  /**
   * Adds a sender that is known only by its headers, or a member of a cluster that this one is joining. Messages to it
   * are sent only by POST.
   */
  addRemote(id: bigint, urls: readonly string[]): void;
  /** Returns the time (`Clock.nowMs`) since which the peer is connected, or undefined if it is not. */
  activeSince(id: bigint): number | undefined;
  /** Closes all streams and opens no new ones. The source gets no more reports. */
  stop(): Promise<void>;
}
