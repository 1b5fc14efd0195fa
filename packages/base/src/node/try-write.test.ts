import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { TLSSocket } from 'node:tls';
import { tryWrite } from './try-write.ts';

async function socketPair(t: TestContext): Promise<[Socket, Socket]> {
  const server = createServer({ pauseOnConnect: true }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const writer = connect((server.address() as AddressInfo).port, '127.0.0.1');
  const [[reader]] = await Promise.all([once(server, 'connection'), once(writer, 'connect')]);
  t.after(() => {
    server.close();
    for (const socket of [writer, reader]) socket.destroy();
  });
  return [writer, reader];
}

test('bytes arrive in order when the buffer of the system fills up', {
  skip: process.platform === 'win32' && 'this test does not run on Windows',
}, async (t) => {
  const [writer, reader] = await socketPair(t);
  const parts: Uint8Array[] = [];
  const write = () => {
    const part = new Uint8Array(100_003).fill(parts.length);
    parts.push(part);
    const written = tryWrite(writer, part);
    if (written < part.length) writer.write(part.subarray(written));
    return written;
  };
  assert.ok(write() > 0);
  while (writer.writableLength === 0) write();
  assert.equal(write(), 0);
  writer.end();
  assert.ok((await buffer(reader)).equals(Buffer.concat(parts)));
});

test('nothing is written to a socket with TLS, a timeout or queued data, or after its end', async (t) => {
  const changes = [
    (socket: Socket) => new TLSSocket(socket).on('error', () => {}),
    (socket: Socket) => socket.setTimeout(60_000),
    (socket: Socket) => {
      socket.cork();
      socket.write('earlier');
      return socket;
    },
    (socket: Socket) => socket.end(),
    (socket: Socket) => socket.destroy(),
  ];
  for (const change of changes) assert.equal(tryWrite(change((await socketPair(t))[0]), Uint8Array.of(1)), 0);
});
