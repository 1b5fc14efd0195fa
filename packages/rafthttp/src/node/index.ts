export { NodePeerDialer, type NodePeerDialerOptions } from './node-peer-dialer.ts';
export { listenPeers, type PeerListener, type PeerListenOptions } from './peer-listener.ts';
export { isListening } from './peer-target.ts';
