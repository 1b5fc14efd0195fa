import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { connect, Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { NodeClock, NodeRandom } from '@quorate/base/node';
import { freePort, waitUntil } from '@quorate/harness';
import { createGrpcServer } from '@quorate/transport';
import { createGrpcClient, listen } from '@quorate/transport/node';
import { EndpointPicker } from './gateway/endpoint-picker.ts';
import { startForwarder } from './gateway/tcp-forwarder.ts';
import { startInMemory } from './testing/servers.ts';

const table = '/proc/net/tcp';
const skip = !existsSync(table) && 'needs the socket table of Linux';
const keepAliveTimer = '02';

/** Tells whether the system sends keep-alive probes on a connection, by the kernel's table of sockets. */
function isProbed(localPort: number, remotePort: number): boolean {
  const hex = (port: number) => port.toString(16).toUpperCase().padStart(4, '0');
  const row = new RegExp(`:${hex(localPort)} \\w+:${hex(remotePort)} 01 \\S+ (\\w\\w):`);
  return row.exec(readFileSync(table, 'utf8'))?.[1] === keepAliveTimer;
}

/** Waits until the connection is accepted. */
async function assertAccepted(t: TestContext, port: number): Promise<void> {
  const { mock } = t.mock.method(Socket.prototype, 'setKeepAlive');
  const socket = connect(port, '127.0.0.1');
  t.after(() => socket.destroy());
  await once(socket, 'connect');
  await waitUntil('probes', 15_000, () => isProbed(port, socket.localPort as number), 1);
  // The table does not show the interval and the number of the probes, which decide how long an outage may last.
  const call = mock.calls.findLast((one) => (one.this as Socket).remotePort === socket.localPort);
  assert.deepEqual(call?.arguments, [true, 30_000, 15_000, 9]);
  mock.restore();
}

test('every listener of a member sends keep-alive probes on idle connections', { skip, timeout: 20_000 }, async (t) => {
  const metricsPort = await freePort();
  const messages: string[] = [];
  const info = (message: string, fields?: Readonly<Record<string, unknown>>) => {
    if (message === 'serving peer traffic') messages.push(String(fields?.address));
  };
  const member = await startInMemory(t, {
    logger: { ...silentLogger, info },
    peerUrls: ['http://127.0.0.1:0'],
    flags: {
      'initial-cluster': 'default=http://127.0.0.1:0',
      'listen-metrics-urls': `http://127.0.0.1:${metricsPort}`,
    },
  });
  const portOf = (address: string | undefined) => Number(address?.split(':').at(-1));
  for (const port of [portOf(member.clientUrls[0]), metricsPort, portOf(messages[0])]) await assertAccepted(t, port);
});

test('the gateway, a TLS listener and the gRPC client send keep-alive probes on idle connections', {
  skip,
  timeout: 20_000,
}, async (t) => {
  const deps = { clock: new NodeClock(), random: new NodeRandom(), logger: silentLogger };
  const grpc = createGrpcServer(deps, {});
  const plain = await listen(grpc, { host: '127.0.0.1' });
  const secure = await listen(grpc, { host: '127.0.0.1', tls: {} });
  await assertAccepted(t, secure.port);
  const accepted = once(plain.server, 'connection');
  const client = createGrpcClient(deps, { address: plain.address });
  client.connect();
  const [{ remotePort }] = await accepted;
  await waitUntil('probes', 15_000, () => isProbed(remotePort, plain.port), 1);
  const picker = new EndpointPicker([{ host: '127.0.0.1', port: plain.port, priority: 0, weight: 0 }], deps.random);
  const options = { host: '127.0.0.1', port: 0, retryDelayMs: 60_000 };
  const gateway = await startForwarder(silentLogger, picker, options);
  t.after(async () => {
    await gateway.stop();
    client.close();
    await Promise.all([plain.close(), secure.close()]);
    grpc.close();
  });
  const forwarded = once(plain.server, 'connection');
  await assertAccepted(t, gateway.port);
  const [outgoing] = await forwarded;
  await waitUntil('probes', 15_000, () => isProbed(outgoing.remotePort, plain.port), 1);
});
