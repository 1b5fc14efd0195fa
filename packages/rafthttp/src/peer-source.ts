import type { MemberInfo } from '@quorate/api';
import type { Message } from '@quorate/raft';
import type { InstanceGate } from './instance-gate.ts';
import type { PeerHash, PeerLease, PeerPromotion } from './peer-client.ts';

/**
 * A message to another member, followed by the bytes of a database snapshot in file order. If the message contains the
 * whole snapshot of an application, no database follows.
 */
export interface OutgoingSnapshot {
  /** The MsgSnap. In an etcd or Quorate cluster, the data of the snapshot lists the members of the cluster. */
  readonly message: Message;
  /** The size of the database. */
  readonly sizeBytes: number;
  /** A chunk may be overwritten once the next chunk is requested. */
  chunks(): AsyncIterable<Uint8Array>;
  close(): void;
}

/** Returns true if a message is addressed to a different member, for example to the previous member on this machine. */
export function isMisdirected(message: Message, memberId: bigint): boolean {
  return message.to !== memberId;
}

/** The application that receives the raft messages of the transport. */
export interface RaftPeerSource {
  readonly memberId: bigint;
  readonly clusterId: bigint;
  isRemoved(id: bigint): boolean;
  /** Receives a raft message from another member. The application may drop the message. */
  receive(message: Message): void;
  /**
   * Receives a snapshot. The application writes the database to a file, and checks and syncs the file before raft gets
   * the message. If this method rejects with a CodedError, the sender gets the error text, and the receiver keeps
   * nothing.
   */
  receiveSnapshot(message: Message, database: AsyncIterable<Uint8Array>): Promise<void>;
  /** Opens the snapshot for a MsgSnap that raft wants to send. */
  openSnapshot(message: Message): Promise<OutgoingSnapshot>;
  /** Tells raft that the transport could not send a message to this member. */
  reportUnreachable(id: bigint): void;
  /**
   * All streams from and to this member are closed, and a new connection has failed. The member has probably stopped.
   */
  reportRefused?(id: bigint): void;
  reportSnapshot(id: bigint, status: 'finished' | 'failed'): void;
  /** Another member has reported that this member was removed. This member stops permanently. */
  removedByPeer(): void;
  /** Returns the speed of this member as JSON, for another member. */
  readonly speed?: (() => string) | undefined;
}

/**
 * Handles the requests between etcd members that are not raft messages
 * (docs/spec/peer-protocol.md#requests-between-members). An application that is not etcd does not need these requests.
 */
export interface MemberPeerSource {
  /** Returns all members, sorted by id. */
  members(): readonly MemberInfo[];
  /** Returns the version of the cluster, such as `3.7.0`, or undefined until the cluster has decided its version. */
  clusterVersion(): string | undefined;
  storageVersion(): string | undefined;
  /** Promotes a learner. Only a leader can do this. */
  promote(id: bigint, authorization: string): Promise<PeerPromotion>;
  isDowngradeEnabled(): Promise<boolean>;
  /** @throws CodedError with etcd's text */
  hashKeys(revision: number): Promise<PeerHash & { readonly currentRevision: number }>;
  /**
   * Renews the lease and returns its TTL in seconds. Rejects with a
   * CodedError `peer/not-found`, `peer/not-primary` or `peer/lagging`.
   */
  renewLease(id: bigint): Promise<number>;
  leaseTimeToLive(id: bigint, wantsKeys: boolean): Promise<PeerLease>;
  /** Handles autopilot requests. The value is undefined on a member without an autopilot. */
  readonly autopilot?: AutopilotHandler | undefined;
  readonly instance?: InstanceSource | undefined;
  readonly copyGate?: CopyGate | undefined;
  /** Tells the next leader the remaining times of the leases. @throws CodedError for an invalid request */
  readonly leaseTimes?: ((request: string) => string) | undefined;
  /** Reports the load of this member. @throws CodedError for an invalid request */
  readonly load?: ((request: string) => string) | undefined;
}

/** The instance of a member's cluster. */
export interface InstanceSource extends InstanceGate {
  /** Answers a request of another member about the instance. @throws CodedError for an invalid one */
  handle(request: string): Promise<string>;
}

/**
 * Makes a starting member look for another process with its id at each URL at which a receiver knows that id
 * (docs/spec/peer-protocol.md#copies).
 */
export interface CopyGate {
  /** Returns the URLs at which this member has looked, or undefined once it needs no check. */
  checkedUrls(): readonly string[] | undefined;
  /** Returns the URLs at which the sender must look before this member accepts its raft messages. */
  uncheckedUrls(senderId: bigint, checkedUrls: readonly string[]): readonly string[];
  /** Another member has refused a request of this member until it has looked at these URLs. */
  refused(uncheckedUrls: readonly string[]): void;
  /** This member reads a stream of etcd at this URL. etcd refuses no copy. */
  readsFromEtcd(id: bigint, url: string): void;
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

/** Connects this member to the other members. `PeerNetwork` is another name for this interface. */
export interface PeerTransport {
  send(messages: readonly Message[]): void;
  /**
   * Adds a member. The transport opens streams to that member and accepts its streams. For a known member, the call
   * changes the URLs.
   */
  setPeer(id: bigint, urls: readonly string[]): void;
  /** Removes a member and stops all streams and requests to that member. */
  removePeer(id: bigint): void;
  /**
   * Adds a remote: a sender that is known only from its request headers, or a member of a cluster that this member is
   * joining. The transport sends messages to a remote only by POST.
   */
  addRemote(id: bigint, urls: readonly string[]): void;
  /** Returns the time (`Clock.nowMs`) since which the peer is connected, or undefined if the peer is not connected. */
  activeSince(id: bigint): number | undefined;
  /** Returns the URLs that the peer has announced with its open stream. They can differ from its listed URLs. */
  announcedUrls?(id: bigint): readonly string[] | undefined;
  /** Closes all streams and opens no new streams. The `PeerSource` gets no more reports. */
  stop(): Promise<void>;
}
