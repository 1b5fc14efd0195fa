export { ClientProxy } from './client-proxy.ts';
export { PeerNetwork } from './peer-network.ts';
export { freePorts, type ReservedPorts, reservePorts, reusablePorts } from './ports.ts';
export { waitUntil } from './wait-until.ts';
