import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AnyIdWatchRequest, AnyIdWatchResponse, allMethods, etcdserverpb, GrpcStatus, services } from '@quorate/api';
import { copyBytes, silentLogger, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { waitUntil } from '@quorate/harness';
import { createGrpcServer, type GrpcServer, type LocalStream, type Unprocessed } from '@quorate/transport';
import { createGrpcClient, listen } from '@quorate/transport/node';
import { OrderedUpstream } from './ordered-upstream.ts';
import { type ProxyState, registerProxy } from './register-proxy.ts';
import { FakeEtcd, upstreamOf } from './testing/fake-etcd.ts';
import type { Upstream } from './upstream.ts';

const { RangeRequest, RangeResponse, PutRequest, WatchCreateRequest } = etcdserverpb;
const { Put, Range } = services.KV.methods;
const bytes = utf8ToBytes;

interface Setup {
  readonly etcd: FakeEtcd;
  readonly proxy: GrpcServer;
  readonly state: ProxyState;
}

function setUp(namespace = ''): Setup {
  const etcd = new FakeEtcd();
  const proxy = createGrpcServer({ clock: etcd.clock, logger: silentLogger }, {});
  const options = { namespace: bytes(namespace), proxies: () => [] };
  return { etcd, proxy, state: registerProxy(proxy, { upstream: upstreamOf(etcd), clock: etcd.clock }, options) };
}

async function get({ proxy }: Setup, key: string, serializable = true, token = ''): Promise<string[]> {
  const request = RangeRequest.encode(RangeRequest.create({ key: bytes(key), serializable }));
  const metadata = token === '' ? [] : [['token', token] as const];
  const { kvs } = RangeResponse.decode(await proxy.local.unary(Range.path, request, { metadata }));
  return kvs.map((kv) => `${utf8FromBytes(kv.key)}=${utf8FromBytes(kv.value)}`);
}

async function put({ proxy }: Setup, key: string, value: string): Promise<void> {
  await proxy.local.unary(Put.path, PutRequest.encode(PutRequest.create({ key: bytes(key), value: bytes(value) })));
}

test('a serializable range comes from the cache until one of its keys is written', async () => {
  const one = setUp();
  await put(one, 'a', '1');
  assert.deepEqual(await get(one, 'a'), ['a=1']);
  assert.deepEqual(await get(one, 'a'), ['a=1']);
  assert.equal(one.etcd.ranges, 1);
  assert.equal(one.state.cachedRanges(), 1);
  await put(one, 'b', '1');
  await get(one, 'a');
  assert.equal(one.etcd.ranges, 1, 'another key changes nothing');
  await put(one, 'a', '2');
  assert.deepEqual(await get(one, 'a'), ['a=2']);
  assert.equal(one.etcd.ranges, 2);
});

test('a linearizable range always reads from a server, and its response is cached for serializable ranges', async () => {
  const one = setUp();
  await get(one, 'a', false);
  await get(one, 'a', false);
  assert.equal(one.etcd.ranges, 2);
  await get(one, 'a');
  assert.equal(one.etcd.ranges, 2);
});

test('a linearizable response is also found for a request with later fields', async () => {
  const one = setUp();
  const read = async (serializable: boolean) => {
    const request = RangeRequest.create({ key: bytes('a'), limit: 3, serializable, keysOnly: true, minModRevision: 1 });
    await one.proxy.local.unary(Range.path, RangeRequest.encode(request));
  };
  await read(false);
  await read(true);
  assert.equal(one.etcd.ranges, 1);
});

test('a user never gets a response that was cached for another user', async () => {
  const one = setUp();
  await get(one, 'a', true, 'of-alice');
  await get(one, 'a', true, 'of-bob');
  assert.equal(one.etcd.ranges, 2);
});

test('a change of users through the proxy removes the cached responses, also those that are on their way', async () => {
  const one = setUp();
  await get(one, 'a');
  one.etcd.delayedReplies = [];
  const earlier = get(one, 'b');
  await waitUntil('the delayed reply', 60_000, () => one.etcd.delayedReplies?.length === 1, 1);
  await one.proxy.local.unary(services.Auth.methods.UserDelete.path, bytes(''));
  one.etcd.delayedReplies[0]?.();
  await earlier;
  for (const key of ['a', 'b']) await assert.rejects(get(one, key), { code: GrpcStatus.PermissionDenied });
});

test('a response is not cached if a write overtakes it', async () => {
  const one = setUp();
  await put(one, 'a', '1');
  one.etcd.delayedReplies = [];
  const old = get(one, 'a');
  await waitUntil('the delayed reply', 60_000, () => one.etcd.delayedReplies?.length === 1, 1);
  await put(one, 'a', '2');
  for (const release of one.etcd.delayedReplies.splice(0)) release();
  one.etcd.delayedReplies = undefined;
  assert.deepEqual(await old, ['a=1']);
  assert.deepEqual(await get(one, 'a'), ['a=2']);
});

test('the namespace is added to keys in requests and removed from keys in responses', async () => {
  const one = setUp('ns/');
  one.etcd.put(bytes('outside'), bytes('0'));
  await put(one, 'a', '1');
  assert.deepEqual(
    one.etcd.history.map((kv) => utf8FromBytes(kv.key)),
    ['outside', 'ns/a'],
  );
  assert.deepEqual(await get(one, 'a'), ['a=1']);
  const all = RangeRequest.encode(RangeRequest.create({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) }));
  assert.equal(RangeResponse.decode(await one.proxy.local.unary(Range.path, all)).kvs.length, 1);
  const client = new Watcher(one.proxy);
  client.create({ key: new Uint8Array(0), rangeEnd: Uint8Array.of(0), startRevision: 1 });
  assert.deepEqual(await client.next(2), ['0 created 3', '0 a=1@3']);
  client.stream.cancel();
});

/** Watches through the proxy and records the responses as text. */
class Watcher {
  readonly stream: LocalStream;
  readonly received: string[] = [];

  constructor(proxy: GrpcServer) {
    this.stream = proxy.local.stream(services.Watch.methods.Watch.path);
    this.stream.onMessage((message) =>
      this.received.push(...describeResponse(AnyIdWatchResponse.decode(copyBytes(message)))),
    );
    this.stream.onEnd(({ code, message }) => this.received.push(`ended ${code} ${message}`));
  }

  create(init: Partial<etcdserverpb.WatchCreateRequest>): void {
    this.send({ createRequest: WatchCreateRequest.create(init) });
  }

  send(init: Partial<AnyIdWatchRequest>): void {
    this.stream.write(AnyIdWatchRequest.encode(AnyIdWatchRequest.create(init)));
  }

  async next(count: number): Promise<string[]> {
    await waitUntil('the responses', 60_000, () => this.received.length >= count, 1);
    return this.received.splice(0, count);
  }
}

/** Returns a new watcher when its watch is created. */
async function watchKey({ proxy }: Setup, key: string): Promise<Watcher> {
  const watcher = new Watcher(proxy);
  watcher.create({ key: bytes(key) });
  await watcher.next(1);
  return watcher;
}

function describeResponse(response: AnyIdWatchResponse): string[] {
  const { watchId, header, created, canceled, cancelReason, events } = response;
  if (canceled) return [`${watchId} cancelled ${cancelReason}`.trim()];
  if (created) return [`${watchId} created ${header?.revision}`];
  if (events.length === 0) return [`${watchId} progress ${header?.revision}`];
  return events.map(
    ({ kv }) =>
      `${watchId} ${utf8FromBytes(kv?.key ?? bytes(''))}=${utf8FromBytes(kv?.value ?? bytes(''))}@${kv?.modRevision}`,
  );
}

test('watchers with the same parameters share one watch', async () => {
  const one = setUp();
  const clients = [await watchKey(one, 'a'), await watchKey(one, 'a'), await watchKey(one, 'a')];
  await waitUntil('the number of watches', 60_000, () => one.etcd.watches === 1, 1);
  one.etcd.put(bytes('a'), bytes('1'));
  for (const client of clients) assert.deepEqual(await client.next(1), ['0 a=1@2']);
  for (const client of clients) client.stream.cancel();
  await waitUntil('the number of watches', 60_000, () => one.etcd.watches === 0, 1);
  assert.equal(one.state.watches(), 0);
});

test('a watcher gets events from its start revision on, and joins the shared watch when it has caught up', async () => {
  const one = setUp();
  const first = await watchKey(one, 'a');
  one.etcd.put(bytes('a'), bytes('1'));
  await first.next(1);
  const later = new Watcher(one.proxy);
  later.create({ key: bytes('a') });
  assert.deepEqual(await later.next(1), ['0 created 2']);
  const fromStart = new Watcher(one.proxy);
  fromStart.create({ key: bytes('a'), startRevision: 1 });
  assert.deepEqual(await fromStart.next(2), ['0 created 2', '0 a=1@2']);
  one.etcd.put(bytes('a'), bytes('2'));
  for (const client of [first, later, fromStart]) assert.deepEqual(await client.next(1), ['0 a=2@3']);
  await waitUntil('the number of watches', 60_000, () => one.etcd.watches === 1, 1);
  one.etcd.put(bytes('a'), bytes('3'));
  for (const client of [first, later, fromStart]) assert.deepEqual(await client.next(1), ['0 a=3@4']);
  for (const client of [first, later, fromStart]) client.stream.cancel();
});

test('a user that the servers reject cannot join a shared watch, with any start revision', async () => {
  const one = setUp();
  const first = await watchKey(one, 'a');
  one.etcd.isUserDeleted = true;
  const late = new Watcher(one.proxy);
  for (const startRevision of [0, 1, 2, 100]) {
    late.create({ key: bytes('a'), startRevision });
    assert.deepEqual(await late.next(1), ['-1 cancelled permission denied']);
  }
  one.etcd.put(bytes('a'), bytes('1'));
  assert.deepEqual(await first.next(1), ['0 a=1@2']);
  assert.deepEqual([late.received, one.state.watches()], [[], 1]);
  for (const client of [first, late]) client.stream.cancel();
});

test('a watcher misses no event because the shared watch begins at a later revision', async () => {
  const one = setUp();
  one.etcd.put(bytes('a'), bytes('1'));
  const [future, past, present] = [new Watcher(one.proxy), new Watcher(one.proxy), new Watcher(one.proxy)];
  future.create({ key: bytes('a'), startRevision: 100 });
  past.create({ key: bytes('a'), startRevision: 1 });
  assert.deepEqual(await past.next(2), ['0 created 2', '0 a=1@2']);
  present.create({ key: bytes('a') });
  assert.deepEqual(await present.next(1), ['0 created 2']);
  one.etcd.put(bytes('a'), bytes('2'));
  for (const client of [past, present]) assert.deepEqual(await client.next(1), ['0 a=2@3']);
  for (const client of [future, past, present]) client.stream.cancel();
});

test('a watch continues after the last delivered revision when its stream fails', async () => {
  const one = setUp();
  const client = await watchKey(one, 'a');
  one.etcd.put(bytes('a'), bytes('1'));
  await client.next(1);
  one.etcd.failWatches();
  one.etcd.put(bytes('a'), bytes('2'));
  assert.deepEqual(await client.next(1), ['0 a=2@3']);
  client.stream.cancel();
});

/**
 * Watches three past events, which the server sends one by one. Returns the headers and the events of the responses.
 */
async function readBacklog(fragments: FakeEtcd['fragments']): Promise<string[]> {
  const { etcd, proxy } = setUp();
  Object.assign(etcd, { eventsMax: 1, fragments });
  for (const value of ['1', '2', '3']) etcd.put(bytes('a'), bytes(value));
  const client = new Watcher(proxy);
  client.stream.onMessage((message) => {
    const response = AnyIdWatchResponse.decode(message);
    client.received.push(`${response.header?.revision}${response.fragment ? '+' : ''}: ${describeResponse(response)}`);
  });
  client.create({ key: bytes('a'), startRevision: 2, fragment: true });
  const received = await client.next(4);
  client.stream.cancel();
  return received.slice(1);
}

test('no header is ahead of its events, although the headers of the server are', async () => {
  assert.deepEqual(await readBacklog(undefined), ['2: 0 a=1@2', '3: 0 a=2@3', '4: 0 a=3@4']);
});

test('a watcher gets each fragment once when the stream to the server fails between two fragments', async () => {
  assert.deepEqual(await readBacklog('fails'), ['4+: 0 a=1@2', '4+: 0 a=2@3', '4: 0 a=3@4']);
});

test('a client may choose any watch id of 64 bits', async () => {
  const one = setUp();
  const client = new Watcher(one.proxy);
  for (const id of [2n ** 53n + 1n, -(2n ** 63n)]) {
    client.send({ createRequest: { ...WatchCreateRequest.create({ key: bytes('a') }), watchId: id } });
    assert.deepEqual(await client.next(1), [`${id} created ${one.etcd.revision}`]);
    one.etcd.put(bytes('a'), bytes('1'));
    assert.deepEqual(await client.next(1), [`${id} a=1@${one.etcd.revision}`]);
    client.send({ cancelRequest: { watchId: id } });
    assert.deepEqual(await client.next(1), [`${id} cancelled`]);
  }
  client.stream.cancel();
});

test('requests on a stream are handled in order', async () => {
  const one = setUp();
  const client = new Watcher(one.proxy);
  client.create({ key: bytes('a') });
  client.create({ key: bytes('b'), watchId: 7 });
  client.create({ key: bytes('c'), watchId: 7 });
  client.create({ key: bytes('a') });
  client.send({ cancelRequest: { watchId: 0 } });
  client.send({ cancelRequest: { watchId: 99 } });
  client.send({ progressRequest: {} });
  assert.deepEqual(await client.next(6), [
    '0 created 1',
    '7 created 1',
    '-1 cancelled mvcc: duplicate watch ID provided on the WatchStream',
    '1 created 1',
    '0 cancelled',
    '-1 progress 1',
  ]);
  client.stream.cancel();
});

test('requests keep their order when more arrive over a socket than a stream queues', async (t) => {
  const { etcd, proxy } = setUp();
  const listener = await listen(proxy, { host: '127.0.0.1' });
  const deps = { clock: etcd.clock, random: etcd.random, logger: silentLogger };
  const client = createGrpcClient(deps, { address: `127.0.0.1:${listener.port}` });
  t.after(() => {
    client.close();
    proxy.close();
    return listener.close();
  });
  const stream = client.stream(services.Watch.methods.Watch.path);
  const created: unknown[] = [];
  stream.onMessage((message) => created.push(AnyIdWatchResponse.decode(copyBytes(message)).watchId));
  const ids = Array.from({ length: 200 }, (_, i) => i + 1);
  for (const watchId of ids) {
    const createRequest = WatchCreateRequest.create({ key: bytes(`key ${watchId}`), watchId });
    stream.write(AnyIdWatchRequest.encode(AnyIdWatchRequest.create({ createRequest })));
  }
  await waitUntil('the responses', 60_000, () => created.length === ids.length, 1);
  assert.deepEqual(created, ids);
});

for (const count of [40, 80])
  test(`a client that is ${count} MB behind delays no other client and misses no event`, async () => {
    const one = setUp();
    const [quick, slow] = [await watchKey(one, 'a'), await watchKey(one, 'a')];
    slow.stream.pause();
    const value = bytes('v'.repeat(1_000_000));
    for (let i = 0; i < count; i++) {
      one.etcd.put(bytes('a'), value);
      await quick.next(1);
    }
    assert.equal(one.state.watches(), 1);
    slow.stream.resume();
    const received = await slow.next(count);
    assert.deepEqual(
      received.map((line) => line.split('@')[1]),
      Array.from({ length: count }, (_, i) => String(i + 2)),
    );
    assert.equal(one.etcd.historyReads > 0, count === 80, 'only a client that is far behind depends on the history');
    for (const client of [quick, slow]) client.stream.cancel();
  });

test('a client learns through the proxy whether a server may have processed its call', async (t) => {
  const { clock, random } = new FakeEtcd();
  let reported: Unprocessed | undefined;
  const failing: Upstream = {
    unary(_path, _request, _options, callback) {
      clock.defer(() => callback(GrpcStatus.Unavailable, 'connection error: EOF', null, reported));
      return { cancel() {} };
    },
    stream: () => assert.fail(),
  };
  const proxy = createGrpcServer({ clock, logger: silentLogger }, {});
  const upstream = new OrderedUpstream(failing, () => 1);
  registerProxy(proxy, { upstream, clock }, { namespace: bytes(''), proxies: () => [] });
  const listener = await listen(proxy, { host: '127.0.0.1' });
  const client = createGrpcClient({ clock, random, logger: silentLogger }, { address: `127.0.0.1:${listener.port}` });
  t.after(() => {
    client.close();
    proxy.close();
    return listener.close();
  });
  const forwarded = allMethods.filter(({ path, serverStreaming }) => !serverStreaming && !/^\/grpc|Promote/.test(path));
  for (reported of ['unsent', 'refused', undefined] as const) {
    for (const { path } of forwarded) {
      const result = await new Promise((resolve) =>
        client.unaryCallback(path, bytes(''), {}, (...all) => resolve(all)),
      );
      assert.deepEqual(result, [GrpcStatus.Unavailable, 'connection error: EOF', null, reported], path);
    }
  }
});
