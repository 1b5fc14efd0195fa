import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { test } from 'node:test';
import { connectWithReadBuffer } from './connect-with-read-buffer.ts';

test('all bytes arrive in order, and those of a listener that pauses stay unchanged', async (t) => {
  const sent = randomBytes(4 * 1024 * 1024);
  const server = createServer((socket) => socket.end(sent)).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const socket = connectWithReadBuffer({ host: '127.0.0.1', port: (server.address() as AddressInfo).port });
  const chunks: Buffer[] = [];
  socket.on('data', (bytes: Buffer) => {
    const pauses = chunks.length % 3 === 0;
    chunks.push(pauses ? bytes : Buffer.from(bytes));
    if (!pauses) return;
    socket.pause();
    setImmediate(() => socket.resume());
  });
  await once(socket, 'end');
  assert.ok(Buffer.concat(chunks).equals(sent));
});
