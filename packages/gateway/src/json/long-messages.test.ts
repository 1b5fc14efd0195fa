// Checks the limits of requests, and the flow control of long responses.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb, mvccpb, services, toJson } from '@quorate/api';
import { type ByteSource, copyBytes, JoinedSource, type Refusals, SliceScheduler, silentLogger } from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import {
  createGrpcServer,
  GrpcStatus,
  GrpcStatusError,
  localPeer,
  type Peer,
  type StreamCall,
  type UnaryCall,
} from '@quorate/transport';
import type { HttpRequest } from '../http-types.ts';
import { FakeExchange } from '../testing/fake-exchange.ts';
import { JsonGateway, type JsonGatewayOptions } from './json-gateway.ts';
import { shortJsonBytes } from './json-requests.ts';
import { metadataOf, timeoutOf } from './request-metadata.ts';
import { conversionBytes } from './sliced-json.ts';

const { RangeResponse, WatchResponse } = etcdserverpb;
const [range, watch, snapshot] = ['/v3/kv/range', '/v3/watch', '/v3/maintenance/snapshot'];
/** The JSON of a message of 1,000 bytes may have this size. */
const jsonBytesMax = 6_000 + 65_536;

const kvOf = (bytes: number) => mvccpb.KeyValue.create({ value: new Uint8Array(bytes).fill(7) });
const longRange = RangeResponse.create({ kvs: [kvOf(100_000)] });
const longEvents = WatchResponse.create({ cancelReason: '<ä>', events: [mvccpb.Event.create({ kv: kvOf(100_000) })] });
const longRangeText = JSON.stringify(toJson(RangeResponse, longRange));
const longLine = `${JSON.stringify({ result: toJson(WatchResponse, longEvents) }).replace('<ä>', '\\u003cä\\u003e')}\n`;
/** Returns a request of this size. */
const padded = (bytes: number) => `{${' '.repeat(bytes - 2)}}`;

/** Records the chunks that it announces, the reservations of its budget, and the writes that end a line. */
class MeteredExchange extends FakeExchange {
  beginChunk: ((bytes: number) => void) | undefined;
  readonly chunks: number[] = [];
  readonly reserved: number[] = [];
  readonly lineEnds: (boolean | undefined)[] = [];
  isStreamed = true;
  override budget: FakeExchange['budget'] = {
    reserve: (bytes) => void this.reserved.push(bytes),
    whenAvailable: (callback) => callback(),
  };

  useChunks(): void {
    this.beginChunk = (bytes) => void this.chunks.push(bytes);
  }

  override send(...response: Parameters<FakeExchange['send']>): void {
    this.isStreamed = false;
    super.send(...response);
  }

  override write(text: string | Uint8Array, endsLine?: boolean): boolean {
    this.lineEnds.push(endsLine);
    return super.write(text);
  }
}

function start(options: Partial<JsonGatewayOptions> = {}) {
  const clock = new ManualClock();
  const server = createGrpcServer({ clock, logger: silentLogger }, {});
  const [calls, streams, events] = [[] as UnaryCall[], [] as StreamCall[], [] as string[]];
  server.registerUnary(services.KV.methods.Range.path, (call) => void calls.push(call));
  for (const { path } of [services.Watch.methods.Watch, services.Maintenance.methods.Snapshot])
    server.registerStream(path, (call) => {
      streams.push(call);
      call.onMessage(() => events.push('request'));
      call.onEnd(() => events.push('end'));
    });
  const refusals = double<Refusals>({ report: (limit: string) => events.push(limit) });
  const gateway = new JsonGateway(server.local, new SliceScheduler(clock), {
    messageBytesMax: 1_000,
    refusals,
    ...options,
  });
  const settle = async () => {
    await clock.settleAsync();
    await clock.settleAsync();
  };
  const open = async (path: string, chunks: readonly string[] = [], ends = true, peer?: Peer) => {
    const exchange = new MeteredExchange('POST', path, { accept: '*/*' });
    gateway.serve(exchange.request, exchange, peer);
    for (const chunk of chunks) exchange.feed(chunk);
    if (ends) exchange.endBody();
    await settle();
    return exchange;
  };
  return { server, calls, streams, events, settle, open };
}

/** Returns a source that counts how often it is open. With `failsAt`, a read beyond that position fails. */
function sourceOf(bytes: Uint8Array, opened: { count: number }, failsAt = Number.POSITIVE_INFINITY): ByteSource {
  const inner = new JoinedSource([bytes]);
  let position = 0;
  opened.count++;
  return {
    length: bytes.length,
    read: (count) => {
      if (position > failsAt) throw new GrpcStatusError(GrpcStatus.dataLoss, 'unreadable');
      const chunk = inner.read(count);
      position += chunk.length;
      return chunk;
    },
    reopen: () => sourceOf(bytes, opened, failsAt),
    close: () => void opened.count--,
  };
}

test('a body over the limit is refused once, and a body at the limit is served', async () => {
  const { calls, events, open } = start();
  await open(range, [padded(jsonBytesMax - 1), ' ']);
  assert.deepEqual([calls.length, events.length], [1, 0]);
  const refused = await open(range, [padded(jsonBytesMax), ' ', ' ']);
  assert.deepEqual([refused.status, calls.length, events], [429, 1, ['request-size']]);
});

test('an incomplete request over the limit ends the requests of a stream, and frees its budget', async () => {
  const { events, open, settle } = start();
  const exchange = await open(watch, [`{}{${' '.repeat(jsonBytesMax - 1)}`], false);
  assert.deepEqual([events.splice(0), exchange.reserved.at(-1)], [['request'], jsonBytesMax]);
  exchange.feed(' ').feed('}{}');
  await settle();
  assert.deepEqual([events, exchange.reserved.at(-1), exchange.bodyPaused], [['request-size', 'end'], 0, false]);
});

test('only a long text needs a known caller', async () => {
  const checkCaller = async () => new GrpcStatusError(GrpcStatus.unauthenticated, 'who');
  const { calls, events, open } = start({ checkCaller });
  await open(range, [padded(shortJsonBytes)]);
  assert.equal((await open(range, [padded(shortJsonBytes + 1)])).status, 401);
  assert.deepEqual([calls.length, events.splice(0)], [1, ['request-without-user']]);
  await open(watch, [padded(shortJsonBytes + 1), '{}'], false);
  assert.deepEqual(events, ['request-without-user', 'end']);
});

test('too many values count as a refusal, and other invalid JSON does not', async () => {
  const { events, open } = start({ fieldsMax: 4 });
  assert.deepEqual([(await open(range, ['{"limit":[]}'])).status, events.length], [400, 0]);
  assert.deepEqual([(await open(range, ['{"a":[1,2,3,4,5,6,7]}'])).status, events], [400, ['request-size']]);
});

test('a call as the user of a certificate has that peer, and no mark of a gateway', async () => {
  const { calls, streams, open } = start();
  const peer = { ...localPeer, address: 'browser:1' };
  for (const path of [range, watch]) for (const caller of [undefined, peer]) await open(path, [], true, caller);
  const seen = [...calls, ...streams].map((call) => [call.peer === peer, call.metadata.get('grpcgateway-accept')]);
  assert.deepEqual(seen, [
    [false, '*/*'],
    [true, undefined],
    [false, '*/*'],
    [true, undefined],
  ]);
});

test('a stream of responses gets its single request, and a closed server gives an error', async () => {
  const { server, events, open } = start();
  await open(snapshot, ['{}']);
  assert.deepEqual(events, ['request', 'end']);
  server.close();
  for (const path of [snapshot, watch]) {
    const { status, ended } = await open(path, ['{}']);
    assert.deepEqual([status, ended], [503, true]);
  }
});

test('a response of more than 2,048 bytes is one chunk where the protocol has chunks', async () => {
  for (const [name, count, hasChunks, bytes, isStreamed] of [
    ['at the limit', 100, true, 2_048, false],
    ['above the limit', 1_000, true, 2_049, true],
    ['above the limit, in a protocol without chunks', 1_000, false, 2_049, false],
  ] as const) {
    const { calls, open, settle } = start();
    const exchange = await open(range);
    if (hasChunks) exchange.useChunks();
    const response = RangeResponse.create({ kvs: [kvOf(1_500)], more: true, count });
    calls[0]?.replyChunks([RangeResponse.encode(response)]);
    await settle();
    assert.deepEqual(
      [exchange.status, exchange.body.length, exchange.isStreamed, exchange.ended],
      [200, bytes, isStreamed, true],
      name,
    );
  }
});

test('a long response follows its client, counts in the budget, and announces its size as one chunk', async () => {
  for (const isSource of [true, false]) {
    const { calls, open, settle } = start();
    const exchange = await open(range);
    const [bytes, opened] = [RangeResponse.encode(longRange), { count: 0 }];
    exchange.useChunks();
    exchange.writeResult = false;
    if (isSource) calls[0]?.replySource?.(sourceOf(bytes, opened));
    else calls[0]?.replyChunks([copyBytes(bytes)]);
    await settle();
    const heldBytes = isSource ? 0 : bytes.length;
    assert.deepEqual([exchange.lineEnds, exchange.reserved], [[false], [heldBytes, heldBytes + conversionBytes]]);
    exchange.drain();
    await settle();
    assert.ok(exchange.body === longRangeText);
    assert.deepEqual([exchange.status, exchange.ended, exchange.chunks], [200, true, [longRangeText.length]]);
    assert.deepEqual([exchange.reserved.at(-1), opened.count, exchange.lineEnds.at(-1)], [0, 0, true]);
  }
});

test('a source that fails gives an error before the first byte, and an incomplete response after it', async () => {
  for (const hasChunks of [true, false]) {
    const { calls, open, settle } = start();
    const exchange = await open(range);
    const opened = { count: 0 };
    if (hasChunks) exchange.useChunks();
    calls[0]?.replySource?.(sourceOf(RangeResponse.encode(longRange), opened, 80_000));
    await settle();
    assert.deepEqual([exchange.status, exchange.ended, opened.count], [hasChunks ? 500 : -1, true, 0]);
  }
});

test('a client that leaves during a long message ends its conversion', async () => {
  for (const path of [range, watch]) {
    const { calls, streams, open, settle } = start();
    const exchange = await open(path);
    const opened = { count: 0 };
    exchange.writeResult = false;
    calls[0]?.replySource?.(sourceOf(RangeResponse.encode(longRange), opened));
    streams[0]?.writeSource?.(sourceOf(WatchResponse.encode(longEvents), opened));
    await settle();
    exchange.disconnect();
    await settle();
    assert.deepEqual([exchange.lineEnds, exchange.reserved.at(-1), opened.count], [[false], 0, 0]);
  }
});

test('a long line is complete before the next line and the end of its stream', async () => {
  for (const kind of ['copy', 'shared', 'source']) {
    const { streams, open, settle } = start();
    const exchange = await open(watch);
    const [bytes, call] = [WatchResponse.encode(longEvents), streams[0] ?? assert.fail()];
    exchange.useChunks();
    exchange.writeResult = false;
    call.write(new Uint8Array(0));
    if (kind === 'copy') call.write(bytes);
    else if (kind === 'shared') call.writeShared(new Uint8Array(0), bytes);
    else call.writeSource?.(sourceOf(bytes, { count: 0 }));
    await settle();
    exchange.drain();
    exchange.writeResult = false;
    await settle();
    // A handler must not end its call while its source is open.
    if (kind !== 'source') call.fail(GrpcStatus.unavailable, 'gone');
    await settle();
    assert.deepEqual([exchange.lineEnds, exchange.ended], [[true, false], false]);
    exchange.drain();
    await settle();
    call.fail(GrpcStatus.unavailable, 'gone');
    await settle();
    assert.ok(exchange.body === `{"result":{}}\n${longLine}{"error":{"code":14,"message":"gone"}}\n`, kind);
    assert.deepEqual([exchange.status, exchange.ended, exchange.chunks], [200, true, [longLine.length + 1]]);
  }
});

test('a stream whose long line fails is incomplete and cancelled', async () => {
  const { streams, open, settle } = start();
  const exchange = await open(watch);
  streams[0]?.writeSource?.(sourceOf(WatchResponse.encode(longEvents), { count: 0 }, 80_000));
  await settle();
  assert.deepEqual([exchange.status, streams[0]?.cancelled], [-1, true]);
});

test('a shared body counts only in the budget of its first stream, beside an incomplete request', async () => {
  const { streams, open, settle } = start();
  const exchanges = [await open(watch, ['{  '], false), await open(watch, ['{  '], false)];
  const body = WatchResponse.encode(longEvents);
  for (const call of streams) call.writeShared(new Uint8Array(0), body);
  await settle();
  const expected = [body.length, 0].map((held) => [3, 3 + held, 3 + held + conversionBytes, 3]);
  assert.deepEqual(
    exchanges.map(({ reserved }) => reserved),
    expected,
  );
});

test('a stream waits for the budget only while it holds a part of a request', async () => {
  const { open, settle } = start();
  const exchange = await open(watch, [], false);
  const waiting: (() => void)[] = [];
  Object.assign(exchange.budget ?? {}, { whenAvailable: (callback: () => void) => waiting.push(callback) });
  assert.deepEqual([exchange.feed('{}').bodyPaused, exchange.feed('{').bodyPaused], [false, true]);
  waiting.pop()?.();
  await settle();
  assert.equal(exchange.bodyPaused, false);
});

test('the headers of a proxy replace the host, a socket adds no address, and a timeout has its unit', () => {
  const requestOf = (headers: Record<string, string>): HttpRequest =>
    new FakeExchange('POST', '/', headers, { remoteAddress: '/socket' }).request;
  assert.deepEqual(metadataOf(requestOf({ 'grpc-metadata-': 'a', 'some-other-long-name': 'b' })), []);
  assert.deepEqual(metadataOf(requestOf({ 'x-forwarded-host': 'outer', host: 'inner' })), [
    ['grpcgateway-host', 'inner'],
    ['x-forwarded-host', 'outer'],
  ]);
  const timeouts = ['2H', '2M', '2S', '2m', '2000u', '0S', '', '2', '-2S'].map((text) =>
    timeoutOf(requestOf({ 'grpc-timeout': text })),
  );
  assert.deepEqual(timeouts, [7_200_000, 120_000, 2_000, 2, 2, Infinity, Infinity, undefined, undefined]);
});
