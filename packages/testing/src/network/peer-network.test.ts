import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { PeerNetwork } from './peer-network.ts';
import { waitUntil } from './wait-until.ts';

const REQUEST = 'GET /raft HTTP/1.1\r\nX-Server-From: a1\r\n\r\n';
const WAIT_MS = 5000;

/** Creates the members a, b and c with an echo server. `open` connects to b or c through its proxy. */
async function start(
  t: TestContext,
): Promise<{ network: PeerNetwork; open: (to?: 'b' | 'c') => Promise<TestConnection> }> {
  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    sockets.add(socket);
    socket.on('error', () => undefined);
    socket.pipe(socket);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const network = new PeerNetwork();
  const target = (server.address() as AddressInfo).port;
  const ports = { b: await network.add('b', target), c: await network.add('c', target) };
  await network.add('a', target);
  network.identify('a1', 'a');
  const connections: TestConnection[] = [];
  t.after(async () => {
    for (const { socket } of connections) socket.destroy();
    await network.close();
    for (const socket of sockets) socket.destroy();
    await new Promise((resolve) => server.close(resolve));
  });
  const open = async (to: 'b' | 'c' = 'b'): Promise<TestConnection> => {
    const socket = connect(ports[to], '127.0.0.1');
    await once(socket, 'connect');
    const connection = new TestConnection(socket);
    connections.push(connection);
    return connection;
  };
  return { network, open };
}

class TestConnection {
  received = '';
  readonly socket: Socket;

  constructor(socket: Socket) {
    this.socket = socket;
    socket.on('error', () => undefined);
    socket.on('data', (chunk: Buffer) => {
      this.received += chunk.toString();
    });
  }

  waitFor(text: string): Promise<void> {
    return waitUntil(`"${text}", got "${this.received}"`, WAIT_MS, () => this.received === text, 1);
  }
}

test('a blocked direction delays requests and responses until the network heals', async (t) => {
  const { network, open } = await start(t);
  const connection = await open();
  connection.socket.write(REQUEST);
  await connection.waitFor(REQUEST);
  for (const [from, to] of [
    ['a', 'b'],
    ['b', 'a'],
  ] as const) {
    connection.received = '';
    network.block(from, to);
    // When the echo of another connection has arrived, the delayed data would have arrived too.
    const other = await open();
    other.socket.write('unknown');
    connection.socket.write('delayed');
    await other.waitFor('unknown');
    assert.equal(connection.received, '');
    network.heal();
    await connection.waitFor('delayed');
  }
});

test('an isolated member receives no data from unknown members either', async (t) => {
  const { network, open } = await start(t);
  network.isolate('b', 'in');
  const connection = await open();
  connection.socket.write('unknown');
  const other = await open('c');
  other.socket.write('to another');
  await other.waitFor('to another');
  assert.equal(connection.received, '');
  network.heal();
  await connection.waitFor('unknown');
});

test('a reset closes the connections of a pair immediately', async (t) => {
  const { network, open } = await start(t);
  const connection = await open();
  connection.socket.write(REQUEST);
  await connection.waitFor(REQUEST);
  const ended = once(connection.socket, 'close');
  network.block('a', 'b', { reset: true });
  await ended;
});

test('the delays of both directions add up', async (t) => {
  const { network, open } = await start(t);
  const connection = await open();
  connection.socket.write(REQUEST);
  await connection.waitFor(REQUEST);
  connection.received = '';
  network.delayAll(60);
  const began = Date.now();
  connection.socket.write('late');
  await connection.waitFor('late');
  // Timers may fire a millisecond early.
  assert.ok(Date.now() - began >= 118);
});

test('a reset comes after the chosen bytes, also between a request and its response', async (t) => {
  const { network, open } = await start(t);
  for (const passing of [0, 7]) {
    const cuts = [undefined, passing];
    network.resetWhen('a', () => cuts.shift());
    const connection = await open();
    connection.socket.write(REQUEST);
    await waitUntil('the reset', WAIT_MS, () => connection.socket.destroyed, 1);
    assert.equal(connection.received, REQUEST.slice(0, passing));
  }
});
