import { isLocalMessage, type Message, MessageType } from '@quorate/raft';
import type { PeerSink, PeerSinkEvents } from '../peer-http.ts';
import type { StreamKind } from './stream-kind.ts';

/** The methods of the transport that the routes use. */
export interface PeerRegistry {
  isPeer(id: bigint): boolean;
  /** Uses a stream that a peer has opened, and writes to it. */
  attach(id: bigint, kind: StreamKind, sink: PeerSink, announcedUrls: readonly string[] | undefined): PeerSinkEvents;
  addRemote(id: bigint, urls: readonly string[]): void;
  /** Returns the reason to reject a message, or undefined if it is for this member. */
  rejectionReason(message: Message): string | undefined;
}

/**
 * Returns true if raft may receive the message from another member. Some types are only for messages inside a node, and
 * later releases may add unknown types. A snapshot arrives only with its database: without it, raft would treat the
 * snapshot as complete.
 */
export function isForRaft(message: Message): boolean {
  const { type } = message;
  return !isLocalMessage(type) && type !== MessageType.MsgSnap && type <= MessageType.MsgForgetLeader;
}
