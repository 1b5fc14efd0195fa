import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { ResponseSink } from './response-sink.ts';

const edgeParts = [1, 15, 16, 0, 262_144, 262_145, 3].map((length, i) => String(i).repeat(length));

/** @returns the body on the wire, and the bytes that were still queued when each flush returned */
async function exchange(t: TestContext, version: string, batches: readonly (readonly string[])[]) {
  const queuedBytes: number[] = [];
  const server = createServer((_, response) => {
    response.flushHeaders();
    const sink = new ResponseSink(response);
    for (const parts of batches) {
      for (const part of parts) sink.write(Buffer.from(part));
      sink.flush();
      queuedBytes.push(sink.queuedBytes);
    }
    const closeIfSent = () => sink.queuedBytes === 0 && sink.close();
    sink.events = { flushed: closeIfSent, closed() {} };
    setImmediate(closeIfSent);
  });
  t.after(() => server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  socket.write(`GET / HTTP/${version}\r\nHost: peer\r\nConnection: close\r\n\r\n`);
  const response = await text(socket);
  return { body: response.slice(response.indexOf('\r\n\r\n') + 4), queuedBytes };
}

const chunked = (parts: readonly string[]): string =>
  `${parts.map((part) => part && `${part.length.toString(16)}\r\n${part}\r\n`).join('')}0\r\n\r\n`;

const oneByOne = (parts: readonly string[]) => parts.map((part) => [part]);

test('the writes before a flush are one chunk, which is sent before the flush returns', async (t) => {
  const batches = [...oneByOne(edgeParts), ['a', '', 'bc', 'd'], [], ['e'.repeat(262_144), 'f']];
  const { body, queuedBytes } = await exchange(t, '1.1', batches);
  assert.equal(body, chunked(batches.map((parts) => parts.join(''))));
  assert.equal(Math.max(...queuedBytes), 0);
});

test('chunks that wait for a full socket keep their content and their order', async (t) => {
  const parts = Array.from({ length: 2500 }, (_, i) => String(i % 10).repeat(7001));
  const { body, queuedBytes } = await exchange(t, '1.1', oneByOne(parts));
  assert.ok(Math.max(...queuedBytes) > 0);
  assert.ok(body === chunked(parts));
});

test('a sink collects at most a mebibyte', async (t) => {
  const half = 'h'.repeat(512 * 1024);
  assert.ok((await exchange(t, '1.1', [[half, half, 'rest']])).body === chunked([half + half, 'rest']));
});

test('a client of HTTP/1.0 gets the bytes without chunks', async (t) => {
  assert.equal((await exchange(t, '1.0', [edgeParts])).body, edgeParts.join(''));
});
