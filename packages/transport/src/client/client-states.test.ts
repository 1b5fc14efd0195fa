import assert from 'node:assert/strict';
import { test } from 'node:test';
import { concatBytes, silentLogger, utf8ToBytes } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { FrameFlag, FrameType, Http2Code, SettingId } from '../http2/constants.ts';
import { CapturedStream } from '../testing/captured-stream.ts';
import { ClientHarness, settings, startCall } from '../testing/client-harness.ts';
import { frame, ping, reset, settingsFrame, windowUpdate, word, zeros } from '../testing/raw-frames.ts';
import type { Connect } from './client-options.ts';
import { GrpcClient } from './grpc-client.ts';

const goaway = (lastId: number, code = 0, text = '') =>
  frame(FrameType.goaway, 0, 0, concatBytes([word(lastId), word(code), utf8ToBytes(text)]));
const closed = '1 the client was closed';

/** Returns a client whose attempts to connect wait for the test. */
function startAttempts() {
  const harness = new ClientHarness({ connectTimeoutMs: 1000 });
  const attempts: Parameters<Connect>[] = [];
  harness.connect = (...callbacks) => {
    const number = attempts.push(callbacks);
    callbacks[2]?.(() => harness.changes.push(`cancel ${number}`));
  };
  const succeed = (index: number) => {
    const stream = new CapturedStream(harness.clock);
    attempts[index]?.[0](stream);
    return stream;
  };
  return { harness, attempts, succeed };
}

test('an attempt that times out is cancelled, and its late result does not affect the next attempt', () => {
  const { harness, attempts, succeed } = startAttempts();
  const { client, clock, changes } = harness;
  harness.call({ waitForReady: true });
  clock.advance(999);
  assert.deepEqual(changes, []);
  clock.advance(1);
  attempts[0]?.[1]('late');
  assert.deepEqual([changes.splice(0), succeed(0).destroyed], [['cancel 1', 'lost: timed out'], true]);
  clock.advance(120);
  attempts[0]?.[1]('late');
  assert.deepEqual([succeed(0).destroyed, client.isReady, client.lastReadMs, client.activeCalls], [true, false, 0, 0]);
  assert.deepEqual([succeed(1).destroyed, client.isReady, client.lastReadMs], [false, true, 1120]);
  client.connect();
  clock.advance(5000);
  assert.deepEqual([changes, attempts.length, harness.results], [[], 2, []]);
});

test('a client that is closed before it is ready fails its calls, and leaves no attempt and no timer', () => {
  for (const phase of ['scheduled', 'connecting', 'backoff', 'connected']) {
    const { harness, attempts, succeed } = startAttempts();
    const { client, clock, results } = harness;
    client.unaryCallback('/a', zeros(0), { waitForReady: true, timeoutMs: 9000 }, (code) => results.push(`${code}`));
    if (phase !== 'scheduled') clock.settle();
    if (phase === 'backoff') attempts[0]?.[1]('refused');
    const stream = phase === 'connected' ? succeed(0) : undefined;
    harness.changes.length = 0;
    client.close();
    client.close();
    clock.settle();
    assert.deepEqual([results, harness.changes], [['1'], phase === 'connecting' ? ['cancel 1'] : []]);
    assert.deepEqual([attempts.length, stream?.destroyed], [phase === 'scheduled' ? 0 : 1, stream && true]);
    stream?.close();
    assert.equal(clock.timerCount, 0, phase);
  }
});

test('the delays between attempts grow by half up to their limit, and vary by a fifth', () => {
  for (const [word, factor] of [
    [0, 0.8],
    [2 ** 32 - 1, 1.2],
  ] as const) {
    const clock = new ManualClock();
    const times: number[] = [];
    const connect: Connect = (_, onFailed) => {
      times.push(Math.round(clock.nowMs() / factor));
      onFailed('refused');
    };
    const deps = { clock, connect, logger: silentLogger, random: { nextUint32: () => word } };
    new GrpcClient(deps, { authority: 'test', backoffMaxMs: 300 }).stream('/a', { waitForReady: true });
    clock.advance(1100 * factor);
    assert.deepEqual(times, [0, 100, 250, 475, 775, 1075]);
  }
});

test('a client without waiting calls stays idle after a failure and after a loss', () => {
  const harness = startCall();
  harness.last.close();
  harness.clock.advance(10_000);
  assert.deepEqual(
    [harness.results, harness.changes, harness.attempts],
    [['14 peer gone'], ['ready', 'lost: peer gone'], 1],
  );
  harness.connectError = 'refused';
  harness.call();
  assert.equal(harness.clock.timerCount, 1);
  harness.clock.advance(10_000);
  assert.deepEqual([harness.attempts, harness.clock.timerCount], [2, 0]);
});

test('a connection that is lost before the SETTINGS counts as a failed attempt', () => {
  const harness = new ClientHarness();
  harness.call();
  harness.last.close();
  harness.call();
  assert.deepEqual([harness.results, harness.attempts], [Array(2).fill('14 connection error: peer gone'), 1]);
});

test('the observer learns the kind of a loss', () => {
  const losses: [name: string, (stream: CapturedStream) => void, string][] = [
    ['an HTTP/1.1 response', (stream) => stream.feed(utf8ToBytes('HTTP/1.1 400 Bad Request\r\n')), 'connection/http1'],
    ['another protocol', (stream) => stream.feed(utf8ToBytes('SSH-2.0-OpenSSH\r\n')), 'connection/closed'],
    ['a closed connection', (stream) => stream.halfClose(), 'connection/closed'],
  ];
  for (const [name, lose, expected] of losses) {
    const clock = new ManualClock();
    const stream = new CapturedStream(clock);
    const kinds: unknown[] = [];
    const observer = { onReady() {}, onLost: (_: string, kind: unknown) => kinds.push(kind) };
    const connect: Connect = (onConnected) => onConnected(stream);
    const deps = { clock, observer, connect, logger: silentLogger, random: { nextUint32: () => 0 } };
    new GrpcClient(deps, { authority: 'test' }).connect();
    clock.settle();
    lose(stream);
    assert.deepEqual(kinds, [expected], name);
  }
});

test('calls that wait for a stream move to a new connection after a loss or a GOAWAY', () => {
  for (const lose of [(stream: CapturedStream) => stream.close(), (stream: CapturedStream) => stream.feed(goaway(1))]) {
    const harness = new ClientHarness();
    harness.call();
    harness.call();
    harness.exchange(settingsFrame(SettingId.maxConcurrentStreams, 1));
    lose(harness.last);
    harness.clock.settle();
    assert.deepEqual(harness.exchange(settings).slice(-2), ['HEADERS 1 /t.T/Echo', 'DATA 1 8 end']);
    assert.deepEqual([harness.attempts, harness.changes.length, harness.changes.at(-1)], [2, 3, 'ready']);
  }
});

test('a new call does not overtake a refused one, and a refused call that has ended is not sent again', () => {
  const harness = startCall();
  harness.exchange();
  harness.last.feed(reset(1, Http2Code.refusedStream));
  harness.client.stream('/later');
  assert.deepEqual(
    harness.exchange(settings).filter((line) => line.startsWith('HEADERS')),
    ['HEADERS 3 /t.T/Echo', 'HEADERS 5 /later'],
  );
  const call = harness.client.unaryCallback('/a', zeros(0), {}, () => {});
  harness.exchange();
  harness.last.feed(reset(7, Http2Code.refusedStream));
  call.abandon(1, '');
  assert.deepEqual(harness.exchange(), []);
});

test('a GOAWAY ends a connection without calls, and explains the loss of the calls that remain', () => {
  const idle = startCall();
  idle.respond(1);
  idle.exchange();
  assert.deepEqual(idle.exchange(goaway(1)), ['ended']);
  idle.clock.advance(1000);
  assert.deepEqual([idle.exchange(), idle.attempts], [['destroyed'], 1]);
  assert.deepEqual(idle.changes, ['ready', 'lost: server sent GOAWAY with code 0']);

  const busy = startCall();
  busy.exchange();
  assert.deepEqual(busy.exchange(goaway(2 ** 31 - 1), goaway(2 ** 31 + 1, 11, 'too_many_pings')), []);
  const old = busy.last;
  busy.call();
  busy.exchange(settings);
  old.feed(goaway(1, 11, 'too_many_pings'));
  old.close();
  assert.deepEqual(busy.exchange(), ['14 server sent GOAWAY with code 11: too_many_pings']);
  assert.deepEqual([busy.client.isReady, busy.changes.length], [true, 3]);
});

test('a draining connection still has keepalive, and ends with its client', () => {
  for (const closes of [false, true]) {
    const harness = startCall({ keepaliveMs: 4000, keepaliveTimeoutMs: 4000 });
    harness.exchange(goaway(1));
    if (closes) harness.client.close();
    else harness.clock.advance(8000);
    const expected = closes
      ? [closed, 'RST 1 cancel', 'ended']
      : ['14 server sent GOAWAY with code 0', 'PING keepaliv', 'destroyed'];
    assert.deepEqual(harness.exchange(), expected);
    harness.last.close();
    assert.equal(harness.clock.timerCount, 0);
  }
});

test('a client pings after the silence, takes any data as the answer, and closes after the timeout', () => {
  const harness = startCall({ keepaliveMs: 400, keepaliveTimeoutMs: 800 });
  const wait = (durationMs: number) => {
    harness.clock.advance(durationMs);
    return harness.exchange();
  };
  harness.exchange();
  for (const answer of [ping('keepaliv', FrameFlag.ack), windowUpdate(0, 1)]) {
    assert.deepEqual([wait(399), wait(1)], [[], ['PING keepaliv']]);
    harness.exchange(answer);
  }
  assert.deepEqual(
    [wait(400), wait(799), wait(1)],
    [['PING keepaliv'], [], ['14 keepalive ping not answered', 'destroyed']],
  );
});

test('a client without calls pings only with its option, and always answers a ping', () => {
  for (const options of [{}, { keepaliveWithoutStream: true }]) {
    const harness = startCall({ keepaliveMs: 400, ...options });
    harness.respond(1);
    harness.exchange();
    harness.clock.advance(400);
    assert.deepEqual(harness.exchange(), 'keepaliveWithoutStream' in options ? ['PING keepaliv'] : []);
    assert.deepEqual(harness.exchange(ping()), ['PING 12345678 ack']);
  }
});

test('a server that sends no SETTINGS in time fails the waiting calls', () => {
  const harness = new ClientHarness({ limits: { prefaceMs: 400 } });
  harness.call();
  harness.clock.advance(400);
  assert.deepEqual(
    [harness.results, harness.last.destroyed],
    [['14 connection error: no HTTP/2 preface in time'], true],
  );
});

test('flush sends a request before the end of the turn', () => {
  const harness = startCall();
  harness.exchange();
  const { writes } = harness.last;
  harness.client.stream('/a');
  harness.client.flush();
  assert.equal(harness.last.writes, writes + 1);
});
