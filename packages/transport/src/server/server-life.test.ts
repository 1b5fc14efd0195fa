import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { FrameFlag, SettingId, streamIdMax } from '../http2/constants.ts';
import { CapturedStream } from '../testing/captured-stream.ts';
import {
  cancel,
  data,
  grpcHeaders,
  headersFrame,
  lastData,
  openCall,
  ping,
  settingsAck,
  textMessage,
  unaryRequest,
  windowUpdate,
  zeros,
} from '../testing/raw-frames.ts';
import { RecordedServer } from '../testing/recorded-server.ts';

const noWindow = [SettingId.initialWindowSize, 0];
const watch = (id: number) => openCall(id, '/t.T/Watch');
const announcement = [`GOAWAY ${streamIdMax} noError`, 'PING draining'];
const drainAck = ping('draining', FrameFlag.ack);

describe('the time limits are exact for', () => {
  test('a keepalive ping, which any data answers', () => {
    const server = new RecordedServer({ keepalive: { intervalMs: 3000, timeoutMs: 2000 } }).begin();
    server.wait(1000);
    server.exchange(windowUpdate(0, 1));
    for (const answer of [ping('keepaliv', FrameFlag.ack), windowUpdate(0, 1)]) {
      assert.deepEqual([server.wait(2999), server.wait(1)], [[], ['PING keepaliv']]);
      server.exchange(answer);
    }
    assert.deepEqual([server.wait(3000), server.wait(1999), server.wait(1)], [['PING keepaliv'], [], ['destroyed']]);
  });

  test('responses that the client does not read, from the last byte that it has read', () => {
    const server = new RecordedServer({ limits: { stallMs: 2000 } }).begin(noWindow, watch(1));
    server.wait(5000);
    server.exchange(unaryRequest(3, '/t.T/Echo'));
    server.wait(1000);
    server.exchange(windowUpdate(3, 1));
    assert.deepEqual(server.wait(1000), []);
    // Neither a further response nor the messages of a stream are progress.
    server.watch.write(zeros(1));
    server.exchange(unaryRequest(5, '/t.T/Echo'), windowUpdate(1, 1));
    assert.deepEqual(server.wait(999), []);
    assert.deepEqual(server.wait(1), [
      'refusal unread-responses',
      'Watch cancel',
      'GOAWAY 5 enhanceYourCalm responses are not read',
      'ended',
    ]);
  });

  test('an incomplete unary request, while no part of any message arrives', () => {
    const server = new RecordedServer({ limits: { unaryReceiveMs: 4000 } });
    server.begin([], watch(1), unaryRequest(3, '/t.T/Hold'), openCall(5, '/t.T/Hold'));
    const late = (id: number) => [
      'refusal unfinished-requests',
      `HEADERS ${id} grpc grpc-status=4 grpc-message=request not received in time end`,
      `RST ${id} noError`,
    ];
    server.wait(2000);
    server.exchange(data(1, zeros(1)));
    server.wait(1000);
    server.exchange(openCall(7, '/t.T/Hold'));
    assert.deepEqual([server.wait(2999), server.wait(1), server.wait(999), server.wait(1)], [[], late(5), [], late(7)]);
  });

  test('an idle connection, from the end of its last call', () => {
    const server = new RecordedServer({ limits: { idleMs: 2000 } }).begin([], watch(1));
    assert.deepEqual(server.wait(5000), []);
    server.exchange(cancel(1));
    assert.deepEqual([server.wait(1999), server.wait(1)], [[], announcement]);
    assert.deepEqual([server.wait(999), server.wait(1)], [[], ['GOAWAY 1 noError', 'ended']]);
  });

  test('the pings of a client', () => {
    for (const [intervalMs, endsAt] of [
      [5000, -1],
      [4999, 3],
    ] as const) {
      const server = new RecordedServer().begin([], watch(1));
      const results = Array.from({ length: 6 }, () => {
        server.feed(ping());
        // The server assumes that it has read the first ping two seconds late.
        return server.wait(server.clock.nowMs() === 0 ? intervalMs - 2000 : intervalMs).includes('ended');
      });
      assert.equal(results.indexOf(true), endsAt);
    }
  });
});

test('one response resets the strikes of a client only once', () => {
  const server = new RecordedServer().begin([], watch(1));
  for (const send of [() => server.watch.sendHeaders(), () => server.watch.write(zeros(20_000))]) {
    send();
    assert.ok(!server.exchange(ping(), ping(), ping()).includes('ended'));
  }
  assert.ok(server.exchange(ping()).includes('GOAWAY 1 enhanceYourCalm too_many_pings'));
});

test('a server serves the call with the highest stream id', () => {
  const server = new RecordedServer().begin();
  assert.deepEqual(server.exchange(unaryRequest(streamIdMax, '/t.T/Hold')), ['Hold request']);
});

describe('a server that drains', () => {
  function drain(server: RecordedServer): () => Promise<boolean> {
    let isDrained = false;
    void server.server.drain(60_000).then(() => (isDrained = true));
    return () => Promise.resolve().then(() => isDrained);
  }

  test('serves the calls up to the acknowledgement of its ping, and ignores later ones', async () => {
    const server = new RecordedServer().begin();
    const isDrained = drain(server);
    assert.deepEqual(server.exchange(), announcement);
    assert.deepEqual(server.exchange(unaryRequest(1, '/t.T/Hold'), watch(3), drainAck), [
      'Hold request',
      'GOAWAY 3 noError',
    ]);
    assert.deepEqual(server.exchange(watch(5), data(5, textMessage('a')), watch(5), drainAck), []);
    assert.deepEqual([server.exchange(cancel(3)), server.wait(5000)], [['Watch cancel'], []]);
    server.held.fail(2, '');
    assert.deepEqual([server.exchange(), await isDrained()], [['HEADERS 1 grpc grpc-status=2 end', 'ended'], false]);
    server.stream.close();
    assert.equal(await isDrained(), true);
    server.wait(250);
    assert.equal(server.clock.timerCount, 0);
  });

  test('is done when its idle connections have ended, and accepts no new ones', async () => {
    const server = new RecordedServer().begin([], unaryRequest(1, '/t.T/Echo'));
    const other = server.addClient();
    const isDrained = drain(server);
    const late = new CapturedStream(server.clock);
    server.server.accept(late);
    server.exchange(drainAck);
    assert.deepEqual([late.destroyed, await isDrained()], [true, false]);
    other.exchange(drainAck);
    assert.equal(await isDrained(), true);
  });

  test('is done when a client that never closes its end has lingered', async () => {
    const server = new RecordedServer().begin([], watch(1));
    const isDrained = drain(server);
    server.exchange(drainAck, cancel(1));
    server.wait(1250);
    assert.equal(await isDrained(), true);
  });

  test('is done at once without connections, and after it was closed', async () => {
    assert.equal(await drain(new RecordedServer())(), true);
    const server = new RecordedServer().begin([], headersFrame(1, grpcHeaders('/t.T/Watch', [['grpc-timeout', '1S']])));
    server.server.close();
    assert.deepEqual([server.exchange(), server.server.connectionCount], [['Watch cancel', 'destroyed'], 0]);
    assert.deepEqual([server.clock.timerCount, await drain(server)()], [0, true]);
    await assert.rejects(server.server.local.unary('/t.T/Echo', zeros(0)), { code: 14 });
  });
});

test('after an announced flush, output waits for that flush, and later output is scheduled again', () => {
  const server = new RecordedServer().begin();
  server.server.announceFlush();
  assert.deepEqual(server.exchange(ping()), []);
  server.server.flush();
  assert.deepEqual(server.log.take(), ['PING 12345678 ack']);
  server.clock.settle();
  assert.deepEqual(server.exchange(ping()), ['PING 12345678 ack']);
});

test('the slowest reader is disconnected only if the streams exceed four times their share', () => {
  for (const [name, queued, bytesMin, isDisconnected] of [
    ['exactly four times the share', 30, 1, false],
    ['a reader below bytesMin', 31, 32, false],
    ['a reader at bytesMin', 31, 31, true],
    ['one byte above four times the share', 31, 1, true],
  ] as const) {
    const server = new RecordedServer({ allStreamBytesMax: 10 }).begin(noWindow, watch(1));
    const other = server.addClient(noWindow);
    server.watch.write(zeros(queued - 5));
    other.exchange(watch(1));
    server.watch.write(zeros(5));
    server.exchange();
    server.server.disconnectSlowestReader(bytesMin);
    const goaway = 'GOAWAY 1 enhanceYourCalm the memory for clients is used up';
    const expected = isDisconnected ? ['refusal unread-responses', 'Watch cancel', goaway, 'ended'] : [];
    assert.deepEqual([server.exchange(), other.stream.closed], [expected, false], name);
    assert.equal(server.server.lacksStreamMemory, !isDisconnected, name);
  }
});

describe('the admission of calls', () => {
  const withMetadata = (id: number, blockBytes: number, method = 'Watch') => {
    const block = (length: number) => grpcHeaders(`/t.T/${method}`, [['x', '\xff'.repeat(length)]]);
    return headersFrame(id, block(blockBytes - (block(1000).length - 1000)));
  };
  const refused = (id: number) => ['refusal open-calls', `RST ${id} refusedStream`];

  test('limits the header blocks from 4 KiB on to a third of the limit for requests', () => {
    const server = new RecordedServer({ limits: { unfinishedBytesMax: 3 * 8192 } }).begin();
    assert.deepEqual(server.exchange(withMetadata(1, 4095), withMetadata(3, 4096), withMetadata(5, 4096)), []);
    assert.deepEqual(server.exchange(withMetadata(7, 4095), withMetadata(9, 4096)), refused(9));
    server.exchange(cancel(1), cancel(3));
    assert.deepEqual(server.exchange(withMetadata(11, 4097), withMetadata(13, 4096)), refused(11));
  });

  test('refuses a connection with more than 64 KiB of calls while all calls exceed their memory', () => {
    // Each call counts as 2 KiB and eight times its header block, which is 32 KiB here.
    const call = (id: number) => withMetadata(id, 3840, 'Hold');
    const server = new RecordedServer({ allCallBytesMax: 4 * 32_768 }).begin();
    assert.deepEqual(server.exchange(...[1, 3, 5, 7, 9, 11].map(call)), refused(11));
    const other = server.addClient();
    assert.deepEqual(other.exchange(...[1, 3, 5, 7].map(call)), ['RST 7 refusedStream']);
    server.exchange(cancel(1), cancel(3));
    assert.deepEqual(server.exchange(call(13)), refused(13));
    other.stream.close();
    assert.deepEqual(server.exchange(...[15, 17, 19].map(call)), refused(19));
  });

  test('allows more streams while there is memory, and then keeps the last streams for unary calls', () => {
    const server = new RecordedServer({ allCallBytesMax: 320 * 2560 }).begin();
    const ids = (first: number, count: number) => Array.from({ length: count }, (_, i) => first + 2 * i);
    server.exchange(...ids(1, 30).map(watch));
    assert.deepEqual(server.wait(250), []);
    server.exchange(watch(61));
    assert.deepEqual(server.wait(250), ['SETTINGS maxConcurrentStreams=80']);
    // These calls take the memory beyond three quarters.
    server.addClient().exchange(...ids(1, 17).map((id) => withMetadata(id, 3840, 'Hold')));
    assert.deepEqual(server.exchange(settingsAck, ...ids(63, 33).map(watch)), []);
    assert.deepEqual(server.exchange(watch(129)), [
      'refusal open-calls',
      'HEADERS 129 grpc grpc-status=8 grpc-message=the server has no memory for more streaming calls end',
      'RST 129 noError',
    ]);
    assert.deepEqual(server.exchange(cancel(1), watch(131), ...ids(133, 16).map((id) => openCall(id, '/t.T/Hold'))), [
      'Watch cancel',
    ]);
    assert.deepEqual([server.wait(9999), server.wait(1)], [[], ['refusal open-calls']]);
    server.exchange(lastData(133, zeros(0)));
    assert.deepEqual(server.wait(20_000), []);
  });
});
