import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type Server } from 'node:net';

async function listen(port: number, server = createServer((socket) => socket.destroy())): Promise<Server> {
  // Without `exclusive`, several workers of node:cluster could reserve the same port.
  await once(server.listen({ port, host: '127.0.0.1', exclusive: true }), 'listening');
  return server;
}

function close(server: Server): Promise<void> {
  return new Promise((resolve) => server.close(() => resolve()));
}

// These ports are below the range from which the system takes the local ports of outgoing connections.
const REUSABLE_PORT_FIRST = 12_000;
const PORT_PAIRS = 8_000;
let nextPair = randomInt(PORT_PAIRS);

/**
 * Lets a server listen on a free even port, and returns it. The odd port after it belongs to the caller while the
 * server listens.
 */
export async function listenOnFreePort(server: Server): Promise<number> {
  let cause: unknown;
  for (let tried = 0; tried < PORT_PAIRS; tried++) {
    const port = REUSABLE_PORT_FIRST + 2 * (nextPair++ % PORT_PAIRS);
    try {
      await listen(port, server);
      await close(await listen(port + 1));
      return port;
    } catch (error) {
      cause = error;
      if (server.listening) await close(server);
    }
  }
  throw new Error('no free ports', { cause });
}

/** The ports stay reserved until `release` is called or the process ends. */
export interface ReservedPorts {
  readonly ports: number[];
  release(): Promise<unknown>;
}

/**
 * Reserves ports against the test clusters of all threads and processes, also for the time in which a member is
 * stopped.
 */
export async function reservePorts(count: number): Promise<ReservedPorts> {
  const holders = Array.from({ length: count }, () => createServer((socket) => socket.destroy()).unref());
  const held = await Promise.all(holders.map(listenOnFreePort));
  return { ports: held.map((port) => port + 1), release: () => Promise.all(holders.map(close)) };
}

/**
 * Finds free loopback ports for servers that restart on the same port. Outgoing connections of the cluster cannot
 * occupy these ports. A process reuses a port only after it has tried all other ports of the range.
 */
export async function reusablePorts(count: number): Promise<number[]> {
  const { ports, release } = await reservePorts(count);
  await release();
  return ports;
}

/** Finds `count` different free loopback ports, in the same way as {@link reusablePorts}. */
export function freePorts(count: number): Promise<number[]> {
  return reusablePorts(count);
}
