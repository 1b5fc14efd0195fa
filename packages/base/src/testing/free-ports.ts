import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type Server } from 'node:net';

// The system takes no port of this range for an outgoing connection or for `listen(0)`. `@quorate/testing` uses the
// range below it.
const firstPort = 28_000;
const pairCount = 2_000;

async function tryListen(port: number): Promise<Server | undefined> {
  const server = createServer((socket) => socket.destroy()).unref();
  return once(server.listen(port, '127.0.0.1'), 'listening').then(
    () => server,
    () => undefined,
  );
}

/**
 * Returns a free loopback port. A listener on the port before it keeps other tests from taking it until this process
 * ends.
 */
export async function freePort(): Promise<number> {
  const start = randomInt(pairCount);
  for (let i = 0; i < pairCount; i++) {
    const port = firstPort + 2 * ((start + i) % pairCount) + 1;
    const holder = await tryListen(port - 1);
    const probe = holder && (await tryListen(port));
    if (probe !== undefined) return once(probe.ref().close(), 'close').then(() => port);
    holder?.close();
  }
  throw new Error('no free ports');
}

export const freePorts = (count: number): Promise<number[]> => Promise.all(Array.from({ length: count }, freePort));
