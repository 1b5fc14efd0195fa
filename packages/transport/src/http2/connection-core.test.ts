import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clientPreface, openCall, ping, unaryRequest, windowUpdate, zeros } from '../testing/raw-frames.ts';
import { RecordedServer } from '../testing/recorded-server.ts';
import { FrameFlag } from './constants.ts';
import type { Http2Limits } from './limits.ts';

const pingBytes = 17;
const goaway = 'GOAWAY 1 protocolError WINDOW_UPDATE of 0';

/** Returns a server that checks its time limits every 250 ms, and that is a second old. */
function start(limits: Partial<Http2Limits> = {}): RecordedServer {
  const server = new RecordedServer({ limits, keepalive: { minTimeMs: 0 } }).begin([], openCall(1, '/t.T/Watch'));
  server.wait(1000);
  return server;
}

/** Returns a server whose write is pending. */
function startBlocked(limits: Partial<Http2Limits> = {}): RecordedServer {
  const server = start(limits);
  server.stream.drains = false;
  server.exchange(ping());
  return server;
}

test('a client that half-closes its connection loses its calls, and the server closes its own end', () => {
  const server = start();
  server.stream.halfClose();
  assert.deepEqual(server.exchange(), ['Watch cancel', 'ended']);
  assert.deepEqual(server.exchange(unaryRequest(3, '/t.T/Hold')), []);
  assert.deepEqual([server.wait(999), server.wait(1)], [[], ['destroyed']]);
  assert.equal(server.server.connectionCount, 0);
});

test('a connection that is lost gets no further writes, and leaves no timer', () => {
  const server = startBlocked();
  server.feed(ping());
  server.stream.close();
  server.stream.finishWrite();
  server.stream.halfClose();
  assert.deepEqual(server.wait(5000), ['Watch cancel']);
  assert.deepEqual([server.server.connectionCount, server.clock.timerCount], [0, 0]);
});

test('a connection stops reading above the output limit, and continues when the output is written', () => {
  const server = startBlocked({ outputBytesMax: 2 * pingBytes });
  server.exchange(ping(), ping());
  assert.equal(server.stream.readingPaused, false);
  server.exchange(ping());
  assert.equal(server.stream.readingPaused, true);
  server.stream.finishWrite();
  assert.deepEqual([server.exchange().length, server.stream.readingPaused], [3, false]);
  server.exchange(ping(), ping(), ping());
  assert.equal(server.stream.readingPaused, true);
});

test('much output without a pending write does not stop the reading', () => {
  const server = start({ outputBytesMax: 1 });
  server.feed(ping());
  assert.equal(server.stream.readingPaused, false);
});

test('a failed connection reads again, ends after its GOAWAY is written, and then lingers', () => {
  const server = startBlocked({ outputBytesMax: 1 });
  server.exchange(ping());
  assert.deepEqual([server.exchange(windowUpdate(0, 0)), server.stream.readingPaused], [['Watch cancel'], false]);
  server.wait(500);
  server.stream.finishWrite();
  assert.deepEqual(server.exchange(), ['PING 12345678 ack', goaway]);
  server.stream.finishWrite();
  assert.deepEqual([server.wait(999), server.wait(1)], [['ended'], ['destroyed']]);
});

test('a write that is pending for the stall time ends the connection', () => {
  const server = startBlocked({ stallMs: 2000 });
  assert.deepEqual(server.wait(1999), []);
  assert.deepEqual(server.wait(1), ['refusal unread-responses', 'Watch cancel', 'destroyed']);
});

test('the time for the preface begins with the connection, and ends with the SETTINGS', () => {
  for (const sendsPreface of [false, true]) {
    const server = new RecordedServer({ limits: { prefaceMs: 2000 } });
    server.wait(3000);
    server.connect(false).wait(1999);
    assert.equal(server.stream.destroyed, false);
    if (sendsPreface) server.exchange(clientPreface());
    assert.deepEqual(server.wait(1), sendsPreface ? [] : ['destroyed']);
  }
});

test('the last response of a drained connection has the stall time, and an idle connection only lingers', () => {
  for (const isRead of [false, true]) {
    const server = start({ stallMs: 4000 });
    void server.server.drain(60_000);
    server.exchange(ping('draining', FrameFlag.ack));
    server.stream.drains = isRead;
    server.watch.write(zeros(1));
    server.watch.end();
    server.wait(isRead ? 999 : 3999);
    assert.deepEqual(server.wait(1), ['destroyed']);
  }
});
