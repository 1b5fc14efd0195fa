import { CodedError } from '@quorate/base';
import type { PeerClient, PeerTransport } from '@quorate/rafthttp';

/**
 * Sends raft messages to the other members. A real member uses the transport of `@quorate/rafthttp`. Tests and
 * simulations use an in-memory network.
 */
export type PeerNetwork = PeerTransport;

function unreachable(): Promise<never> {
  return Promise.reject(new CodedError('peer/unreachable', 'this member has no peers'));
}

/** The peer client of a member without peers. */
export const noPeerClient: PeerClient = {
  members: unreachable,
  version: unreachable,
  isDowngradeEnabled: unreachable,
  promote: unreachable,
  hashKeys: unreachable,
  renewLease: unreachable,
  leaseTimeToLive: unreachable,
};
