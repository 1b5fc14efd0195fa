import { once } from 'node:events';
import { get } from 'node:http';
import type { AddressInfo, Server, Socket } from 'node:net';
import type { TestContext } from 'node:test';
import { type QuorateOptions, startQuorate } from 'quorate';

/** Starts a member in memory, which stops with the test. */
export async function startInMemory(t: TestContext, options?: QuorateOptions) {
  const member = await startQuorate({ inMemory: true, ...options });
  t.after(() => member.stop());
  return member;
}

/** Starts a server on loopback and returns its port. The server and its connections end with the test. */
export async function listenOnLoopback(t: TestContext, server: Server, port = 0): Promise<number> {
  server.on('connection', (socket: Socket) => t.after(() => socket.destroy()));
  t.after(() => server.close());
  await once(server.listen(port, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

/** Returns the status of a GET request with exactly these headers. `fetch` would add its own. */
export async function statusOf(url: string, headers: Record<string, string>): Promise<number> {
  const [response] = await once(get(url, { agent: false, headers }), 'response');
  return response.resume().statusCode;
}
