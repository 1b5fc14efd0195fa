import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { test } from 'node:test';
import { connect as connectTls, createServer as createTlsServer } from 'node:tls';
import { Authority } from '@quorate/tls/testing';
import { PendingListener } from './pending-listener.ts';

const local = { host: '127.0.0.1' };

async function dial(port: number): Promise<Socket> {
  const socket = connect(port, '127.0.0.1');
  socket.on('error', () => {});
  await once(socket, 'connect');
  return socket;
}

function echo(socket: Socket): void {
  socket.pipe(socket);
}

async function readText(socket: Socket): Promise<string> {
  const [bytes] = (await once(socket, 'data')) as [Buffer];
  return bytes.toString();
}

test('early connections wait with their data, and are served together with later ones', async () => {
  const port = await PendingListener.bind(local);
  const early = await dial(port.port);
  early.write('early');
  port.serve(createServer(echo), false);
  assert.equal(await readText(early), 'early');
  const late = await dial(port.port);
  late.write('late');
  assert.equal(await readText(late), 'late');
  await port.close();
  early.write('still open');
  assert.equal(await readText(early), 'still open');
  early.destroy();
  late.destroy();
});

test('an early TLS handshake waits too', async () => {
  const port = await PendingListener.bind(local);
  const early = connectTls({ host: '127.0.0.1', port: port.port, rejectUnauthorized: false });
  early.write('early');
  await once(early, 'connect');
  port.serve(createTlsServer(new Authority().issue({}), echo), true);
  assert.equal(await readText(early), 'early');
  const late = connectTls({ host: '127.0.0.1', port: port.port, rejectUnauthorized: false });
  late.write('late');
  assert.equal(await readText(late), 'late');
  early.destroy();
  late.destroy();
  await port.close();
});

test('if too many connections wait, the oldest one is closed', async () => {
  const port = await PendingListener.bind(local, { pendingMax: 2, pendingKeptMs: 0 });
  const [first, second, third] = [await dial(port.port), await dial(port.port), await dial(port.port)];
  await once(first, 'close');
  port.serve(createServer(echo), false);
  for (const socket of [second, third]) {
    socket.write('here');
    assert.equal(await readText(socket), 'here');
    socket.destroy();
  }
  await port.close();
});

test('closing the listener closes the waiting connections, and a port in use is an error', async () => {
  const port = await PendingListener.bind(local);
  await assert.rejects(PendingListener.bind({ ...local, port: port.port }), { code: 'EADDRINUSE' });
  const waiting = await dial(port.port);
  const cut = once(waiting, 'close');
  // The server accepts a connection one turn after the client, so a second connection makes sure of the first.
  const again = await dial(port.port);
  again.destroy();
  await port.close();
  await cut;
});
