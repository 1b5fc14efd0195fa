import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FrameFlag, FrameType } from '../http2/constants.ts';
import { frame, grpcHeaders, message } from '../testing/raw-frames.ts';
import { ServerHarness } from '../testing/server-harness.ts';

test('requests that arrive in parts at the same time keep their content', () => {
  const harness = new ServerHarness({});
  const received: Uint8Array[] = [];
  harness.server.registerUnary('/t.T/Keep', (call, bytes) => {
    received.push(bytes.slice());
    call.reply(bytes, 0, 0);
  });
  harness.connect();
  const bodies = Array.from({ length: 12 }, (_, i) => new Uint8Array(40_000 + 3_000 * i).fill(i));
  for (let first = 0; first < bodies.length; first += 3) {
    const group = bodies
      .slice(first, first + 3)
      .map((body, i) => ({ id: 2 * (first + i) + 1, encoded: message(body) }));
    for (const { id } of group) {
      harness.feed(frame(FrameType.headers, FrameFlag.endHeaders, id, grpcHeaders('/t.T/Keep')));
    }
    for (let at = 0; at < 80_000; at += 16_000) {
      for (const { id, encoded } of group) {
        if (at < encoded.length) harness.feed(frame(FrameType.data, 0, id, encoded.subarray(at, at + 16_000)));
      }
    }
    // The client half-closes after the first bytes of another message, which the server ignores.
    const rest = message(new Uint8Array(50_000)).subarray(0, 9_000);
    for (const { id } of group) harness.feed(frame(FrameType.data, FrameFlag.endStream, id, rest));
  }
  assert.deepEqual(
    received.map((bytes) => [bytes.length, new Set(bytes).size, bytes[0]]),
    bodies.map((body, i) => [body.length, 1, i]),
  );
});
