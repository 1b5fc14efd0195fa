import assert from 'node:assert/strict';
import { test } from 'node:test';
import { allMethods, etcdserverpb, GrpcStatus } from '@quorate/api';
import { SliceScheduler, silentLogger } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { createGrpcServer, type StreamCall, type UnaryCall } from '@quorate/transport';
import { FakeExchange } from '../testing/fake-exchange.ts';
import { JsonGateway } from './json-gateway.ts';
import { longJsonBytes } from './json-requests.ts';

const { RangeRequest, RangeResponse, WatchRequest, WatchResponse, ResponseHeader } = etcdserverpb;

/** Starts a server that records the requests of ranges and watches. The test responds to puts and watches. */
function start(messageBytesMax = 1000, clock = new NodeClock()) {
  const server = createGrpcServer(
    { clock, logger: silentLogger },
    { limits: { messageBytesMax }, streamHighWaterBytes: 64 },
  );
  const setup = {
    gateway: new JsonGateway(server.local, new SliceScheduler(clock), { messageBytesMax }),
    rangeRequests: [] as etcdserverpb.RangeRequest[],
    metadata: {} as Record<string, string>,
    puts: [] as UnaryCall[],
    watches: [] as StreamCall[],
    watchRequests: [] as string[],
    watchEnded: false,
  };
  server.registerUnary('/etcdserverpb.KV/Range', (call, bytes) => {
    setup.metadata = Object.fromEntries(call.metadata.entries());
    const request = RangeRequest.decode(bytes);
    setup.rangeRequests.push(request);
    if (request.limit === 9) {
      call.fail(GrpcStatus.Unauthenticated, 'who <are> you');
      return;
    }
    const response = RangeResponse.encode(
      RangeResponse.create({ header: ResponseHeader.create(), count: request.limit }),
    );
    call.reply(response, 0, response.length);
  });
  server.registerUnary('/etcdserverpb.KV/Put', (call) => void setup.puts.push(call));
  server.registerStream('/etcdserverpb.Watch/Watch', (call) => {
    setup.watches.push(call);
    call.onMessage((bytes) => {
      const { createRequest, cancelRequest } = WatchRequest.decode(bytes);
      setup.watchRequests.push(createRequest === undefined ? `cancel ${cancelRequest?.watchId}` : 'create');
    });
    call.onEnd(() => {
      setup.watchEnded = true;
    });
  });
  return setup;
}

const nextTurn = () => new Promise<void>((resolve) => setImmediate(resolve));
/** A local call takes a few turns of the event loop. */
async function waitForCalls(): Promise<void> {
  for (let i = 0; i < 6; i++) await nextTurn();
}

function open({ gateway }: ReturnType<typeof start>, method: string, target: string, headers = {}): FakeExchange {
  const exchange = new FakeExchange(method, target, headers);
  gateway.serve(exchange.request, exchange);
  return exchange;
}

async function post(setup: ReturnType<typeof start>, body: string, headers: Record<string, string> = {}) {
  const exchange = open(setup, 'POST', '/v3/kv/range', headers);
  if (body !== '') exchange.feed(body);
  exchange.endBody();
  await exchange.completed;
  return exchange;
}

test('a unary call returns its response as JSON', async () => {
  const setup = start();
  const exchange = await post(setup, '{"key":"Zm9v","limit":"3"} and what follows');
  const headers = { 'Content-Type': 'application/json', 'Grpc-Metadata-Content-Type': 'application/grpc' };
  assert.deepEqual([exchange.status, exchange.headers, exchange.body], [200, headers, '{"header":{},"count":"3"}']);
  assert.deepEqual(setup.rangeRequests[0]?.key, new TextEncoder().encode('foo'));
  assert.equal((await post(setup, '')).status, 200);
});

test('an error has its HTTP status, and a missing authentication has its challenge', async () => {
  const refused = await post(start(), '{"limit":9}');
  assert.deepEqual([refused.status, refused.body], [401, '{"code":16,"message":"who <are> you"}']);
  assert.deepEqual(refused.headers, { 'Content-Type': 'application/json', 'WWW-Authenticate': 'who <are> you' });
});

test('a malformed or too large request is rejected before the call', async () => {
  const setup = start();
  for (const body of ['x', 'null', '[]', '{"key":"*"}', '{', '{"key":"AA==","key":"AA=="}']) {
    const exchange = await post(setup, body);
    assert.deepEqual([exchange.status, JSON.parse(exchange.body).code], [400, 3], body);
  }
  assert.equal(setup.rangeRequests.length, 0);
  const large = await post(setup, `{"key":"${'A'.repeat(2000)}"}`);
  assert.deepEqual([large.status, JSON.parse(large.body).code], [429, 8]);
  const huge = await post(setup, `{"key":"${'A'.repeat(76_000)}"}`);
  assert.deepEqual([huge.status, JSON.parse(huge.body).code], [429, 8]);
});

test('an unknown path and a method other than POST are rejected, and every route of the API is known', async () => {
  const setup = start();
  for (const [method, target, status, body] of [
    ['GET', '/v3/kv/range', 501, '{"code":12,"message":"Method Not Allowed"}'],
    ['POST', '/v3/kv/range/', 404, '{"code":5,"message":"Not Found"}'],
    ['POST', '/v3/', 404, '{"code":5,"message":"Not Found"}'],
  ] as const) {
    const exchange = open(setup, method, target);
    assert.deepEqual([exchange.status, exchange.body], [status, body], `${method} ${target}`);
  }
  // Unregistered methods respond with an error too. This only checks that each route has a method.
  for (const { path } of allMethods.flatMap((method) => method.http)) {
    const exchange = open(setup, 'POST', path);
    exchange.feed('{"x":1}').endBody();
    exchange.disconnect();
    await waitForCalls();
    assert.notEqual(exchange.status, 404, path);
  }
});

test('request headers become metadata of the call', async () => {
  const setup = start();
  await post(setup, '', {
    host: 'here:2379',
    authorization: 'tok',
    accept: '*/*',
    'grpc-metadata-hasleader': 'true',
    'x-forwarded-for': '1.2.3.4',
    'x-other': 'dropped',
  });
  assert.deepEqual(setup.metadata, {
    'grpcgateway-host': 'here:2379',
    authorization: 'tok',
    'grpcgateway-authorization': 'tok',
    'grpcgateway-accept': '*/*',
    hasleader: 'true',
    'x-forwarded-host': 'here:2379',
    'x-forwarded-for': '1.2.3.4, 10.0.0.1',
  });
});

test('a call ends at its deadline, and when the client disconnects', async () => {
  const setup = start();
  const invalid = await post(setup, '', { 'grpc-timeout': '1x' });
  assert.equal(invalid.body, '{"code":3,"message":"invalid grpc-timeout: 1x"}');
  assert.equal((await post(setup, '', { 'grpc-timeout': '0n' })).status, 200);
  assert.equal((await post(setup, '', { 'grpc-timeout': '1n' })).status, 504);
  const exchange = open(setup, 'POST', '/v3/kv/put');
  exchange.endBody();
  await waitForCalls();
  exchange.disconnect();
  assert.equal(setup.puts[0]?.cancelled, true);
});

function sendCompacted(call: StreamCall | undefined, compactRevision: number): boolean | undefined {
  return call?.write(WatchResponse.encode(WatchResponse.create({ compactRevision })));
}

test('a stream receives requests as they arrive and sends responses as lines', async () => {
  const setup = start();
  const exchange = open(setup, 'POST', '/v3/watch');
  exchange.feed('{"create_request":{}}{"cancel_re');
  await waitForCalls();
  assert.deepEqual([setup.watchRequests, exchange.status], [['create'], 0]);
  exchange.feed('quest":{"watch_id":"7"}}');
  sendCompacted(setup.watches[0], 5);
  await waitForCalls();
  assert.deepEqual(setup.watchRequests, ['create', 'cancel 7']);
  assert.deepEqual([exchange.status, exchange.body], [200, '{"result":{"compact_revision":"5"}}\n']);
  exchange.endBody();
  await waitForCalls();
  assert.deepEqual([setup.watchEnded, exchange.ended], [true, false]);
  setup.watches[0]?.fail(GrpcStatus.Unavailable, 'a < b');
  await exchange.completed;
  assert.equal(exchange.body, '{"result":{"compact_revision":"5"}}\n{"error":{"code":14,"message":"a \\u003c b"}}\n');
});

test('a stream that fails before its first message has the HTTP status of the error', async () => {
  const setup = start();
  const exchange = open(setup, 'POST', '/v3/watch');
  await waitForCalls();
  setup.watches[0]?.fail(GrpcStatus.Unavailable, 'gone');
  await exchange.completed;
  assert.deepEqual([exchange.status, exchange.body], [503, '{"error":{"code":14,"message":"gone"}}\n']);
});

test('a stream that ends without a message has an empty response', async () => {
  const setup = start();
  const exchange = open(setup, 'POST', '/v3/watch');
  await waitForCalls();
  setup.watches[0]?.end();
  await exchange.completed;
  assert.deepEqual([exchange.status, exchange.headers, exchange.body], [200, {}, '']);
});

test('a malformed request ends the requests of a stream', async () => {
  for (const broken of ['{"create_request":3}', 'null', 'x']) {
    const setup = start();
    const exchange = open(setup, 'POST', '/v3/watch');
    exchange.feed(`{"create_request":{}}${broken}{"create_request":{}}`).feed('{"create_request":{}}');
    await waitForCalls();
    assert.deepEqual([setup.watchRequests, setup.watchEnded, exchange.status], [['create'], true, 0], broken);
  }
});

test('a slow client pauses the call, and a client that disconnects cancels it', async () => {
  const setup = start();
  const exchange = open(setup, 'POST', '/v3/watch');
  await waitForCalls();
  const call = setup.watches[0];
  exchange.writeResult = false;
  sendCompacted(call, 1);
  await waitForCalls();
  let sent = 1;
  for (; sendCompacted(call, sent + 1); sent++) assert.ok(sent < 1000);
  await waitForCalls();
  assert.equal(exchange.body.split('\n').length - 1, 1);
  exchange.drain();
  await waitForCalls();
  assert.equal(exchange.body.split('\n').length - 1, sent + 1);
  exchange.disconnect();
  assert.equal(call?.cancelled, true);
});

test('a slow handler pauses the body', async () => {
  const setup = start();
  const exchange = open(setup, 'POST', '/v3/watch');
  await waitForCalls();
  setup.watches[0]?.pause();
  exchange.feed('{"create_request":{"key":"AAAA"}}'.repeat(20));
  assert.equal(exchange.bodyPaused, true);
  setup.watches[0]?.resume();
  await waitForCalls();
  assert.deepEqual([exchange.bodyPaused, setup.watchRequests.length], [false, 20]);
});

test('a body with many empty requests takes many turns, and waits for a slow handler', async () => {
  const setup = start();
  const exchange = open(setup, 'POST', '/v3/watch');
  await waitForCalls();
  exchange.feed('{}'.repeat(20_000));
  await waitForCalls();
  assert.ok(setup.watchRequests.length > 0 && setup.watchRequests.length < 2000, `${setup.watchRequests.length}`);
  setup.watches[0]?.pause();
  for (let turn = 0; turn < 200; turn++) await nextTurn();
  assert.equal(exchange.bodyPaused, true);
  setup.watches[0]?.resume();
  while (setup.watchRequests.length < 20_000) await nextTurn();
  assert.equal(exchange.bodyPaused, false);
});

test('bodies and responses count against the budget of the connection, and wait while it is used up', async () => {
  const setup = start();
  const exchange = new FakeExchange('POST', '/v3/kv/range');
  const budgetCallbacks: (() => void)[] = [];
  const bufferedBytes: number[] = [];
  exchange.budget = {
    reserve: (bytes) => bufferedBytes.push(bytes),
    whenAvailable: (callback) => budgetCallbacks.push(callback),
  };
  setup.gateway.serve(exchange.request, exchange);
  exchange.feed('{"limit":');
  assert.deepEqual([bufferedBytes, exchange.bodyPaused], [[9], true]);
  budgetCallbacks.shift()?.();
  await waitForCalls();
  assert.equal(exchange.bodyPaused, false);
  exchange.feed('"3"}');
  budgetCallbacks.shift()?.();
  exchange.endBody();
  await waitForCalls();
  assert.equal(setup.rangeRequests.length, 0, 'the call waits until the response fits into the budget');
  budgetCallbacks.shift()?.();
  await exchange.completed;
  assert.deepEqual([exchange.body, bufferedBytes], ['{"header":{},"count":"3"}', [9, 13]]);
});

/** All work takes 5 ms on this clock. */
class SlowClock extends NodeClock {
  private readings = 0;

  override nowMs(): number {
    return 5 * this.readings++;
  }
}

test('a long body is read and parsed in many turns, and the next one waits for it', async () => {
  const setup = start(2 * longJsonBytes, new SlowClock());
  const padding = 'x'.repeat(longJsonBytes);
  const [first, second] = [open(setup, 'POST', '/v3/kv/range'), open(setup, 'POST', '/v3/kv/range')] as const;
  first.feed(`{"unknown":"${padding}`);
  assert.equal(first.bodyPaused, false);
  first.feed('","limit":1}');
  assert.equal(first.bodyPaused, true);
  while (first.bodyPaused) await nextTurn();
  second.feed(`{"unknown":"${padding}","limit":2}`);
  first.endBody();
  second.endBody();
  for (const count of [1, 2]) {
    // Each of the four steps pays its time back in five turns.
    let turns = 0;
    for (; setup.rangeRequests.length < count; turns++) await nextTurn();
    assert.ok(turns >= 20, `text ${count} took ${turns} turns`);
    assert.equal(setup.rangeRequests.at(-1)?.limit, count);
  }
});

test('the long text of a client that has left is not parsed', async () => {
  const setup = start(2 * longJsonBytes);
  const text = `{"unknown":"${'x'.repeat(longJsonBytes)}"}`;
  const left = open(setup, 'POST', '/v3/kv/range')
    .feed(`${text.slice(0, -1)} invalid`)
    .endBody();
  left.disconnect();
  assert.equal((await post(setup, text)).status, 200);
  assert.equal(JSON.parse(left.body).code, GrpcStatus.Canceled);
});

test('streams with long texts share the time for reading them, and a short request passes them', async () => {
  const setup = start(2 * longJsonBytes, new SlowClock());
  const [first, second, short] = [0, 1, 2].map(() => open(setup, 'POST', '/v3/watch'));
  first?.feed(`{"unknown":"${'x'.repeat(20_000)}`);
  second?.feed(' '.repeat(20_000));
  short?.feed('{"create_request":{}}');
  assert.deepEqual([first?.bodyPaused, second?.bodyPaused, short?.bodyPaused], [false, true, false]);
  second?.feed('{"cancel_request":{"watch_id":7}}');
  while (setup.watchRequests.length < 2) await nextTurn();
  assert.deepEqual(setup.watchRequests, ['create', 'cancel 7']);
});
