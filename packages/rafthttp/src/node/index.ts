export { NodePeerDialer, type NodePeerDialerOptions } from './node-peer-dialer.ts';
export { listenPeers, type PeerListener, type PeerListenOptions } from './peer-listener.ts';
export { probePeer } from './peer-target.ts';
