import type { PeerTransport } from '@quorate/rafthttp';

/** The network of a member without peers. */
export const noPeers: PeerTransport = {
  send() {},
  setPeer() {},
  removePeer() {},
  addRemote() {},
  activeSince: () => undefined,
  stop: () => Promise.resolve(),
};
