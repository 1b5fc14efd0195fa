// Calls the unary methods and the relayed streams of a proxy, whose servers are the test.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type AnyMethod, allMethods, etcdserverpb, fromJsonText, services, toJson } from '@quorate/api';
import { copyBytes, emptyBytes, silentLogger, utf8ToBytes } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { Cancellation, createGrpcServer, GrpcStatus, type LocalUnaryOptions } from '@quorate/transport';
import type { ProxyAddress } from './cluster-service.ts';
import { registerProxy } from './register-proxy.ts';
import { RecordedUpstream } from './testing/recorded-upstream.ts';

const { Range, RangeStream, Put, DeleteRange, Txn, Compact } = services.KV.methods;
const { LeaseKeepAlive, LeaseRevoke, LeaseTimeToLive } = services.Lease.methods;
const { MemberList, MemberPromote } = services.Cluster.methods;
const { Lock, Unlock } = services.Lock.methods;
const { Campaign, Proclaim, Resign, Leader, Observe } = services.Election.methods;
const methods = allMethods.filter(({ path }) => !path.startsWith('/grpc.'));
const unaryMethods = methods.filter((method) => !method.serverStreaming && method.path !== MemberPromote.path);
const invalid = Uint8Array.of(0x0a, 0x05);

type Codec = AnyMethod['request'];

/** Encodes the JSON of a message whose keys are plain text. */
function encode(codec: Codec, json: object): Uint8Array {
  const isMemberList = codec === MemberList.response;
  const text = JSON.stringify(json, (name, value) => {
    if (name === 'keys') return value.map(btoa);
    return name === 'key' || name === 'range_end' || (name === 'name' && !isMemberList) ? btoa(value) : value;
  });
  return codec.encode(fromJsonText(codec, text));
}

function assertMessage(codec: Codec, bytes: Uint8Array | undefined, json: object): void {
  const [actual, expected] = [bytes ?? assert.fail('no message'), encode(codec, json)];
  assert.deepEqual(toJson(codec, codec.decode(actual)), toJson(codec, codec.decode(expected)));
}

function setUp(namespace = '', proxies: readonly ProxyAddress[] = []) {
  const [clock, upstream] = [new ManualClock(), new RecordedUpstream()];
  const server = createGrpcServer({ clock, logger: silentLogger }, { streamHighWaterBytes: 64 });
  const state = registerProxy(
    server,
    { upstream, clock },
    { namespace: utf8ToBytes(namespace), proxies: () => proxies },
  );

  /** Starts a call. `sent` is undefined if the proxy has not asked a server. */
  const begin = ({ path }: AnyMethod, request: Uint8Array = emptyBytes, options: LocalUnaryOptions = {}) => {
    const result = server.local.unary(path, request, options);
    clock.settle();
    const sent = upstream.calls.pop();
    const end = (code: number, message: string, response: Uint8Array | null) => {
      sent?.respond(code, message, response);
      clock.settle();
      return result;
    };
    const reply = (response: Uint8Array = emptyBytes) => end(0, '', response);
    return { sent, result, reply, fail: () => end(GrpcStatus.unavailable, 'gone', null) };
  };

  /** Reads a key, and tells whether the response has come from the cache. */
  const isCached = async (key: string, options: LocalUnaryOptions = {}, more: object = {}) => {
    const call = begin(Range, encode(Range.request, { key, serializable: true, ...more }), options);
    const response = { count: 1, kvs: [{ key: namespace + key }] };
    assertMessage(Range.response, await call.reply(encode(Range.response, response)), { count: 1, kvs: [{ key }] });
    return call.sent === undefined;
  };

  const open = ({ path }: AnyMethod) => {
    const client = server.local.stream(path, { metadata: [['token', 't']] });
    const [received, codes] = [[] as Uint8Array[], [] as number[]];
    client.onMessage((message) => received.push(copyBytes(message)));
    client.onEnd(({ code }) => codes.push(code));
    clock.settle();
    return { client, received, codes, sent: () => upstream.streams.at(-1) ?? assert.fail('no stream') };
  };
  return { clock, state, begin, isCached, open };
}

test('each unary method forwards its request, its response, its error and its cancellation', async () => {
  const { begin } = setUp();
  // No message has the field 2047, so only a proxy that copies the bytes keeps it.
  const [request, response] = [Uint8Array.of(0xf8, 0x7f, 1), Uint8Array.of(0xf8, 0x7f, 2)];
  for (const method of unaryMethods) {
    const call = begin(method, request, { metadata: [['token', 't']] });
    assert.deepEqual([call.sent?.path, [...(call.sent?.request ?? [])]], [method.path, [...request]]);
    assert.deepEqual(call.sent?.options, { metadata: [['token', 't']] });
    assert.deepEqual([...(await call.reply(response))], [...response]);
    await assert.rejects(begin(method).fail(), { code: GrpcStatus.unavailable, details: 'gone' });
    const cancellation = new Cancellation();
    const cancelled = begin(method, request, { cancellation });
    cancellation.cancel();
    await assert.rejects(cancelled.reply(), { code: GrpcStatus.cancelled });
    assert.equal(cancelled.sent?.isCancelled, true, method.path);
  }
});

test('the servers get the remaining time of a call', async () => {
  const { clock, begin } = setUp();
  clock.advance(300);
  const call = begin(Put, emptyBytes, { timeoutMs: 500 });
  assert.equal(call.sent?.options.timeoutMs, 500);
  await call.reply();
});

test('an invalid request and a promotion fail without a call to the servers', async () => {
  for (const method of [Range, Put, DeleteRange, Txn, MemberPromote]) {
    const call = setUp().begin(method, invalid);
    const code = method === MemberPromote ? GrpcStatus.unknown : GrpcStatus.internal;
    await assert.rejects(call.reply(), { code });
    assert.equal(call.sent, undefined);
  }
});

test('the member list has the registered proxies instead of the servers', async () => {
  const call = setUp('', [{ name: 'p', address: 'p:1' }]).begin(MemberList);
  const response = await call.reply(encode(MemberList.response, { header: { revision: 4 }, members: [{ name: 'm' }] }));
  assertMessage(MemberList.response, response, {
    header: { revision: 4 },
    members: [{ name: 'p', clientURLs: ['p:1'] }],
  });
});

test('a write removes the cached ranges that it may have changed, even if it fails', async () => {
  const put = (key: string) => ({ request_put: { key } });
  const writes = [
    [Put, { key: 'b' }, 'b'],
    [DeleteRange, { key: 'b' }, 'b'],
    [DeleteRange, { key: 'a', range_end: 'c' }, 'ab'],
    [DeleteRange, { key: 'b', range_end: '\0' }, 'bc'],
    [Txn, { compare: [{ key: 'a' }], success: [{ request_range: { key: 'b' } }, {}] }, ''],
    [Txn, { success: [put('a')], failure: [{ request_delete_range: { key: 'c' } }] }, 'ac'],
    [Txn, { failure: [{ request_txn: { success: [put('b')] } }] }, 'b'],
  ] as const;
  for (const [method, request, written] of writes) {
    for (const namespace of ['', 'ns/']) {
      for (const outcome of ['reply', 'fail'] as const) {
        const { begin, isCached } = setUp(namespace);
        for (const key of 'abc') await isCached(key);
        await begin(method, encode(method.request, request))[outcome]().catch(String);
        for (const key of 'abc') assert.equal(await isCached(key), !written.includes(key), JSON.stringify(request));
      }
    }
  }
});

test('only a compaction, a revoked lease and a change of users or roles clear the cache', async () => {
  const reading = /\/(?:Authenticate|AuthStatus|(?:User|Role)(?:Get|List))$/;
  const { begin, isCached, state } = setUp();
  for (const method of unaryMethods.filter(({ path }) => path !== Range.path)) {
    await isCached('a');
    await begin(method).reply();
    const changesAuth = method.path.startsWith('/etcdserverpb.Auth/') && !reading.test(method.path);
    const clears = changesAuth || method.path === Compact.path || method.path === LeaseRevoke.path;
    assert.equal(state.cachedRanges(), clears ? 0 : 1, method.path);
  }
});

test('a cached response serves only serializable ranges of the same user, for one second', async () => {
  const { clock, isCached } = setUp();
  const users = [[], [['token', 'a']], [['token', 'b']], [['authorization', 'c']]] as const;
  for (const expected of [false, true])
    for (const metadata of users) assert.equal(await isCached('a', { metadata }), expected, JSON.stringify(metadata));
  assert.equal(await isCached('a', {}, { serializable: false }), false);
  clock.advance(1_000);
  assert.equal(await isCached('a'), true);
  clock.advance(1);
  assert.equal(await isCached('a'), false);
});

test('a serializable range gets the response to the same linearizable range', async () => {
  for (const more of [{}, { sort_target: 'MOD' }, { limit: 3, keys_only: true, min_mod_revision: 1 }]) {
    const { isCached } = setUp();
    await isCached('a', {}, { ...more, serializable: false });
    assert.deepEqual(
      [await isCached('a', {}, more), await isCached('a', {}, { ...more, revision: 2 })],
      [true, false],
      JSON.stringify(more),
    );
  }
});

test('a response is not cached if a write has overtaken it', async () => {
  const { begin, isCached } = setUp();
  const read = begin(Range, encode(Range.request, { key: 'a', serializable: true }));
  await begin(Put, encode(Put.request, { key: 'a' })).reply();
  await read.reply();
  assert.equal(await isCached('a'), false);
});

/** Returns a request and a response of each kind, with keys that have the prefix `p`. */
function exchangesWith(p: string, openEnd: string) {
  const kv = { key: `${p}k`, version: 2 };
  const leader = { name: `${p}q`, key: `${p}q/1`, rev: 3 };
  const range = [{ key: `${p}a`, range_end: `${p}b`, limit: 1 }, { kvs: [kv, kv] }] as const;
  const put = [{ key: `${p}a`, prev_kv: true }, { prev_kv: kv }] as const;
  const remove = [{ key: `${p}a`, range_end: openEnd }, { prev_kvs: [kv] }] as const;
  const operations = [{ request_range: range[0] }, { request_put: put[0] }, { request_delete_range: remove[0] }, {}];
  const results = [{ response_range: range[1] }, { response_put: put[1] }, { response_delete_range: remove[1] }, {}];
  const inner = { compare: [{ key: `${p}c`, range_end: `${p}d` }], success: operations, failure: operations };
  return [
    [Range, ...range],
    [Range, { key: `${p}a` }, {}],
    [Range, { key: `${p}\0`, range_end: `${p}\0a` }, {}],
    [Range, { key: '' }, {}],
    [Put, ...put],
    [Put, { key: '' }, {}],
    [DeleteRange, ...remove],
    [
      Txn,
      { ...inner, failure: [{ request_txn: inner }] },
      { responses: [...results, { response_txn: { responses: results } }] },
    ],
    [Txn, { success: [{ request_range: { key: p } }] }, {}],
    [LeaseTimeToLive, { ID: 1 }, { keys: [`${p}a`, ...(p === '' ? [] : ['other/a']), `${p}b`] }],
    [Lock, { name: `${p}q` }, { key: `${p}q/1` }],
    [Lock, { name: p }, { key: `${p}/1` }],
    [Unlock, { key: `${p}q/1` }, {}],
    [Unlock, { key: '' }, {}],
    [Campaign, { name: `${p}q` }, { leader }],
    [Proclaim, { leader }, {}],
    [Resign, { leader }, {}],
    [Resign, {}, {}],
    [Leader, { name: `${p}q` }, { kv }],
  ] as const;
}

test('a namespace is added to all keys of a request, and removed from all keys of a response', async () => {
  const prefixed = exchangesWith('ns/', 'ns0');
  for (const [i, [method, request, response]] of exchangesWith('', '\0').entries()) {
    const [, serverRequest, serverResponse] = prefixed[i] ?? assert.fail();
    const call = setUp('ns/').begin(method, encode(method.request, request));
    assertMessage(method.request, call.sent?.request, serverRequest);
    assertMessage(method.response, await call.reply(encode(method.response, serverResponse)), response);
  }
});

test('a range stream stays within the namespace', () => {
  const { clock, open } = setUp('ns/');
  const { client, received, sent } = open(RangeStream);
  client.write(encode(Range.request, { key: 'a', range_end: '\0' }));
  client.end();
  clock.settle();
  assertMessage(Range.request, sent().requests[0], { key: 'ns/a', range_end: 'ns0' });
  sent().send(encode(RangeStream.response, { range_response: { kvs: [{ key: 'ns/a' }] } }));
  sent().send(etcdserverpb.RangeStreamResponse.encode(etcdserverpb.RangeStreamResponse.create()));
  clock.settle();
  assertMessage(RangeStream.response, received[0], { range_response: { kvs: [{ key: 'a' }] } });
  assertMessage(RangeStream.response, received[1], {});

  const broken = open(RangeStream);
  broken.client.write(invalid);
  clock.settle();
  assert.deepEqual([broken.codes, sent().state, sent().requests], [[GrpcStatus.internal], 'cancelled', []]);
});

test('an Observe stays within the namespace', () => {
  const { clock, open } = setUp('ns/');
  const { client, received, sent } = open(Observe);
  client.write(encode(Observe.request, { name: 'q' }));
  clock.settle();
  assertMessage(Observe.request, sent().requests[0], { name: 'ns/q' });
  sent().send(encode(Observe.response, { kv: { key: 'ns/q/1' } }));
  clock.settle();
  assertMessage(Observe.response, received[0], { kv: { key: 'q/1' } });
});

test('a lock and an election remove their cached keys', async () => {
  const leader = { key: 'q/1' };
  const requests = [
    [Lock, { name: 'q' }],
    [Campaign, { name: 'q' }],
    [Unlock, leader],
    [Proclaim, { leader }],
    [Resign, { leader }],
  ] as const;
  for (const [method, request] of requests) {
    const { begin, isCached } = setUp('ns/');
    for (const key of ['q/1', 'r']) await isCached(key);
    await begin(method, encode(method.request, request)).reply();
    assert.deepEqual([await isCached('q/1'), await isCached('r')], [false, true], method.name);
  }
});

test('each stream but a watch forwards its messages and its end', () => {
  const streams = methods.filter(({ serverStreaming, path }) => serverStreaming && !path.endsWith('/Watch'));
  for (const method of streams) {
    for (const code of [GrpcStatus.ok, GrpcStatus.unavailable]) {
      const { clock, open } = setUp();
      const { client, received, codes, sent } = open(method);
      client.write(invalid);
      client.end();
      clock.settle();
      const { path, options, requests, state } = sent();
      assert.deepEqual([path, options, state], [method.path, { metadata: [['token', 't']] }, 'half-closed']);
      sent().send(Uint8Array.of(7));
      sent().finish(code);
      clock.settle();
      assert.deepEqual([requests.join(), received.join(), codes], [invalid.join(), '7', [code]]);
    }
  }
});

test('a full stream pauses its sender in both directions, and a client that leaves cancels the stream', () => {
  const { clock, open } = setUp();
  const { client, sent } = open(LeaseKeepAlive);
  sent().isFull = true;
  for (let i = 0; i < 3; i++) client.write(Uint8Array.of(i));
  clock.settle();
  assert.equal(sent().requests.join(), '0');
  sent().drain();
  clock.settle();
  assert.equal(sent().requests.join(), '0,1,2');

  client.pause();
  sent().send(new Uint8Array(1));
  assert.equal(sent().isPaused, false);
  sent().send(new Uint8Array(100));
  assert.equal(sent().isPaused, true);
  client.resume();
  clock.settle();
  assert.equal(sent().isPaused, false);
  client.cancel();
  clock.settle();
  assert.equal(sent().state, 'cancelled');
});
