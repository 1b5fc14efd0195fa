import type { Socket } from 'node:net';

const idleMs = 30_000;
const intervalMs = 15_000;
const probes = 9;

/**
 * Turns TCP keepalive on, with etcd's times for accepted and opened connections. With it the system notices that the
 * other end has vanished, and load balancers see that a quiet watch is alive. The options of a server cannot set the
 * interval, and its default of one second would end a quiet connection in a short outage of the network.
 */
export function keepProbing(socket: Socket): void {
  socket.setKeepAlive(true, idleMs, intervalMs, probes);
}
