import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { ResponseSink } from './response-sink.ts';

const parts = [1, 15, 16, 0, 8192, 8193, 3].map((length, i) => String(i).repeat(length));

/** @returns the body on the wire, and the bytes that the socket had sent when each write returned */
async function exchange(t: TestContext, version: string): Promise<{ body: string; sentBytes: number[] }> {
  const sentBytes: number[] = [];
  const server = createServer(({ socket }, response) => {
    response.flushHeaders();
    const sink = new ResponseSink(response);
    for (const part of parts) {
      const before = socket.bytesWritten;
      sink.write(Buffer.from(part));
      sentBytes.push(socket.bytesWritten - before - sink.queuedBytes);
    }
    setImmediate(() => sink.close());
  });
  t.after(() => server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  socket.write(`GET / HTTP/${version}\r\nHost: peer\r\nConnection: close\r\n\r\n`);
  const response = await text(socket);
  return { body: response.slice(response.indexOf('\r\n\r\n') + 4), sentBytes };
}

test('each write is one chunk, which is sent before the write returns', async (t) => {
  const chunks = parts.map((part) => part && `${part.length.toString(16)}\r\n${part}\r\n`);
  assert.deepEqual(await exchange(t, '1.1'), {
    body: `${chunks.join('')}0\r\n\r\n`,
    sentBytes: chunks.map(({ length }) => length),
  });
});

test('a client of HTTP/1.0 gets the bytes without chunks', async (t) => {
  assert.equal((await exchange(t, '1.0')).body, parts.join(''));
});
