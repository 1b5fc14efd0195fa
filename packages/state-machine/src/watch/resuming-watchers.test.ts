// These tests count the changes that catch-up reads for watchers that are behind.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { makeHeaderWriter } from './response-header.ts';
import { NaiveStore } from './testing/naive-store.ts';
import { createRequest, TestOutput } from './testing/watch-response.ts';
import { WatchHub } from './watch-hub.ts';
import type { WatchHubOptions } from './watch-hub-options.ts';

const revisions = 20_000;
const fewRevisions = 200;
const keys = 200;
/** Returns a revision of the history. Consecutive numbers give distant revisions. */
const scattered = (i: number) => 2 + ((i * 7919) % revisions);

/** The history changes the keys `0` to `199` in turns, and then the key `quiet`. One turn reads 1,000 changes. */
function start(options: WatchHubOptions = {}, length = revisions) {
  const [store, clock] = [new NaiveStore(), new ManualClock()];
  for (let i = 0; i < length; i++) store.put(`${i % keys}`);
  store.put('quiet');
  const deps = { history: store, clock, random: new SeededRandom(1), writeHeader: makeHeaderWriter(1n, 2n, () => 3) };
  const hub = new WatchHub(deps, { changesPerSliceMax: 1000, ...options });
  store.setObserver(hub);
  let visits = 0;
  const read = store.readChanges.bind(store);
  store.readChanges = (from, to, visit) => read(from, to, (...change) => ++visits > 0 && visit(...change));
  const open = (capacity?: number) => {
    const output = new TestOutput(capacity);
    return { output, stream: hub.openStream(output) };
  };
  const watch = (key: string, startRevision: number) => {
    const { output, stream } = open();
    stream.create(createRequest({ key, startRevision }));
    return output;
  };
  /** Runs turns of one millisecond. */
  const run = (turns: number) => {
    for (let i = 0; i < turns; i++) {
      clock.skip(1);
      clock.turn();
    }
  };
  return { store, clock, hub, open, watch, run, passes: () => visits / revisions };
}

const countEvents = (output: TestOutput): number => output.read().reduce((sum, { events }) => sum + events.length, 0);

for (const count of [10, 2000])
  test(`${count} watchers that resume from different revisions cost about one pass over the history`, () => {
    const { watch, run, passes } = start();
    const outputs = Array.from({ length: count }, (_, i) => {
      if (i % Math.ceil(count / 20) === 0) run(1);
      return watch('quiet', scattered(i + 1));
    });
    run(200);
    assert.deepEqual(new Set(outputs.map(countEvents)), new Set([1]));
    assert.ok(passes() < 1.5, `${passes()} passes`);
  });

test('watchers that arrive for two seconds cost fewer passes than etcd has rounds', () => {
  const { watch, run, passes } = start();
  const outputs = Array.from({ length: 200 }, (_, i) => {
    run(10);
    return watch('quiet', scattered(i));
  });
  run(300);
  assert.deepEqual(new Set(outputs.map(countEvents)), new Set([1]));
  assert.ok(passes() < 20, `${passes()} passes`);
});

for (const distance of [10, 2000])
  test(`a watcher that is ${distance} revisions behind does not wait for one that is far behind`, () => {
    const { watch, run } = start();
    const [far, near] = [watch('quiet', 2), watch('quiet', revisions - distance)];
    run(12);
    assert.deepEqual([far, near].map(countEvents), [0, 1]);
  });

test('a new watcher waits for only one round, although a shorter round has begun meanwhile', () => {
  const { watch, run } = start();
  watch('quiet', revisions - 7500);
  run(20);
  const output = watch('quiet', revisions - 2000);
  run(88);
  assert.equal(countEvents(output), 0);
  // The pause after this round lasts longer than the pause after the first one.
  watch('quiet', revisions - 900);
  run(12);
  assert.equal(countEvents(output), 1);
});

test('a watcher does not wait for the history of one that has left its scan', () => {
  const { open, watch, run, passes } = start({ revisionsPerBatchMax: 1 });
  open(1).stream.create(createRequest({ key: '0', startRevision: 2 }));
  const later = watch('quiet', 0.75 * revisions);
  run(100);
  assert.equal(countEvents(later), 1);
  assert.ok(passes() < 0.3, `${passes()} passes`);
});

test('the watchers of one stream share a pass, although their responses do not fit into the stream', () => {
  const { hub, open, run, passes } = start({ heldBytesMax: 32_000_000 });
  const { output, stream } = open(4);
  for (let key = 0; key < keys; key++) {
    stream.create(createRequest({ key: `${key}`, startRevision: 2 }));
    output.read();
  }
  let events = 0;
  for (let turn = 0; turn < 200; turn++) {
    run(1);
    events += countEvents(output);
  }
  assert.deepEqual([events, hub.heldBudget.bytes], [revisions, 0]);
  assert.ok(passes() < 1.1, `${passes()} passes`);
});

test('a full stream holds one response for each watcher, and a sixteenth of the budget', () => {
  const heldBytes = (heldBytesMax: number) => {
    const { hub, open, run } = start({ heldBytesMax, revisionsPerBatchMax: 10 });
    const { stream } = open(1);
    for (let key = 0; key < keys; key++) stream.create(createRequest({ key: `${key}`, startRevision: 2 }));
    run(200);
    const { bytes } = hub.heldBudget;
    stream.close();
    assert.equal(hub.heldBudget.bytes, 0);
    return bytes;
  };
  // A response with ten events has about 230 bytes.
  assert.equal(Math.round(heldBytes(32_000_000) / keys / 100), 2);
  assert.equal(Math.round(heldBytes(160_000) / 1000), 10);
});

test('the first watcher at a compacted revision is refused at once, and a loop of them ten times a second', () => {
  const { store, watch, run } = start({}, fewRevisions);
  store.compact(100);
  const isRefused = (output: TestOutput) => output.read().some(({ compactRevision }) => compactRevision === 100);
  assert.ok(isRefused(watch('quiet', 2)));
  let refusals = 0;
  for (let turn = 0, output = watch('quiet', 2); turn < 1000; turn++) {
    run(1);
    if (!isRefused(output)) continue;
    refusals++;
    output = watch('quiet', 2);
  }
  assert.equal(refusals, 10);
});

test('a watcher that waits for its refusal gets no progress response, and none after its cancellation', () => {
  const { store, open, watch, run } = start({}, fewRevisions);
  store.compact(100);
  watch('quiet', 2);
  const { output, stream } = open();
  stream.create(createRequest({ startRevision: 2 }));
  stream.requestProgress();
  stream.cancel(0);
  run(200);
  assert.deepEqual(
    output.read().map(({ created, canceled, compactRevision }) => [created, canceled, compactRevision]),
    [
      [true, false, 0],
      [false, true, 0],
    ],
  );
});
