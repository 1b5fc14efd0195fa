import assert from 'node:assert/strict';
import { test } from 'node:test';
import { emptyBytes } from '@quorate/base';
import { double } from '@quorate/base/testing';
import { GrpcStatus, type UnaryCallback } from '@quorate/transport';
import { EndpointPool, type PooledClient } from './upstream.ts';

const options = { metadata: [] };
const unsent = [GrpcStatus.unavailable, 'connection error: refused', null, 'unsent'] as const;

/** Each character of `endpoints` is an endpoint. The events name the endpoints that get a call, or that close. */
function setUp(endpoints: string) {
  const [ready, events, waiting] = [new Set<string>(), [] as string[], [] as UnaryCallback[]];
  const opened: string[] = [];
  const openClient = (endpoint: string) => {
    opened.push(endpoint);
    return double<PooledClient>({
      get isReady() {
        return ready.has(endpoint);
      },
      unaryCallback: (_path: string, _request: Uint8Array, _options: object, callback: UnaryCallback) => {
        events.push(endpoint);
        waiting.push(callback);
        return { abandon: (code: number) => events.push(`(${endpoint} abandoned with ${code})`) };
      },
      stream() {
        events.push(endpoint);
        return {};
      },
      close: () => events.push(`(${endpoint} closed)`),
    });
  };
  const pool = new EndpointPool(openClient, [...endpoints]);
  const taken = () => events.splice(0).join('');
  const use = (count: number) => {
    for (let i = 0; i < count; i++) pool.stream('/', options);
    return taken();
  };
  return { pool, ready, opened, waiting, taken, use };
}

test('a pool uses the connected endpoints in turn, and all endpoints while none is connected', () => {
  const { ready, opened, use } = setUp('abcda');
  assert.equal(use(6), 'abcdab');
  ready.add('b');
  assert.equal(use(2), 'bb');
  ready.add('a').add('d');
  assert.equal(use(5), 'dabda');
  ready.clear();
  assert.deepEqual([use(2), opened.join('')], ['bc', 'abcd']);
});

test('a call that was not sent tries each endpoint once, and no other failure is retried', () => {
  for (const [name, code, message, , unprocessed, tried] of [
    ['an unsent call', ...unsent, 'abc'],
    ['an unsent call with another text', GrpcStatus.unavailable, 'another text', null, 'unsent', 'abc'],
    ['a refused stream', GrpcStatus.unavailable, 'refused', null, 'refused', 'a'],
    ['a timeout in the server', GrpcStatus.unavailable, 'etcdserver: request timed out', null, undefined, 'a'],
    ['a sent call with the text of an unsent call', GrpcStatus.unavailable, unsent[1], null, undefined, 'a'],
  ] as const) {
    const { pool, waiting, taken } = setUp('abc');
    const results: unknown[] = [];
    pool.unary('/', emptyBytes, options, (...result) => results.push(result));
    for (let i = 0; i < 5; i++) waiting.shift()?.(code, message, null, unprocessed);
    assert.deepEqual([taken(), results], [tried, [[code, message, null, unprocessed]]], name);
  }
});

test('a cancellation reaches the current attempt', () => {
  const { pool, waiting, taken } = setUp('ab');
  const call = pool.unary('/', emptyBytes, options, () => assert.fail());
  waiting.shift()?.(...unsent);
  call.cancel();
  assert.equal(taken(), `ab(b abandoned with ${GrpcStatus.cancelled})`);
});

test('new endpoints close the clients of the removed ones, and an empty list changes nothing', () => {
  const { pool, opened, taken, use } = setUp('ab');
  use(2);
  pool.setEndpoints([]);
  assert.deepEqual([pool.endpoints, taken()], [['a', 'b'], '']);
  pool.setEndpoints(['b']);
  assert.equal(use(2), '(a closed)bb');
  pool.setEndpoints(['a', 'b']);
  assert.deepEqual([use(2), opened.join('')], ['ab', 'aba']);
  pool.close();
  pool.close();
  assert.equal(taken(), '(b closed)(a closed)');
});
