import assert from 'node:assert/strict';
import { test } from 'node:test';
import { concatBytes, SeededRandom } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { makeHeaderWriter } from './response-header.ts';
import { NaiveStore } from './testing/naive-store.ts';
import { WatchChecker } from './testing/watch-checker.ts';
import { createRequest, decodeResponse, nameOf, TestOutput } from './testing/watch-response.ts';
import { WatchHub } from './watch-hub.ts';

const batchBytesMax = 30_000;

/** Watches everything from revision 2 on. Returns the names of the events and the body of each response. */
function catchUp(store: NaiveStore, options: { prevKv?: boolean; hasCapacity?: () => boolean } = {}) {
  const clock = new ManualClock();
  const hub = new WatchHub(
    { history: store, clock, random: new SeededRandom(1), writeHeader: makeHeaderWriter(1n, 2n, () => 3) },
    { batchBytesMax },
  );
  const responses: string[][] = [];
  const bodies: Uint8Array[] = [];
  const hasCapacity = options.hasCapacity ?? (() => true);
  let drained = () => {};
  const stream = hub.openStream({
    send(head, body) {
      const { created, events } = decodeResponse(concatBytes([head, body]));
      if (created) return true;
      responses.push(
        events.map(({ keyValue, previous }) => nameOf(keyValue) + (previous ? `<${nameOf(previous)}` : '')),
      );
      bodies.push(body);
      return hasCapacity();
    },
    hasCapacity: () => true,
    onDrain(callback) {
      drained = callback;
    },
  });
  stream.create(createRequest({ key: '\0', rangeEnd: '\0', startRevision: 2, prevKv: options.prevKv ?? false }));
  clock.settle();
  return { responses, bodies, drain: () => drained(), settle: () => clock.settle() };
}

function storeWith(...sizes: readonly number[]): NaiveStore {
  const store = new NaiveStore();
  for (const [i, size] of sizes.entries()) store.put(`k${i}`, 'x'.repeat(size));
  return store;
}

test('small changes share a response up to the size limit', () => {
  const { responses } = catchUp(storeWith(...new Array<number>(10).fill(7000)));
  assert.deepEqual(
    responses.map((names) => names.length),
    [5, 5],
  );
});

test('a large value has a response of its own, which uses the memory of the store', () => {
  const store = storeWith(10, 40_000, 10, 50_000, 60_000, 10, 10);
  const { responses, bodies } = catchUp(store);
  assert.deepEqual(responses, [['k0@2'], ['k1@3'], ['k2@4'], ['k3@5'], ['k4@6'], ['k5@7', 'k6@8']]);
  const shared = bodies.filter((body) => body.length > 0);
  assert.deepEqual(
    shared.map((body) => body.buffer),
    [1, 3, 4].map((i) => store.changes[i]?.event.keyValue.buffer),
  );
});

test('the changes of one revision are in one response, whatever their size', () => {
  const store = storeWith(10);
  store.write(['a', 'b', 'c'].map((put) => ({ put, value: 'x'.repeat(20_000) })));
  store.put('d');
  assert.deepEqual(catchUp(store).responses, [['k0@2'], ['a@3', 'b@3', 'c@3'], ['d@4']]);
});

test('previous key-values count toward the size limit', () => {
  const store = storeWith(15_000, 15_000, 15_000, 15_000);
  for (let i = 0; i < 4; i++) store.put(`k${i}`, '');
  const { responses } = catchUp(store, { prevKv: true });
  assert.deepEqual(responses, [
    ['k0@2', 'k1@3'],
    ['k2@4', 'k3@5'],
    ['k0@6<k0@2', 'k1@7<k1@3'],
    ['k2@8<k2@4', 'k3@9<k3@5'],
  ]);
});

test('a stream that is full between two responses of a batch continues with the next one', () => {
  let isFull = true;
  const store = storeWith(10, 40_000, 10);
  const watch = catchUp(store, { hasCapacity: () => !isFull });
  assert.deepEqual(watch.responses, [['k0@2']]);
  watch.drain();
  watch.settle();
  assert.deepEqual(watch.responses.slice(1), [['k1@3']]);
  isFull = false;
  watch.drain();
  watch.settle();
  assert.deepEqual(watch.responses.slice(2), [['k2@4']]);
});

/** Returns the events of each response, by watcher. The client reads only when catch-up has nothing left to do. */
function readSlowly(store: NaiveStore, watcherCount: number, capacity: number): string[][][] {
  const clock = new ManualClock();
  const writeHeader = makeHeaderWriter(1n, 2n, () => 3);
  const hub = new WatchHub({ history: store, clock, random: new SeededRandom(1), writeHeader });
  const output = new TestOutput(capacity);
  const stream = hub.openStream(output);
  const received = Array.from({ length: watcherCount }, (): string[][] => []);
  for (const _ of received) stream.create(createRequest({ key: '\0', rangeEnd: '\0', startRevision: 2 }));
  // The limit ends the test if a watcher receives a revision again and again.
  for (let round = 0; round < 8 * watcherCount; round++) {
    clock.settle();
    for (const { watchId, events } of output.read())
      if (events.length > 0) received[watchId]?.push(events.map(({ keyValue }) => nameOf(keyValue)));
  }
  return received;
}

test('each watcher receives a long revision once and whole, wherever its stream becomes full', () => {
  const keys = Array.from({ length: 1500 }, (_, i) => `long${i}`);
  const store = storeWith(10);
  store.write(keys.map((put) => ({ put, value: '' })));
  store.put('last');
  const expected = [['k0@2'], keys.map((key) => `${key}@3`), ['last@4']];
  for (const watcherCount of [1, 2]) {
    for (let capacity = 1; capacity <= 4 * watcherCount; capacity++) {
      for (const responses of readSlowly(store, watcherCount, capacity))
        assert.deepEqual(responses, expected, `${watcherCount} watchers, full after ${capacity} responses`);
    }
  }
});

// `random-watches.long.test.ts` runs further seeds.
test('random watchers on small streams receive short and long revisions exactly once', async () => {
  for (let seed = 1; seed <= 10; seed++)
    await assert.doesNotReject(new WatchChecker(seed, false).run(400), `seed ${seed}`);
});
