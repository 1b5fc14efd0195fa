import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { readIntoSharedBuffer } from './shared-read-buffer.ts';

const readBytes = 10_000;

/** Sends the bytes over a new connection. Its reader pauses after every `pauseEvery` reads. */
async function transfer(t: TestContext, sent: Buffer, pauseEvery: number) {
  const server = createServer().listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  connect((server.address() as AddressInfo).port, '127.0.0.1').end(sent);
  const [socket] = (await once(server, 'connection')) as [Socket];
  const chunks: Buffer[] = [];
  const memories = new Set<ArrayBufferLike>();
  const onData = (bytes: Uint8Array) => {
    assert.equal(socket.isPaused(), false);
    memories.add(bytes.buffer);
    if (chunks.push(Buffer.from(bytes)) % pauseEvery !== 0) return;
    socket.pause();
    // Node.js reads a paused socket until the buffer of its stream is full.
    socket.read(0);
    setImmediate(() => setImmediate(() => socket.resume()));
  };
  socket.on('data', onData);
  readIntoSharedBuffer(socket, readBytes, onData);
  await once(socket, 'end');
  assert.ok(Buffer.concat(chunks).equals(sent));
  return { chunks, memories };
}

// This fails if a release of Node.js changes the private parts. The sockets then still work, but more slowly.
test('accepted sockets read into the same memory, and no more than the limit at once', async (t) => {
  const results = await Promise.all([0, 1].map(() => transfer(t, randomBytes(1_000_000), Infinity)));
  assert.equal(new Set(results.flatMap(({ memories }) => [...memories])).size, 1);
  assert.ok(results.every(({ chunks }) => chunks.every(({ length }) => length <= readBytes)));
});

test('the bytes of sockets that pause keep their content and their order', async (t) => {
  const results = await Promise.all([1, 2, 7].map((pauseEvery) => transfer(t, randomBytes(2_000_000), pauseEvery)));
  assert.ok(results.every(({ memories }) => memories.size > 1));
});
