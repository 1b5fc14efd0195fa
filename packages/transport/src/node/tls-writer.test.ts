import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { Writable } from 'node:stream';
import { test } from 'node:test';
import { TlsWriter, tlsPieceBytesMin } from './tls-writer.ts';

const chunks = [10, 50_000, 0, 13_990, 100_000].map((length) => Uint8Array.from({ length }, (_, i) => i % 251));
const whole = Buffer.concat(chunks);

function open(freeBytes: number) {
  const writes: Buffer[] = [];
  const socket = new Writable({
    writev(parts, done) {
      writes.push(Buffer.concat(parts.map(({ chunk }) => chunk)));
      setImmediate(done);
    },
  });
  const memory = { freeBytes };
  const writer = new TlsWriter(socket as Socket, memory);
  const written = new Promise<void>((resolve) => writer.write(chunks, whole.length, resolve));
  return { writes, socket, memory, writer, written };
}

for (const [freeBytes, longest] of [
  [0, tlsPieceBytesMin],
  [32 * 40_000, 40_000],
  [2 ** 30, whole.length],
] as const) {
  test(`with ${freeBytes} free bytes, a TLS connection writes up to ${longest} bytes at once`, async () => {
    const { writes, socket, memory, written } = open(freeBytes);
    await written;
    assert.deepEqual(Buffer.concat(writes), whole);
    assert.equal(Math.max(...writes.map(({ length }) => length)), longest);
    assert.equal(memory.freeBytes, Math.max(0, freeBytes - longest));
    await once(socket.destroy(), 'close');
    assert.equal(memory.freeBytes, freeBytes);
  });
}

test('a TLS connection that ends during a write sends all pieces', async () => {
  const { writes, socket, writer } = open(0);
  writer.flush();
  await once(socket.end(), 'finish');
  assert.deepEqual(Buffer.concat(writes), whole);
});
