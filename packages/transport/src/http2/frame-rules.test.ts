import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { concatBytes, utf8ToBytes } from '@quorate/base';
import {
  cancel,
  clientPreface,
  data,
  frame,
  grpcHeaders,
  headerBlock,
  headersFrame,
  lastData,
  openCall,
  ping,
  settingsAck,
  settingsFrame,
  textMessage,
  unaryRequest,
  windowUpdate,
  word,
  zeros,
} from '../testing/raw-frames.ts';
import { RecordedServer } from '../testing/recorded-server.ts';
import { clientPrefaceText, FrameFlag, FrameType, SettingId, windowBytesMax } from './constants.ts';
import type { Http2Limits } from './limits.ts';

type Part = Uint8Array | number;
const join = (...parts: Part[]) =>
  concatBytes(parts.map((one) => (typeof one === 'number' ? Uint8Array.of(one) : one)));
const { endHeaders, endStream, padded, priority } = FrameFlag;
const [open, halfClosed, closed, skipped, wasReset, idle] = [1, 3, 5, 7, 9, 11];

/** Returns a server that has a stream in each state. */
function start(limits: Partial<Http2Limits> = {}): RecordedServer {
  return new RecordedServer({ limits, keepalive: { minTimeMs: 0 } }).begin(
    [],
    openCall(open, '/t.T/Watch'),
    unaryRequest(halfClosed, '/t.T/Hold'),
    unaryRequest(closed, '/t.T/Echo'),
    openCall(wasReset, '/t.T/Unknown'),
  );
}

const fails = (text: string, lastId = wasReset) => ['Watch cancel', 'Hold cancel', `GOAWAY ${lastId} ${text}`, 'ended'];
const protocol = (reason: string) => fails(`protocolError ${reason}`);
const wrongSize = (name: string) => fails(`frameSizeError ${name} has a wrong size`);
const resets = (code: string) => ['Watch cancel', `RST ${open} ${code}`];
const hold = grpcHeaders('/t.T/Hold');
const body = lastData(idle, textMessage('a'));
const served = ['Hold request a'];
const trailers = headerBlock([['x', 'y']]);
const headers = (flags: number, ...parts: Part[]) => frame(FrameType.headers, flags, idle, join(...parts));
const continuation = (flags: number, bytes: Uint8Array, id = idle) => frame(FrameType.continuation, flags, id, bytes);
const paddedData = (...parts: Part[]) => frame(FrameType.data, padded, open, join(...parts));
const priorityOf = (id: number, ...parts: Part[]) => frame(FrameType.priority, 0, id, join(...parts));
const setting = settingsFrame;
const room = windowBytesMax - 65_535;

/** The reactions are those of RFC 9113, sections 5 and 6. */
const rules: Record<string, [Uint8Array[], string[]]> = {
  'DATA on stream 0': [[data(0, zeros(1))], protocol('DATA on stream 0')],
  'DATA on an idle stream': [[data(idle, zeros(1))], protocol('DATA on an idle stream')],
  'DATA on an even stream': [[data(2, zeros(1))], protocol('DATA on an idle stream')],
  'DATA on a half-closed stream': [[data(halfClosed, zeros(1))], ['Hold cancel', 'RST 3 streamClosed']],
  'DATA on a closed stream, twice': [[data(closed, zeros(1)), data(closed, zeros(1))], ['RST 5 streamClosed']],
  'DATA on a stream that it has reset': [[data(wasReset, zeros(1))], []],
  'DATA on a stream that it does not remember': [[data(skipped, zeros(1))], []],
  'DATA after a reset by the client': [
    [cancel(open), data(open, zeros(1))],
    ['Watch cancel', 'RST 1 streamClosed'],
  ],
  'DATA after a stream error': [[windowUpdate(open, 0), data(open, zeros(1))], resets('protocolError')],
  'padded DATA': [[paddedData(2, textMessage('ab'), 7, 7)], ['Watch message ab']],
  'DATA that is only padding': [[paddedData(2, 0, 0), data(open, textMessage('a'))], ['Watch message a']],
  'DATA with too much padding': [[paddedData(3, 0, 0)], protocol('padding exceeds the frame')],
  'padded DATA without a length': [[paddedData()], wrongSize('DATA')],
  'a reserved bit in the stream id': [[data(2 ** 31 + open, textMessage('a'))], ['Watch message a']],
  'HEADERS on stream 0': [[headersFrame(0, hold)], protocol('HEADERS on stream 0')],
  'HEADERS on an even stream': [[headersFrame(12, hold)], protocol('even stream id from a client')],
  'HEADERS on a skipped stream': [[headersFrame(skipped, hold)], protocol('stream id lower than one before')],
  'HEADERS on a closed stream': [[headersFrame(closed, hold)], fails('streamClosed HEADERS on a closed stream')],
  'HEADERS on a stream that it has reset': [[headersFrame(wasReset, hold), lastData(wasReset, textMessage('a'))], []],
  'HEADERS on a half-closed stream': [
    [headersFrame(halfClosed, trailers, true)],
    ['Hold cancel', 'RST 3 streamClosed'],
  ],
  trailers: [[headersFrame(open, trailers, true)], ['Watch end']],
  'DATA after trailers': [
    [headersFrame(open, trailers, true), data(open, zeros(1))],
    ['Watch end', ...resets('streamClosed')],
  ],
  'trailers that do not end the stream': [[headersFrame(open, trailers)], resets('protocolError')],
  'trailers with a pseudo-header': [
    [headersFrame(open, join(headerBlock([[':path', '/']]), trailers), true)],
    resets('protocolError'),
  ],
  'padded HEADERS': [[headers(endHeaders | padded, 3, hold, 0x80, 0x80, 0x80), body], served],
  'HEADERS with a priority': [[headers(endHeaders | priority, word(1), 9, hold), body], served],
  'HEADERS with both': [[headers(endHeaders | padded | priority, 1, word(1), 9, hold, 0x80), body], served],
  'HEADERS that depend on themselves': [
    [headers(endHeaders | priority, word(2 ** 31 + idle), 9, hold), body],
    ['RST 11 protocolError'],
  ],
  'the same in two frames': [
    [headers(priority, word(idle), 9), continuation(endHeaders, hold), body],
    ['RST 11 protocolError'],
  ],
  'HEADERS that are only padding': [[headers(padded, 1, 0), continuation(endHeaders, hold), body], served],
  'HEADERS with a short priority': [[headers(endHeaders | priority, word(1))], wrongSize('HEADERS')],
  'HEADERS with too much padding': [[headers(endHeaders | padded, 2, 0)], protocol('padding exceeds the frame')],
  'a request that ends with its CONTINUATION': [
    [headers(endStream), continuation(endHeaders, grpcHeaders('/t.T/Watch'))],
    ['Watch end'],
  ],
  'a block in three frames': [
    [headers(0, hold.subarray(0, 9)), continuation(0, hold.subarray(9, 12)), continuation(4, hold.subarray(12)), body],
    served,
  ],
  'a PING within a block': [[headers(0, hold), ping()], protocol('expected CONTINUATION')],
  'DATA of the stream within its block': [[headers(0, hold), body], protocol('expected CONTINUATION')],
  'a CONTINUATION of another stream': [
    [headers(0, hold), continuation(endHeaders, trailers, open)],
    protocol('expected CONTINUATION'),
  ],
  'a CONTINUATION without HEADERS': [[continuation(endHeaders, hold)], protocol('unexpected CONTINUATION')],
  'a valid PRIORITY': [[priorityOf(idle, word(1), 9), priorityOf(open, word(0), 9)], []],
  'PRIORITY on stream 0': [[priorityOf(0, word(1), 9)], protocol('PRIORITY on stream 0')],
  'a short PRIORITY': [[priorityOf(open, word(3))], resets('frameSizeError')],
  'a PRIORITY that depends on itself': [[priorityOf(open, word(open), 9)], resets('protocolError')],
  'a short RST_STREAM': [[frame(FrameType.rstStream, 0, open, zeros(3))], wrongSize('RST_STREAM')],
  'RST_STREAM on stream 0': [[cancel(0)], protocol('RST_STREAM on an idle stream')],
  'RST_STREAM on an idle stream': [[cancel(idle)], protocol('RST_STREAM on an idle stream')],
  'RST_STREAM on closed streams': [[cancel(closed), cancel(wasReset)], []],
  'SETTINGS on a stream': [[frame(FrameType.settings, 0, open)], protocol('SETTINGS on a stream')],
  'an acknowledgement of SETTINGS': [[settingsAck], []],
  'an acknowledgement with a payload': [[frame(FrameType.settings, 1, 0, zeros(6))], wrongSize('SETTINGS')],
  'a part of a setting': [[frame(FrameType.settings, 0, 0, zeros(5))], wrongSize('SETTINGS')],
  'the smallest and largest settings': [
    [setting(2, 1, 5, 16_384, 5, 2 ** 24 - 1, SettingId.initialWindowSize, windowBytesMax, 99, 7)],
    ['SETTINGS ack'],
  ],
  'a wrong ENABLE_PUSH': [[setting(SettingId.enablePush, 2)], protocol('a setting has a wrong value')],
  'a small MAX_FRAME_SIZE': [[setting(SettingId.maxFrameSize, 16_383)], protocol('a setting has a wrong value')],
  'a large MAX_FRAME_SIZE': [[setting(SettingId.maxFrameSize, 2 ** 24)], protocol('a setting has a wrong value')],
  'a large INITIAL_WINDOW_SIZE': [[setting(4, 2 ** 31)], fails('flowControlError a setting has a wrong value')],
  'an INITIAL_WINDOW_SIZE that overflows an open stream': [
    [windowUpdate(open, room), setting(SettingId.initialWindowSize, 65_536)],
    fails('flowControlError stream window too large').toSpliced(2, 0, 'SETTINGS ack'),
  ],
  PUSH_PROMISE: [[frame(FrameType.pushPromise, 4, open, word(2))], protocol('PUSH_PROMISE is not enabled')],
  'a PING': [[ping('abcdefgh')], ['PING abcdefgh ack']],
  'the acknowledgement of a PING': [[ping('abcdefgh', FrameFlag.ack)], []],
  'a PING on a stream': [[frame(FrameType.ping, 0, open, zeros(8))], protocol('PING on a stream')],
  'a short PING': [[frame(FrameType.ping, 0, 0, zeros(7))], wrongSize('PING')],
  'a GOAWAY': [[frame(FrameType.goaway, 0, 0, zeros(8)), data(open, textMessage('a'))], ['Watch message a']],
  'a GOAWAY on a stream': [[frame(FrameType.goaway, 0, open, zeros(8))], protocol('GOAWAY on a stream')],
  'a short GOAWAY': [[frame(FrameType.goaway, 0, 0, zeros(7))], wrongSize('GOAWAY')],
  'a short WINDOW_UPDATE': [[frame(FrameType.windowUpdate, 0, 0, zeros(3))], wrongSize('WINDOW_UPDATE')],
  'a WINDOW_UPDATE of 0': [[windowUpdate(0, 0)], protocol('WINDOW_UPDATE of 0')],
  'a WINDOW_UPDATE on an idle stream': [[windowUpdate(idle, 1)], protocol('WINDOW_UPDATE on an idle stream')],
  'a WINDOW_UPDATE on a closed stream': [[windowUpdate(closed, 0), windowUpdate(closed, 1)], []],
  // The response of the closed stream has used five bytes of the window of the connection.
  'the largest windows': [[windowUpdate(0, room + 5), windowUpdate(open, room)], []],
  'a connection window beyond that': [
    [windowUpdate(0, room + 6)],
    fails('flowControlError connection window too large'),
  ],
  'a stream window beyond that': [[windowUpdate(open, room + 1)], resets('flowControlError')],
  'a frame of an unknown type': [[frame(0x42, 0xff, open, zeros(3)), ping()], ['PING 12345678 ack']],
  'a frame above the size limit': [
    [data(open, zeros(16_385)).subarray(0, 9)],
    fails('frameSizeError frame of 16385 bytes'),
  ],
};

describe('the server follows RFC 9113, however the input is split, for', () => {
  for (const [name, [frames, expected]] of Object.entries(rules))
    test(name, () => {
      // A connection that has ended must not serve the request that follows.
      const more = expected.includes('ended') ? [unaryRequest(101, '/t.T/Hold')] : [];
      const input = concatBytes([...frames, ...more]);
      for (const step of [input.length, 1, 13]) {
        const server = start();
        for (let at = 0; at < input.length; at += step) server.feed(input.subarray(at, at + step));
        assert.deepEqual(server.exchange(), expected, `in parts of ${step} bytes`);
      }
    });
});

test('the first frame of a client must be its own SETTINGS', () => {
  for (const first of [ping(), settingsAck]) {
    const server = new RecordedServer().connect(false);
    server.exchange();
    const expected = ['GOAWAY 0 protocolError expected SETTINGS', 'ended'];
    assert.deepEqual(server.exchange(utf8ToBytes(clientPrefaceText), first, unaryRequest(1, '/t.T/Hold')), expected);
  }
});

test('the server announces the limits that differ from the defaults of HTTP/2', () => {
  const firstFrames = (limits: Partial<Http2Limits>) =>
    new RecordedServer({ limits: { streamWindowBytes: 70_000, headerListBytesMax: 900, ...limits } })
      .connect(false)
      .exchange(clientPreface());
  assert.deepEqual(firstFrames({ connectionWindowBytes: 65_535 }), [
    'SETTINGS initialWindowSize=70000 maxHeaderListSize=900',
    'SETTINGS ack',
  ]);
  const limits = { connectionWindowBytes: 65_536, frameBytesMax: 20_000, headerTableBytes: 100, streamsMax: 7 };
  assert.deepEqual(firstFrames(limits), [
    'SETTINGS maxConcurrentStreams=7 initialWindowSize=70000 maxFrameSize=20000 headerTableSize=100 maxHeaderListSize=900',
    'WINDOW 0 1',
    'SETTINGS ack',
  ]);
});

test('a body must have its content-length, with or without trailers', () => {
  const message = textMessage('a');
  const bodies = [
    ['one frame', [lastData(idle, message)]],
    ['an empty last frame', [data(idle, message), lastData(idle, zeros(0))]],
    ['a padded frame', [frame(FrameType.data, padded | endStream, idle, join(1, message, 0))]],
    ['trailers', [data(idle, message), headersFrame(idle, trailers, true)]],
  ] as const;
  const declare = (length: number, path = '/t.T/Hold', ends = false) =>
    headersFrame(idle, grpcHeaders(path, [['content-length', String(length)]]), ends);
  for (const [name, frames] of bodies)
    for (const length of [0, 5, 6, 7])
      assert.deepEqual(
        start().exchange(declare(length), ...frames),
        length === 6 ? served : ['RST 11 protocolError'],
        `${name}, content-length ${length}`,
      );
  assert.deepEqual(start().exchange(declare(0, '/t.T/Watch', true)), ['Watch end']);
  assert.deepEqual(start().exchange(declare(1, '/t.T/Watch', true)), ['Watch cancel', 'RST 11 protocolError']);
});

test('only the empty last frame of the same stream ends a unary request', () => {
  const request = [headersFrame(idle, hold), data(idle, textMessage('a'))];
  const twoMessages =
    'HEADERS 11 grpc grpc-status=13 grpc-message=cardinality violation: received more than one request message end';
  const cases: [string, Uint8Array, string[]][] = [
    ['an empty last frame', lastData(idle, zeros(0)), served],
    ['an empty frame without END_STREAM', data(idle, zeros(0)), []],
    ['the last frame of another stream', lastData(open, zeros(0)), ['Watch end']],
    ['a frame of an unknown type', frame(0x42, endStream, idle), []],
    ['an incomplete frame header', lastData(idle, zeros(0)).subarray(0, 8), []],
    ['a second message', lastData(idle, zeros(5)), [twoMessages]],
  ];
  for (const [name, next, expected] of cases) assert.deepEqual(start().exchange(...request, next), expected, name);
  assert.deepEqual(start().exchange(...request, lastData(idle, zeros(0)), data(idle, zeros(1))), [
    ...served,
    'Hold cancel',
    'RST 11 streamClosed',
  ]);
});

test('a header block may have exactly the size of the limit', () => {
  const limits = { headerBlockBytesMax: hold.length };
  const tooLarge = ['refusal header-size', ...fails('enhanceYourCalm header block too large')];
  const end = continuation(endHeaders, zeros(0));
  assert.deepEqual(start(limits).exchange(headers(0, hold), end, body), served);
  assert.deepEqual(start(limits).exchange(headers(0, hold, 0)), tooLarge);
  assert.deepEqual(start(limits).exchange(headers(0, hold), continuation(0, zeros(1))), tooLarge);
});

test('a frame beyond its flood limit ends the connection, and has no other effect', () => {
  const floods: [keyof Http2Limits, Uint8Array, string][] = [
    ['settingsMax', setting(), 'SETTINGS frames'],
    ['pingsMax', ping(), 'PING frames'],
    ['prioritiesMax', priorityOf(1, word(0), 9), 'PRIORITY frames'],
    ['windowUpdatesMax', windowUpdate(0, 1), 'WINDOW_UPDATE frames'],
    ['unknownFramesMax', frame(0x42, 0, 0), 'unknown frames'],
  ];
  for (const [limit, one, name] of floods) {
    const server = new RecordedServer({ limits: { [limit]: 3 }, keepalive: { minTimeMs: 0 } }).begin();
    // The preface contains the first SETTINGS.
    for (let i = limit === 'settingsMax' ? 1 : 0; i < 3; i++) assert.ok(!server.exchange(one).includes('ended'), name);
    const expected = ['refusal control-frames', `GOAWAY 0 enhanceYourCalm too many ${name}`, 'ended'];
    assert.deepEqual(server.exchange(one, one), expected);
  }
});

test('frames for a closed stream count towards the flood limits', () => {
  for (const [one, name] of [
    [cancel(closed), 'RST_STREAM'],
    [windowUpdate(closed, 1), 'WINDOW_UPDATE'],
  ] as const) {
    const lines = start({ unknownFramesMax: 0, windowUpdatesMax: 0 }).exchange(...Array(100).fill(one));
    assert.deepEqual(lines, ['refusal control-frames', ...fails(`enhanceYourCalm too many ${name} frames`)]);
  }
});

test('a reset is rapid unless the client can have seen a response, or has waited for 100 ms', () => {
  for (const [ageMs, hasResponded, isRapid] of [
    [0, true, true],
    [1, true, false],
    [99, false, true],
    [100, false, false],
  ] as const) {
    const server = new RecordedServer({ limits: { resetsMax: 0 } }).begin();
    server.wait(500);
    server.exchange(openCall(1, '/t.T/Watch'));
    if (hasResponded) server.watch.sendHeaders();
    server.wait(ageMs);
    assert.equal(server.exchange(cancel(1)).includes('ended'), isRapid, `${ageMs} ms`);
  }
});
