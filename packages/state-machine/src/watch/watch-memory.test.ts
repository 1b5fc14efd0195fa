import assert from 'node:assert/strict';
import { test } from 'node:test';
import { concatBytes, SeededRandom } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { makeHeaderWriter } from './response-header.ts';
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

test('watchers of a large revision take turns, and one whose events alone exceed the limit is canceled', () => {
  const store = new NaiveStore();
  const keys = Array.from({ length: 12 }, (_, i) => `k${i.toString(16)}`);
  for (const key of keys) store.put(key, 'x'.repeat(600_000));
  store.write(keys.map((key) => ({ delete: key })));
  const startRevision = store.currentRevision;
  store.put('k0');
  const { clock, open } = start(store, { revisionBytesMax: 5_000_000 });
  const watches = ['k8', 'k7', 'k6', 'l'].map((rangeEnd) => {
    const watch = open();
    watch.stream.create(createRequest({ key: 'k', rangeEnd, startRevision, prevKv: true }));
    return watch;
  });
  clock.settle();
  assert.deepEqual(
    watches.map(({ responses }) => responses.slice(1).map(({ events, cancelReason }) => cancelReason || events.length)),
    [[8, 1], [7, 1], [6, 1], [watchCancelReason.tooLarge]],
  );
  assert.equal(watches[3]?.responses.at(-1)?.compactRevision, startRevision + 1);
});
