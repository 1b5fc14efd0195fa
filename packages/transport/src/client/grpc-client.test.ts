import assert from 'node:assert/strict';
import { test } from 'node:test';
import { concatBytes } from '@quorate/base';
import { FrameFlag, FrameType, Http2Code } from '../http2/constants.ts';
import { ClientHarness, okHeaders, okTrailers, settings, startCall } from '../testing/client-harness.ts';
import { frame, headerBlock, headersFrame, message, word } from '../testing/raw-frames.ts';

test('calls wait for the SETTINGS of the server and respect its limit of streams', () => {
  const harness = new ClientHarness();
  for (let i = 0; i < 4; i++) harness.call();
  assert.deepEqual(harness.requests(), []);
  harness.last.feed(frame(FrameType.settings, 0, 0, concatBytes([new Uint8Array([0, 3]), word(2)])));
  assert.deepEqual(harness.requests(), [1, 3]);
  harness.respond(1, new Uint8Array(9));
  assert.deepEqual(harness.results, ['ok 9']);
  assert.deepEqual(harness.requests(), [5]);
});

test('a refused call is sent again a few times, then fails', () => {
  const harness = startCall();
  for (let id = 1; id <= 7; id += 2) {
    assert.deepEqual(harness.requests(), [id]);
    harness.last.feed(frame(FrameType.rstStream, 0, id, word(Http2Code.refusedStream)));
  }
  assert.deepEqual(harness.requests(), []);
  assert.match(harness.results[0] ?? '', /^14 /);
});

test('a call that is refused after its response has begun is not reported as unprocessed', () => {
  const harness = startCall();
  assert.deepEqual(harness.requests(), [1]);
  harness.last.feed(frame(FrameType.headers, FrameFlag.endHeaders, 1, okHeaders));
  harness.last.feed(frame(FrameType.rstStream, 0, 1, word(Http2Code.refusedStream)));
  assert.deepEqual(harness.requests(), []);
  assert.deepEqual(harness.results, ['14 stream refused after its response has begun']);
});

test('after a GOAWAY, unprocessed calls move to a new connection and the others finish on the old one', () => {
  const harness = new ClientHarness();
  harness.call();
  harness.call();
  harness.last.feed(settings);
  assert.deepEqual(harness.requests(), [1, 3]);
  const old = harness.last;
  old.feed(frame(FrameType.goaway, 0, 0, concatBytes([word(1), word(0)])));
  harness.clock.settle();
  assert.equal(harness.streams.length, 2);
  harness.last.feed(settings);
  assert.deepEqual(harness.requests(), [1]);
  harness.respond(1, new Uint8Array(7));
  const notFound = headerBlock([
    [':status', '200'],
    ['grpc-status', '5'],
  ]);
  old.feed(headersFrame(1, notFound, true));
  harness.clock.settle();
  assert.deepEqual(harness.results, ['ok 7', '5 ']);
  assert.ok(old.closed);
});

test('after the last stream id, calls use a new connection and the others finish on the old one', () => {
  const harness = new ClientHarness();
  harness.call();
  harness.call();
  const lastId = 2 ** 31 - 3;
  // biome-ignore lint/complexity/useLiteralKeys: the compiler checks this access to a private member.
  const state = harness.client['state'];
  assert.equal(state.name, 'ready');
  // biome-ignore lint/complexity/useLiteralKeys: the compiler checks this access to a private member.
  state.connection['nextId'] = lastId;
  const old = harness.last;
  old.feed(settings);
  harness.clock.settle();
  assert.equal(harness.streams.length, 2);
  harness.last.feed(settings);
  assert.deepEqual(harness.requests(), [1]);
  harness.respond(1, new Uint8Array(7));
  old.feed(
    headersFrame(
      lastId,
      headerBlock([
        [':status', '200'],
        ['grpc-status', '5'],
      ]),
      true,
    ),
  );
  harness.clock.settle();
  assert.deepEqual([harness.results, old.closed], [['ok 7', '5 '], true]);
});

test('calls fail at once during the backoff, and calls with waitForReady wait for a connection', () => {
  const harness = new ClientHarness({ backoffMinMs: 100, backoffMaxMs: 1000 });
  harness.connectError = 'connect ECONNREFUSED';
  harness.call();
  assert.deepEqual(harness.results, ['14 connection error: connect ECONNREFUSED']);
  harness.call();
  assert.equal(harness.attempts, 1);
  assert.equal(harness.results.length, 2);
  harness.call({ waitForReady: true });
  harness.clock.advance(5000);
  assert.ok(harness.attempts >= 6 && harness.attempts <= 15, `${harness.attempts}`);
  harness.connectError = null;
  harness.clock.advance(1300);
  harness.last.feed(settings);
  harness.respond(harness.requests()[0] ?? 0);
  assert.deepEqual(harness.results.slice(2), ['ok 0']);
});

test('a deadline includes the wait for a connection', () => {
  const harness = new ClientHarness();
  harness.call({ timeoutMs: 50 });
  harness.clock.advance(51);
  assert.deepEqual(harness.results, ['4 context deadline exceeded']);
  harness.last.feed(settings);
  assert.deepEqual(harness.requests(), []);
});

test('a call fails if too many calls wait for a connection', () => {
  const harness = new ClientHarness({ waitingCallsMax: 3 });
  for (let i = 0; i < 5; i++) harness.call();
  assert.equal(harness.results.length, 2);
  assert.match(harness.results[0] ?? '', /^8 /);
});

test('a call fails if its response violates the protocol', () => {
  const headers = headersFrame(1, okHeaders);
  const trailers = headersFrame(1, okTrailers, true);
  const cases: [string, Uint8Array[], RegExp][] = [
    ['no trailers', [headers, frame(FrameType.data, FrameFlag.endStream, 1, message(new Uint8Array(1)))], /^13 /],
    ['not gRPC', [headersFrame(1, headerBlock([[':status', '502']]))], /^14 .*502/],
    ['no message', [headers, trailers], /^13 .*no response/],
    ['a cut message', [headers, frame(FrameType.data, 0, 1, new Uint8Array(3)), trailers], /^13 unexpected EOF/],
    ['a bad flag', [headers, frame(FrameType.data, 0, 1, new Uint8Array([9, 0, 0, 0, 0]))], /^13 /],
    ['a reset', [frame(FrameType.rstStream, 0, 1, word(Http2Code.enhanceYourCalm))], /^8 /],
    ['broken HPACK', [headersFrame(1, new Uint8Array([0x80]))], /^14 bad header block/],
  ];
  for (const [name, frames, expected] of cases) {
    const harness = startCall();
    assert.deepEqual(harness.requests(), [1]);
    for (const bytes of frames) harness.last.feed(bytes);
    assert.equal(harness.results.length, 1, name);
    assert.match(harness.results[0] ?? '', expected, name);
  }
});

test('keepalive closes the connection to a server that does not respond', () => {
  const harness = startCall({ keepaliveMs: 2000, keepaliveTimeoutMs: 6000 });
  assert.deepEqual(harness.requests(), [1]);
  harness.clock.advance(3100);
  assert.ok(harness.frames().some((one) => one.type === FrameType.ping));
  harness.clock.advance(7000);
  assert.deepEqual(harness.results, ['14 keepalive ping not answered']);
  assert.ok(harness.last.destroyed);
});

test('close fails active and later calls', () => {
  const harness = startCall();
  harness.call();
  harness.client.close();
  harness.call();
  assert.deepEqual(harness.results, Array(3).fill('1 the client was closed'));
  harness.clock.advance(2000);
  assert.ok(harness.last.destroyed);
  assert.equal(harness.clock.timerCount, 0);
});

test('a closed client has no timers when the server has closed its end, too', () => {
  const harness = startCall();
  harness.client.close();
  assert.equal(harness.clock.timerCount, 1);
  harness.last.close();
  assert.equal(harness.clock.timerCount, 0);
});

test('the observer learns when the connection can be used and when it is lost', () => {
  const harness = new ClientHarness({ backoffMinMs: 10 });
  harness.connectError = 'refused';
  harness.client.connect();
  harness.clock.settle();
  assert.deepEqual(harness.changes.splice(0), ['lost: refused']);
  harness.connectError = null;
  harness.clock.advance(20);
  harness.client.connect();
  harness.clock.settle();
  assert.deepEqual(harness.changes, [], 'a connection without the SETTINGS of the server is not ready');
  harness.last.feed(settings);
  harness.last.feed(settings);
  assert.deepEqual(harness.changes.splice(0), ['ready']);
  harness.call();
  assert.equal(harness.client.activeCalls, 1);
  harness.last.feed(frame(FrameType.goaway, 0, 0, concatBytes([word(1), word(0)])));
  harness.clock.settle();
  assert.equal(harness.changes.length, 1);
  assert.match(harness.changes[0] ?? '', /^lost: server sent GOAWAY/);
  harness.client.close();
  harness.clock.settle();
  assert.equal(harness.changes.length, 1, 'a client that was closed by its owner reports nothing');
});
