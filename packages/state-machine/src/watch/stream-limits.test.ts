// These tests cover the limits and the timers of a stream and its hub.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { emptyBytes } from '@quorate/base';
import { HeldResponses } from './held-responses.ts';
import { createHub, createWatcher } from './testing/test-hub.ts';
import { createRequest, received } from './testing/watch-response.ts';

test('a stream holds shared responses up to its share and half of the budget, and rescued ones up to the budget', () => {
  const rows = [
    [99, 799, true, true],
    [100, 100, false, true],
    [0, 800, false, true],
    [0, 1599, false, true],
    [0, 1600, false, false],
  ] as const;
  for (const [ownBytes, allBytes, isShared, isRescued] of rows) {
    const held = new HeldResponses({ bytes: allBytes - ownBytes, bytesMax: 1600 });
    const watcher = Object.assign(createWatcher(2), { rescuedRevision: 5 });
    held.push({ watcher, parts: [[new Uint8Array(ownBytes >> 1), new Uint8Array(ownBytes - (ownBytes >> 1))]] });
    held.push({ watcher: undefined, parts: [[new Uint8Array(1000), emptyBytes]] });
    const accepted = [held.accepts(watcher, 6, true), held.accepts(watcher, 5, false), held.accepts(watcher, 6, false)];
    assert.deepEqual(accepted, [isShared, isRescued, false], `${ownBytes} of ${allBytes} bytes`);
  }
});

test('a full stream holds the fragments of a shared response, unless the memory for slow clients is used up', () => {
  for (const lacksMemory of [false, true]) {
    const { clock, hub, metrics, write, watch } = createHub({ heldBytesMax: 1e6, fragmentBytes: 100 });
    write({ k1: 'v'.repeat(60), k2: 'v'.repeat(60) });
    const { output, stream } = watch();
    output.long = { lacksMemory: () => lacksMemory, send: () => assert.fail(), fail: assert.ifError };
    stream.create(createRequest({ key: 'k', rangeEnd: 'l', startRevision: 2, fragment: true }));
    output.setBackpressure(true);
    clock.settle();
    assert.deepEqual([hub.heldBudget.bytes === 0, stream.fullSinceMs], [lacksMemory, 0]);
    output.setBackpressure(false);
    clock.settle();
    assert.deepEqual(received(output), ['1@2 created', '1@2 fragment k1@2', '1@2 k2@2']);
    assert.deepEqual([hub.heldBudget.bytes, stream.fullSinceMs], [0, Number.POSITIVE_INFINITY]);
    assert.equal(metrics.values.get('etcd_debugging_mvcc_events_total'), 2);
  }
});

test('a response is fragmented from the limit on, and its fragments stay below the limit', () => {
  const sizesAt = (fragmentBytes: number) => {
    const { write, watch } = createHub({ fragmentBytes });
    const { output } = watch({ fragment: true });
    write({ k1: 'v'.repeat(600), k2: 'v'.repeat(600), k3: 'v'.repeat(600) });
    return output.read().map(({ bytes }) => bytes);
  };
  // An event has 619 bytes, and a head has 10, or 12 in a fragment.
  assert.deepEqual([1868, 1867, 1251, 1250].map(sizesAt), [[1867], [1250, 629], [1250, 629], [631, 631, 629]]);
});

test('each request tells whether the stream has fewer than 128 waiting responses', () => {
  const { watch } = createHub();
  const { output, stream } = watch();
  output.capacity = 1;
  const requests = [
    () => stream.cancel(99),
    () => stream.requestProgress(),
    () => stream.create(createRequest({ startRevision: -1 })),
    () => stream.create(createRequest({ startRevision: 99 })),
    () => stream.requestProgress(),
    () => stream.cancel(0),
  ];
  for (let i = 0; i < 128; i++) assert.equal(stream.requestProgress(), true);
  assert.deepEqual(
    requests.map((request) => request()),
    [true, false, false, false, false, false],
  );
});

test('a stream may always have 4 KiB of watchers, and more until all watchers together exceed the limit', () => {
  // Each of these watchers takes 512 bytes.
  for (const [name, watcherBytesMax, count] of [
    ['no shared memory', 0, 8],
    ['one byte less than ten watchers take', 5119, 10],
    ['exactly what ten watchers take', 5120, 11],
  ] as const) {
    const { hub, watch } = createHub({ watcherBytesMax });
    const [created, fields] = [[] as unknown[], { key: 'abc', rangeEnd: 'xyz' }];
    let rejected = 0;
    const { stream } = watch(fields, { onCreated: (id) => created.push(id), onNoMemory: () => rejected++ });
    for (let i = 1; i < 12; i++) stream.create(createRequest(fields));
    assert.deepEqual([created, rejected, hub.watcherBytes], [[...Array(count).keys()], 12 - count, 512 * count], name);
  }
});

test('a stream has one timer for progress while a watcher needs it, with an interval of up to a tenth more', () => {
  const { clock, write, watch } = createHub({ progressIntervalMs: 1000 });
  const { output, stream } = watch();
  assert.equal(clock.timerCount, 0);
  for (const startRevision of [2, 3]) stream.create(createRequest({ progressNotify: true, startRevision }));
  const intervalMs = clock.nextTimerMs();
  assert.ok(intervalMs > 1000 && intervalMs < 1100);
  assert.equal(clock.timerCount, 1);
  write({ other: '' });
  clock.advance(intervalMs);
  assert.deepEqual(received(output), ['1@1 created', '2@1 created', '1@2']);
  assert.ok(Math.abs(clock.nextTimerMs() - intervalMs) < 1e-6);
  for (const id of [1, 2]) stream.cancel(id);
  clock.advance(1100);
  assert.equal(clock.timerCount, 0);
});

test('a closed hub leaves no timer, no pin and no stream', () => {
  const { clock, store, hub, metrics, write, watch } = createHub({ nearRevisions: 0 });
  const blocked = watch({ progressNotify: true });
  blocked.output.capacity = 1;
  for (let i = 0; i < 4; i++) write({ k: '' });
  store.close();
  store.compact(4);
  for (const startRevision of [2, 2, 4]) watch({ startRevision });
  const gauges = () =>
    ['watch_stream', 'watcher', 'slow_watcher'].map((name) => metrics.values.get(`etcd_debugging_mvcc_${name}_total`));
  assert.deepEqual([clock.timerCount, store.pins.oldestForWatchers(4), ...gauges()], [4, 2, 4, 4, 3]);
  hub.close();
  assert.deepEqual([clock.timerCount, store.pins.oldestForWatchers(4), ...gauges()], [0, 4, 0, 0, 0]);
});

test('only the single event of a single watcher is sent as a copy, and the output learns the watched key', (t) => {
  const { write, watch } = createHub();
  const { output } = watch();
  const [copies, sends] = [t.mock.method(output, 'sendCopy').mock, t.mock.method(output, 'send').mock];
  const value = 'v'.repeat(2000);
  write({ k1: value });
  write({ k1: value, k2: value });
  watch();
  write({ k1: value });
  const keysOf = ({ calls }: { calls: { arguments: unknown[] }[] }) => calls.map((call) => call.arguments.at(-1));
  assert.deepEqual([keysOf(copies), keysOf(sends).slice(1)], [['k'], ['k', 'k']]);
});
