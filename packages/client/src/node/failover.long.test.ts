import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import dns from 'node:dns';
import { once } from 'node:events';
import { constants, createServer as createHttp2Server, type ServerHttp2Stream } from 'node:http2';
import { type AddressInfo, createConnection, createServer, type Server, type Socket } from 'node:net';
import { after, before, type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { startTestCluster, type TestCluster } from '@quorate/testing';
import { waitUntil } from '@quorate/testing/network';
import { connect } from './connect.ts';

let cluster: TestCluster;
let memberPort: number;

before(async () => {
  cluster = await startTestCluster();
  memberPort = Number(new URL(cluster.endpoints[0] as string).port);
});

after(() => cluster.stop());

async function listen(t: TestContext, server: Server, host = '127.0.0.1', port = 0): Promise<number> {
  const sockets: Socket[] = [];
  server.on('connection', (socket) => sockets.push(socket.on('error', () => {})));
  t.after(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  await once(server.listen(port, host), 'listening');
  return (server.address() as AddressInfo).port;
}

const respondWith = (respond: (stream: ServerHttp2Stream) => void) =>
  createHttp2Server().on('stream', (stream) => respond(stream.on('error', () => {}) as ServerHttp2Stream));

const brokenServers = {
  'status 502': () => respondWith((stream) => stream.respond({ ':status': 502 }, { endStream: true })),
  'refused streams': () => respondWith((stream) => stream.close(constants.NGHTTP2_REFUSED_STREAM)),
  'no leader': () =>
    respondWith((stream) =>
      stream.respond({ 'grpc-status': 14, 'grpc-message': 'etcdserver: no leader' }, { endStream: true }),
    ),
  silence: () => createServer({ pauseOnConnect: true }),
};

function open(t: TestContext, endpoint: string) {
  const client = connect(endpoint, { timeoutMs: 4_000 });
  t.after(() => client.close());
  return client;
}

/** Forwards the first connection to this port, and all others to the member. */
function service(firstPort: number): Server {
  let connections = 0;
  return createServer((socket) => {
    const target = createConnection(connections++ === 0 ? firstPort : memberPort, '127.0.0.1');
    socket
      .on('close', () => target.destroy())
      .pipe(target.on('error', () => socket.destroy()))
      .pipe(socket);
  });
}

for (const [problem, create] of Object.entries(brokenServers)) {
  test(`a call finds another member behind the same endpoint after ${problem}`, async (t) => {
    const client = open(t, `127.0.0.1:${await listen(t, service(await listen(t, create())))}`);
    // A proxy may send status 502 after it has forwarded a write.
    await (problem === 'status 502' ? client.get('a') : client.put('a', '1'));
  });
}

test('the renewals of a lease leave an endpoint that responds with status 502', async (t) => {
  const broken = `127.0.0.1:${await listen(t, brokenServers['status 502']())}`;
  const client = open(t, `127.0.0.1:${memberPort}`);
  const lease = await client.grantLease(3);
  const { renewedAtMs } = lease;
  client.setEndpoints([broken]);
  await assert.rejects(client.put('a', '1'), { name: 'UnknownOutcomeError' });
  client.setEndpoints([broken, ...cluster.endpoints]);
  await waitUntil('the renewal', 10_000, () => lease.renewedAtMs > renewedAtMs || !lease.isAlive);
  assert.equal(lease.isAlive, true);
});

// macOS has only one loopback address.
test('a call passes over a frozen address of a name', { skip: process.platform === 'darwin' }, async (t) => {
  await listen(t, brokenServers.silence(), '127.0.0.2', memberPort);
  const found = ['127.0.0.2', '127.0.0.1'].map((address) => ({ address, family: 4 }));
  t.mock.method(dns, 'lookup', (_host: string, _options: unknown, done: (...result: unknown[]) => void) =>
    process.nextTick(done, null, found),
  );
  await open(t, `localhost:${memberPort}`).put('a', '1');
});

test('the addresses of etcdctl reach a member', async (t) => {
  for (const start of ['', 'dns:///127.0.0.1']) await open(t, `${start}:${memberPort}`).get('a');
});

test('a program exits after a handshake and a token function that never end', async (t) => {
  const port = await listen(t, brokenServers.silence());
  const program = `
    import { connect } from '${new URL('./connect.ts', import.meta.url)}';
    const clients = [
      connect('https://127.0.0.1:${port}', { connectTimeoutMs: 50 }),
      connect('https://127.0.0.1:${port}', { connectTimeoutMs: 60000 }),
      connect('127.0.0.1:${memberPort}', { credentials: { token: () => new Promise(() => {}) } }),
    ];
    for (const client of clients) {
      client.maintenance.status({ endpoint: client.endpoints[0], timeoutMs: 60000 }).catch(() => {});
      await client.get('a', { timeoutMs: 100 }).catch(() => {});
      await client.close();
    }`;
  await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', program], { timeout: 15_000 });
});
