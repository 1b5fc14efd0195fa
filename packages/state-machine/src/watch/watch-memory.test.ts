import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import {
  type ByteSource,
  collectBytes,
  concatBytes,
  finishSteps,
  latin1FromBytes,
  nextTurn,
  SeededRandom,
} from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { makeHeaderWriter } from './response-header.ts';
import { CombinedStore } from './testing/combined-store.ts';
import { NaiveStore } from './testing/naive-store.ts';
import { createRequest, type DecodedResponse, decodeResponse } from './testing/watch-response.ts';
import { WatchHub } from './watch-hub.ts';
import type { WatchHubOptions } from './watch-hub-options.ts';
import { watchCancelReason } from './watch-stream.ts';

function start(history: NaiveStore, options: WatchHubOptions) {
  const clock = new ManualClock();
  const deps = { history, clock, random: new SeededRandom(1), writeHeader: makeHeaderWriter(1n, 2n, () => 3) };
  const hub = new WatchHub(deps, options);
  const open = () => {
    const responses: DecodedResponse[] = [];
    const send = (head: Uint8Array, body: Uint8Array) => responses.push(decodeResponse(concatBytes([head, body]))) > 0;
    return { responses, stream: hub.openStream({ send, hasCapacity: () => true, onDrain() {} }) };
  };
  return { clock, hub, open };
}

test('a stream with many watchers gets no further one at the limit, but another stream does', () => {
  const { hub, open } = start(new NaiveStore(), { watcherBytesMax: 10_000 });
  const [greedy, other] = [open(), open()];
  for (let i = 0; i < 100; i++) greedy.stream.create(createRequest({ key: 'a' }));
  other.stream.create(createRequest({ key: 'a' }));
  assert.deepEqual([greedy.stream.watcherCount, other.stream.watcherCount], [20, 1]);
  assert.equal(greedy.responses.at(-1)?.cancelReason, watchCancelReason.noMemory);
  hub.close();
  assert.equal(hub.watcherBytes, 0);
});

/** Returns the responses to watchers of a revision of 1.2 MB, and how many of them were read from the store. */
async function watchLargeRevision(revisionBytesMax: number, lacksMemory: boolean) {
  const [clock, random] = [new ManualClock({ turns: 'automatic' }), new SeededRandom(1)];
  const store = new CombinedStore(clock, random);
  const keys = Array.from({ length: 1200 }, (_, i) => `k${i}`);
  for (const [i, key] of keys.entries()) store.put(key, `${i}`.padEnd(i % 100 === 0 ? 90_000 : 100));
  store.write([
    { put: 'ka', value: 'new' },
    ...keys.map((key, i) => (i % 7 === 0 ? { put: key, value: key } : { delete: key })),
  ]);
  const startRevision = store.currentRevision;
  store.put('k0');
  const deps = { history: store.history, clock, random, writeHeader: makeHeaderWriter(1n, 2n, () => 3) };
  const hub = new WatchHub(deps, { revisionBytesMax, fragmentBytes: 300_000 });
  let sources = 0;
  const responses = [
    {},
    { fragment: true },
    { rangeEnd: 'k4' },
    { filters: [0] },
    { filters: [1] },
    { prevKv: false },
  ].map((more) => {
    const texts: string[] = [];
    const send = (...parts: Uint8Array[]) => texts.push(latin1FromBytes(concatBytes(parts))) > 0;
    const sendSource = async (source: ByteSource) => ++sources > 0 && send(finishSteps(collectBytes(source)));
    const long = { lacksMemory: () => lacksMemory, send: sendSource, fail: assert.ifError };
    const stream = hub.openStream({
      long,
      send: (head, body) => send(head, body),
      hasCapacity: () => true,
      onDrain() {},
    });
    stream.create(createRequest({ key: 'k', rangeEnd: 'l', startRevision, prevKv: true, ...more }));
    return { stream, texts };
  });
  while (responses.some(({ stream }) => stream.syncedCount === 0)) await nextTurn(clock);
  return { sources, texts: responses.map(({ texts }) => texts) };
}

test('a revision that does not fit into the memory has the same responses as one that does', async () => {
  const whole = await watchLargeRevision(Number.POSITIVE_INFINITY, false);
  assert.deepEqual([whole.sources, whole.texts.map(({ length }) => length)], [0, [3, 7, 3, 2, 3, 3]]);
  for (const other of [await watchLargeRevision(250_000, false), await watchLargeRevision(5_000_000, true)]) {
    assert.ok(other.sources >= 7);
    assert.ok(isDeepStrictEqual(other.texts, whole.texts));
  }
});
