import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { concatBytes, utf8ToBytes } from '@quorate/base';
import { Http2Code, SettingId } from '../http2/constants.ts';
import { ClientHarness, okHeaders, okTrailers, settings, startCall } from '../testing/client-harness.ts';
import {
  data,
  headerBlock,
  headersFrame,
  lastData,
  message,
  reset,
  settingsFrame,
  textMessage,
  windowUpdate,
  zeros,
} from '../testing/raw-frames.ts';
import { shown } from '../testing/recorded-server.ts';
import type { CallOptions, GrpcClientSettings } from './client-options.ts';

const headers = headersFrame(1, okHeaders);
const trailers = headersFrame(1, okTrailers, true);
const body = data(1, textMessage('abc'));
const cancelled = 'RST 1 cancel';
const fields = (text: string, ends = false) =>
  headersFrame(1, headerBlock(text.split(' ').map((field) => field.split('=') as [string, string])), ends);
const grpc = ':status=200 content-type=application/grpc';

/** Returns a client that has sent one unary call. */
function startUnary(clientSettings: Partial<GrpcClientSettings> = {}, options: CallOptions = {}): ClientHarness {
  const harness = new ClientHarness(clientSettings);
  harness.call(options);
  harness.exchange(settings);
  return harness;
}

test('each kind of response gives the status of the gRPC specification, and frees the stream', () => {
  const noTrailers = '13 server closed the stream without sending trailers';
  const unexpected = (code: number, status: number) =>
    `${code} unexpected HTTP status code received from server: ${status}`;
  const cases: [string, Uint8Array[], string[]][] = [
    ['a complete response', [headers, body, trailers], ['ok 3']],
    ['informational headers first', [fields(':status=100'), fields(':status=199'), headers, body, trailers], ['ok 3']],
    ['informational headers that end the stream', [fields(':status=100', true)], [unexpected(2, 100), cancelled]],
    ['an HTTP status below 100', [fields(':status=99')], [unexpected(2, 99), cancelled]],
    ['no content-type', [fields(':status=200')], [unexpected(2, 200), cancelled]],
    ['another content-type', [fields(':status=200 content-type=text/html')], [unexpected(2, 200), cancelled]],
    ['the HTTP status 401', [fields(':status=401 content-type=application/grpc')], [unexpected(16, 401), cancelled]],
    ['a gRPC status beside an HTTP error', [fields(':status=400 grpc-status=3 grpc-message=a%20b', true)], ['3 a b']],
    [
      'the status OK without a message',
      [fields(':status=400 grpc-status=0', true)],
      ['13 cardinality violation: no response'],
    ],
    ['a malformed gRPC status', [fields(`${grpc} grpc-status=x`, true)], ['2 ']],
    ['an error after a message', [headers, body, fields('grpc-status=5', true)], ['5 ']],
    ['an error after a part of a message', [headers, data(1, zeros(2)), fields('grpc-status=5', true)], ['5 ']],
    ['trailers without a status', [headers, body, fields('x=y', true)], [noTrailers]],
    ['no trailers', [headers, body, lastData(1, zeros(0))], [noTrailers]],
    [
      'headers in the middle',
      [headers, fields(':status=100')],
      ['13 headers in the middle of the response', cancelled],
    ],
    ['two messages', [headers, body, body, trailers], ['13 cardinality violation: more than one response', cancelled]],
    [
      'an unknown payload format',
      [headers, data(1, textMessage('a', 2))],
      ['13 grpc: received unexpected payload format', cancelled],
    ],
    ['a reset without an error', [reset(1, Http2Code.noError)], ['13 stream ended without a status']],
    ['a reset with CANCEL', [reset(1, Http2Code.cancel)], ['1 stream terminated by RST_STREAM with error code: 8']],
    [
      'a reset with INTERNAL_ERROR',
      [headers, reset(1, Http2Code.internalError)],
      ['13 stream terminated by RST_STREAM with error code: 2'],
    ],
    ...[2, 3].map((id): [string, Uint8Array[], string[]] => [
      `headers on the idle stream ${id}`,
      [headersFrame(id, okHeaders)],
      ['14 HEADERS on an idle stream', 'GOAWAY 0 protocolError HEADERS on an idle stream', 'ended'],
    ]),
  ];
  for (const [name, frames, expected] of cases) {
    const harness = startUnary();
    assert.deepEqual([harness.exchange(...frames), harness.client.activeCalls], [expected, 0], name);
  }
});

test('a reset after the deadline counts as the deadline only if it is a cancellation', () => {
  for (const [name, elapsedMs, code, expected] of [
    ['a cancellation before the deadline', 99, Http2Code.cancel, '1'],
    ['a cancellation at the deadline', 100, Http2Code.cancel, '4'],
    ['an internal error at the deadline', 100, Http2Code.internalError, '13'],
  ] as const) {
    const harness = startUnary({}, { timeoutMs: 100 });
    // The reset arrives before the timer of the deadline runs.
    harness.clock.nowMs = () => elapsedMs;
    harness.last.feed(reset(1, code));
    assert.equal(harness.results[0]?.split(' ')[0], expected, name);
  }
});

test('the smaller one of the limits of the client and the call applies to a response', () => {
  for (const [name, own, general] of [
    ['a smaller limit of the call', 3, 9],
    ['a smaller limit of the client', 9, 3],
    ['no limit of the call', undefined, 3],
  ] as const) {
    const respond = (text: string) =>
      startUnary({ limits: { messageBytesMax: general } }, { messageBytesMax: own }).exchange(
        headers,
        data(1, textMessage(text)),
        trailers,
      );
    assert.deepEqual(respond('abc'), ['ok 3'], name);
    assert.deepEqual(respond('abcd'), ['8 grpc: received message larger than max (4 vs. 3)', cancelled], name);
  }
});

test('a compressed response needs both its encoding and a decompressor', () => {
  const gunzip = (bytes: Uint8Array, bytesMax: number) => (bytes.length > 1 ? ('too-large' as const) : zeros(bytesMax));
  const fails = (problem: string) => [`13 grpc: cannot decompress the response: ${problem}`, cancelled];
  for (const [name, decompressor, encoding, text, expected] of [
    ['gzip with a decompressor', gunzip, 'gzip', 'a', ['ok 7']],
    ['a message above the limit', gunzip, 'gzip', 'ab', fails('too-large')],
    ['the encoding identity', gunzip, 'identity', 'a', fails('corrupt')],
    ['no decompressor', null, 'gzip', 'a', fails('corrupt')],
  ] as const) {
    const harness = startUnary({ gunzip: decompressor }, { messageBytesMax: 7 });
    const response = [fields(`${grpc} grpc-encoding=${encoding}`), data(1, textMessage(text, 1)), trailers];
    assert.deepEqual(harness.exchange(...response), expected, name);
  }
});

test('the caller owns a response of any size, whole or in parts', async () => {
  for (const length of [64, 65])
    for (const split of [0, 9]) {
      const harness = new ClientHarness();
      const response = harness.client.unary('/t.T/Echo', zeros(0));
      const bytes = message(zeros(length).fill(7));
      harness.clock.settle();
      harness.exchange(settings, headers, data(1, bytes.subarray(0, split)), data(1, bytes.subarray(split)), trailers);
      assert.deepEqual([...(await response)], Array(length).fill(7));
    }
});

test('each request has its own metadata and the rest of its timeout', () => {
  const harness = new ClientHarness({ gunzip: (bytes) => bytes });
  harness.call({ timeoutMs: 5000 });
  harness.clock.advance(1000);
  const path = '/t.T/Echo grpc-accept-encoding=identity,gzip';
  const sent = (...frames: Uint8Array[]) => harness.exchange(...frames).filter((line) => line.startsWith('HEADERS'));
  assert.deepEqual(sent(settings), [`HEADERS 1 ${path} grpc-timeout=4000m`]);
  const values = ['a', 'b', 'c'.repeat(3000), 'd'.repeat(20_000)];
  const metadata = values.map((value) => [['token', value]] as const);
  let id = 1;
  for (const [i, choice] of [0, 0, 0, 1, 1, 1, 0, 2, 2, 0, 3, 3, 0, 0].entries()) {
    const timeoutMs = 1000 * (1 + (i >> 1));
    // The table of the server shrinks, and evicts the fields of the cached block.
    if (i === 13) harness.exchange(settingsFrame(SettingId.headerTableSize, 0));
    harness.call({ metadata: metadata[choice] ?? [], timeoutMs });
    id += 2;
    assert.deepEqual(sent(), [`HEADERS ${id} ${path} token=${values[choice]} grpc-timeout=${timeoutMs}m`]);
  }
});

test('a cached header block is not used after another path has changed the table', () => {
  const harness = startCall();
  harness.exchange();
  const paths = ['/a', '/a', '/a', '/b', '/a', '/b', '/c', '/b'];
  for (const path of paths) harness.client.unaryCallback(path, zeros(0), {}, () => {});
  assert.deepEqual(
    harness.exchange(),
    paths.flatMap((path, i) => [`HEADERS ${2 * i + 3} ${path}`, `DATA ${2 * i + 3} 5 end`]),
  );
});

test('a request above the window ends with its last byte, and is cancelled if the response comes first', () => {
  for (const isEarly of [false, true]) {
    const harness = new ClientHarness();
    harness.call();
    assert.equal(harness.exchange(settingsFrame(SettingId.initialWindowSize, 6)).at(-1), 'DATA 1 6');
    if (!isEarly) assert.deepEqual(harness.exchange(windowUpdate(1, 9)), ['DATA 1 2 end']);
    assert.deepEqual(harness.exchange(headers, body, trailers), isEarly ? ['ok 3', cancelled] : ['ok 3']);
  }
});

test('a refused call is sent again completely, and keeps its deadline', () => {
  const harness = startUnary({}, { timeoutMs: 2000 });
  assert.equal(harness.exchange(reset(1, Http2Code.refusedStream)).at(-1), 'DATA 3 8 end');
  harness.clock.advance(2000);
  assert.deepEqual(harness.exchange(), ['4 context deadline exceeded', 'RST 3 cancel']);
  harness.call();
  harness.exchange(reset(5, Http2Code.refusedStream));
  harness.respond(7);
  assert.deepEqual(harness.exchange(), ['ok 0']);
});

// A server may have applied a write before it resets the stream. Only REFUSED_STREAM promises that it has not.
for (const [name, code] of Object.entries({ ...Http2Code, unknown: 0xff })) {
  if (code === Http2Code.refusedStream) continue;
  test(`a call whose stream is reset with ${name} is neither sent again nor reported as unprocessed`, () => {
    const harness = new ClientHarness();
    const ends: unknown[] = [];
    harness.client.unaryCallback('/a', zeros(0), {}, (status, _text, _response, why) => ends.push([status > 0, why]));
    harness.clock.settle();
    harness.exchange(settings);
    assert.deepEqual(harness.exchange(reset(1, code)), []);
    assert.deepEqual(ends, [[true, undefined]]);
  });
}

test('a call is reported as unprocessed only if it was unsent or refused, or if a proxy says so in its trailer', () => {
  const call = (harness: ClientHarness) => {
    const report: string[] = [];
    harness.client.unaryCallback('/a', zeros(0), {}, (code, _text, _response, why) => report.push(`${code} ${why}`));
    harness.clock.settle();
    return report;
  };
  const refusal = (id: number) => reset(id, Http2Code.refusedStream);
  const cases: [string, Uint8Array[], string][] = [
    ['a refusal of each attempt', [1, 3, 5, 7].map(refusal), '14 refused'],
    ['a refusal after the headers', [headers, refusal(1)], '14 undefined'],
    ['a reset with an internal error', [reset(1, Http2Code.internalError)], '13 undefined'],
    ['a protocol error', [headersFrame(2, okHeaders)], '14 undefined'],
    [
      'a connection error in the status text',
      [fields(`${grpc} grpc-status=14 grpc-message=connection%20error:%20EOF`, true)],
      '14 undefined',
    ],
    ['a proxy reports unsent', [fields(`${grpc} grpc-status=14 quorate-unprocessed=unsent`, true)], '14 unsent'],
    ['a proxy reports refused', [fields(`${grpc} grpc-status=14 quorate-unprocessed=refused`, true)], '14 refused'],
    [
      'a proxy reports an unknown reason',
      [fields(`${grpc} grpc-status=14 quorate-unprocessed=other`, true)],
      '14 undefined',
    ],
    [
      'the trailer with another status',
      [fields(`${grpc} grpc-status=13 quorate-unprocessed=unsent`, true)],
      '13 undefined',
    ],
    [
      'the trailer after the headers',
      [headers, fields('grpc-status=14 quorate-unprocessed=unsent x=y', true)],
      '14 undefined',
    ],
  ];
  for (const [name, frames, expected] of cases) {
    const harness = new ClientHarness();
    const report = call(harness);
    for (const frame of [settings, ...frames]) harness.exchange(frame);
    assert.deepEqual(report, [expected], name);
  }
  // The first call waits for a connection that fails, and the second call comes during the backoff.
  const harness = new ClientHarness();
  const waiting = call(harness);
  harness.exchange(headers);
  assert.deepEqual([waiting, call(harness)], [['14 unsent'], ['14 unsent']]);
});

describe('a stream', () => {
  function open(clientSettings: Partial<GrpcClientSettings> = {}, options: CallOptions = {}) {
    const harness = new ClientHarness({ streamHighWaterBytes: 20, ...clientSettings });
    const { results } = harness;
    const stream = harness.client.stream('/t.T/Watch', options);
    stream.onHeaders((metadata) => results.push(`headers ${metadata.get(':status')}`));
    stream.onMessage((bytes) => results.push(shown(bytes)));
    stream.onDrain(() => results.push('drain'));
    stream.onEnd(({ code, trailers }) => results.push(`end ${code} ${trailers.get('x') ?? ''}`.trimEnd()));
    harness.clock.settle();
    harness.exchange();
    return { harness, stream };
  }
  const opening = ['SETTINGS ack', 'HEADERS 1 /t.T/Watch'];
  const messages = (...texts: string[]) => data(1, concatBytes(texts.map((text) => textMessage(text))));

  test('keeps copies of the messages that are written before it is open, and then lets the writer continue', () => {
    for (const ends of [false, true]) {
      const { harness, stream } = open();
      const reused = utf8ToBytes('a');
      assert.equal(stream.write(reused), false);
      reused.fill(0);
      if (ends) stream.end();
      const expected = ends ? [...opening, 'DATA 1 6', 'DATA 1 0 end'] : ['drain', ...opening, 'DATA 1 6'];
      assert.deepEqual(harness.exchange(settings), expected);
      assert.deepEqual(harness.bodyOf(1), textMessage('a'));
    }
  });

  test('stops its writer above the high-water mark, lets it continue at half of that, and ends once', () => {
    const { harness, stream } = open();
    assert.deepEqual(harness.exchange(settingsFrame(SettingId.initialWindowSize, 0)), opening);
    assert.deepEqual([stream.write(zeros(15)), stream.write(zeros(1))], [true, false]);
    assert.deepEqual(harness.exchange(windowUpdate(1, 15)), ['DATA 1 15']);
    assert.deepEqual(harness.exchange(windowUpdate(1, 1)), ['drain', 'DATA 1 1']);
    assert.deepEqual(harness.exchange(windowUpdate(1, 1)), ['DATA 1 1']);
    stream.end();
    assert.equal(stream.write(zeros(50)), true);
    assert.deepEqual(harness.exchange(windowUpdate(1, 100)), ['DATA 1 9 end']);
    stream.end();
    assert.deepEqual(harness.exchange(headers, fields('grpc-status=0 x=y z=1', true)), ['headers 200', 'end 0 y']);
  });

  test('sends nothing after it is cancelled, and is not sent again after a refusal', () => {
    const { harness, stream } = open();
    harness.exchange(settings);
    stream.cancel();
    stream.cancel();
    assert.equal(stream.write(zeros(1)), true);
    stream.end();
    assert.deepEqual(harness.exchange(headers, body), ['end 1', cancelled]);
    assert.deepEqual(open().harness.exchange(settings, reset(1, Http2Code.refusedStream)), ['end 14', ...opening]);
  });

  test('delivers no further message of a frame after its reader has cancelled it', () => {
    const { harness, stream } = open();
    harness.exchange(settings, headers);
    stream.onMessage((bytes) => [harness.results.push(shown(bytes)), stream.cancel()]);
    assert.deepEqual(harness.exchange(messages('a', 'b')), ['a', 'end 1', cancelled]);
  });

  test('keeps messages, window and status back while it is paused', () => {
    const { harness, stream } = open({ limits: { streamWindowBytes: 20 } });
    harness.exchange(settings, headers);
    stream.onMessage((bytes) => {
      if (shown(bytes) !== 'c') stream.pause();
      if (shown(bytes) === 'b') stream.resume();
      harness.results.push(shown(bytes));
    });
    const resume = () => {
      stream.resume();
      return harness.exchange();
    };
    assert.deepEqual(harness.exchange(messages('a', 'a', 'b', 'c')), ['a']);
    assert.deepEqual([resume(), resume()], [['a'], ['b', 'c', 'WINDOW 1 24']]);
    assert.deepEqual([harness.exchange(messages('c')), resume()], [['c'], []]);
    stream.pause();
    assert.deepEqual(harness.exchange(messages('a', 'c'), fields('grpc-status=5', true)), [cancelled]);
    assert.deepEqual([resume(), resume()], [['a'], ['c', 'end 5']]);
    stream.pause();
    assert.deepEqual(resume(), []);
  });

  test('ends at a cancellation even if its status waits, and delivers nothing afterwards', () => {
    for (const hasStatus of [false, true]) {
      const { harness, stream } = open();
      stream.pause();
      harness.exchange(settings, headers, body, ...(hasStatus ? [trailers] : []));
      stream.cancel();
      assert.deepEqual(harness.exchange(), hasStatus ? ['end 1'] : ['end 1', cancelled]);
      stream.resume();
      stream.cancel();
      assert.deepEqual(harness.exchange(), []);
    }
  });

  test('delivers its queued messages before a cancellation or a deadline that the server reports', () => {
    for (const [name, end, code] of [
      ['the status CANCELLED', fields('grpc-status=1', true), 1],
      ['the status DEADLINE_EXCEEDED', fields('grpc-status=4', true), 4],
      ['a reset', reset(1, Http2Code.cancel), 1],
    ] as const) {
      const { harness, stream } = open();
      harness.exchange(settings, headers);
      stream.end();
      harness.exchange();
      stream.pause();
      assert.deepEqual(harness.exchange(messages('a', 'b'), end), [], name);
      stream.resume();
      assert.deepEqual(harness.exchange(), ['a', 'b', `end ${code}`], name);
    }
  });

  test('reports its own cancellation and deadline before its queued messages, and any end if none is queued', () => {
    for (const kind of ['cancel', 'deadline', 'empty']) {
      const { harness, stream } = open({}, { timeoutMs: 100 });
      stream.pause();
      harness.exchange(settings, headers, ...(kind === 'empty' ? [] : [body]));
      if (kind === 'cancel') stream.cancel();
      if (kind === 'empty') harness.last.feed(trailers);
      harness.clock.advance(100);
      assert.deepEqual(harness.exchange(), [`end ${{ cancel: 1, deadline: 4 }[kind] ?? 0}`, cancelled]);
    }
  });
});
