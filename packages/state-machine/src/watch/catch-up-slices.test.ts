// These tests cover how much catch-up reads, holds and sends before it pauses.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { finishSteps, type Steps } from '@quorate/base';
import { keyAt, numberedKeys } from '../mvcc/testing/test-store.ts';
import { createHub } from './testing/test-hub.ts';
import { createRequest, received, type TestOutput } from './testing/watch-response.ts';
import type { WatchHubOptions } from './watch-hub-options.ts';

/** Returns a hub that counts the changes of each read of the history. */
function start(options: WatchHubOptions) {
  const fixture = createHub(options);
  const { store, clock } = fixture;
  const [reads, read] = [[] as number[], store.readChanges.bind(store)];
  store.readChanges = (from, to, visit, fromSub) => {
    let count = 0;
    read(from, to, (...change) => visit(...change) && ++count > 0, fromSub);
    reads.push(count);
  };
  /** Runs all turns, and returns what `describe` says after each. */
  const turns = <Result>(describe: () => Result) => {
    const results: Result[] = [];
    while (clock.hasDeferred && results.length < 100) {
      clock.turn();
      results.push(describe());
    }
    return results;
  };
  return { ...fixture, reads, turns };
}

const sizesOf = (output: TestOutput) => output.read().map(({ events }) => events.length);

test('a slice makes a limited number of visits: one for each new watcher, each change and each group of a change', () => {
  const { write, watch, reads, turns } = start({ changesPerSliceMax: 6 });
  for (let i = 0; i < 8; i++) write({ k: '' });
  const watchers = Array.from({ length: 8 }, () => watch({ startRevision: 2 }));
  assert.deepEqual(
    turns(() => reads.splice(0).join()),
    ['', '2', '3', '3'],
  );
  for (const { output } of watchers) assert.deepEqual(sizesOf(output), [8]);
});

test('a slice reads the clock after each 64 visits', () => {
  const { clock, write, watch, reads, turns } = start({});
  for (let i = 0; i < 80; i++) write({ k: '' });
  watch({ startRevision: 2 });
  clock.stepMs = 10;
  assert.deepEqual(
    turns(() => reads.splice(0).join()),
    ['32', '32', '16'],
  );
});

test('a slice whose time is over reads one step of a long revision, or serves one group', () => {
  const { clock, write, watch, reads, turns } = start({ changesPerStepMax: 2 });
  write(numberedKeys(5));
  const watchers = [watch({ startRevision: 2 }), watch({ startRevision: 2, prevKv: true })];
  clock.stepMs = 10;
  const describe = () => {
    const parts = watchers.flatMap(({ output, stream }) => [
      ...sizesOf(output).map((size) => `send ${size}`),
      ...(stream.syncedCount === 1 ? ['synced'] : []),
    ]);
    return [...reads.splice(0).map((count) => `read ${count}`), ...parts].join(', ');
  };
  const expected = ['read 2, read 2', 'read 2', 'read 1', 'send 5', 'send 5', 'synced', 'synced, synced'];
  assert.deepEqual(turns(describe), expected);
});

test('a batch is sent when it has the limit of revisions or of bytes, and only whole revisions count as long', () => {
  // A key-value has 13 bytes, and counts with 16 more.
  for (const options of [{ revisionsPerBatchMax: 2 }, { batchBytesMax: 4 * 29 }]) {
    const { clock, write, watch, reads } = start({ ...options, changesPerStepMax: 2 });
    for (let i = 0; i < 5; i++) write(numberedKeys(2, () => ''));
    const { output } = watch({ startRevision: 2 });
    clock.settle();
    assert.deepEqual(
      [reads, sizesOf(output)],
      [
        [4, 4, 2],
        [4, 4, 2],
      ],
    );
  }
});

test('a response may exceed its size by 8 KiB, so that a small rest needs no response of its own', () => {
  for (const excess of [0, 1]) {
    const { clock, write, watch } = start({ batchBytesMax: 1000 });
    write({ k: '' });
    // The first key-value counts as 25 bytes, and this one as 28 more than its value.
    write({ k: 'v'.repeat(1000 + 8192 - 25 - 28 + excess) });
    const { output } = watch({ startRevision: 2 });
    clock.settle();
    assert.deepEqual(received(output), excess === 0 ? ['0@3 k@2 k@3'] : ['0@2 k@2', '0@3 k@3']);
  }
});

test('a step ends after 4 MiB of key-values, with the previous values only if a watcher needs them', () => {
  for (const prevKv of [false, true]) {
    const { clock, write, watch, reads } = start({});
    write(numberedKeys(3, () => 'v'.repeat(2_100_000)));
    write(numberedKeys(3));
    const { output } = watch({ startRevision: 3, prevKv });
    output.send = () => true;
    clock.settle();
    assert.deepEqual(reads, prevKv ? [2, 2, 1] : [3]);
  }
});

test('a scan sends its batches early when they have more than 8 MiB together', () => {
  const { clock, write, watch, reads } = start({ batchBytesMax: 1e9 });
  for (let i = 0; i < 5; i++) write({ k: 'v'.repeat(100_000) });
  const watchers = Array.from({ length: 42 }, (_, i) => watch({ startRevision: 2, rangeEnd: `l${i}` }));
  for (const { output } of watchers) output.send = () => true;
  clock.settle();
  assert.deepEqual(reads, [2, 2, 1]);
});

test('groups whose copies of a long revision do not fit together read it one after the other', () => {
  // Each event has 20 bytes.
  for (const [revisionBytesMax, passes] of [
    [240, 1],
    [239, 2],
    [80, 3],
  ] as const) {
    const { clock, write, watch, reads } = start({ changesPerStepMax: 2, revisionBytesMax });
    write({ k: '' });
    write(numberedKeys(4));
    const watchers = ['l', 'm', 'n'].map((rangeEnd) => watch({ startRevision: 2, rangeEnd }));
    for (const { output } of watchers)
      output.long = { lacksMemory: () => false, send: () => assert.fail(), fail: assert.ifError };
    clock.advance(100);
    for (const { output } of watchers) assert.deepEqual(sizesOf(output), [1, 4]);
    assert.equal(
      reads.reduce((sum, count) => sum + count),
      1 + passes * (2 + 4),
      `${revisionBytesMax} bytes`,
    );
  }
});

test('a long transaction moves 256 watchers to catch-up in a step, and no progress response overtakes its events', () => {
  const { clock, store, change, watch } = start({ progressIntervalMs: 1000 });
  const many = watch();
  for (let i = 0; i < 299; i++) many.stream.create(createRequest({ key: keyAt(0) }));
  const [last, future] = [watch({ progressNotify: true }), watch({ startRevision: 3 })];
  store.begin();
  change({ [keyAt(0)]: '' });
  store.suspend();
  store.resume();
  const steps = store.end() as Steps<void>;
  steps.next();
  assert.equal(many.stream.syncedCount, 300 - 255);
  last.stream.requestProgress();
  clock.advance(1100);
  finishSteps(steps);
  assert.equal(future.stream.syncedCount, 1);
  clock.settle();
  last.stream.requestProgress();
  assert.deepEqual([received(last.output), received(future.output)], [['0@2 k0000@2', '-1@2'], []]);
});

test('a long transaction leaves the watchers of other keys synced, and reads its keys in steps', (t) => {
  const { clock, store, hub, change, watch, reads } = start({ changesPerStepMax: 2 });
  const idle = watch({ key: 'idle', rangeEnd: '' });
  for (let i = 0; i < 1000; i++) idle.stream.create(createRequest({ key: `idle${i}`, rangeEnd: `idle${i}~` }));
  idle.output.read();
  const watchers = [0, 4].map((i) => watch({ key: keyAt(i), rangeEnd: '' }));
  const { mock } = t.mock.method(hub.states, 'becomeSynced');
  store.begin();
  change(numberedKeys(5));
  store.suspend();
  store.resume();
  finishSteps(store.end() as Steps<void>);
  assert.deepEqual([reads, idle.stream.syncedCount], [[1, 2, 2], 1001]);
  idle.stream.requestProgress();
  clock.settle();
  assert.deepEqual(
    [mock.callCount(), ...[idle, ...watchers].map(({ output }) => received(output).join())],
    [2, '-1@2', '0@2 k0000@2', '0@2 k0004@2'],
  );
});

test('the scan of new watchers of many quiet keys begins at the first change of these keys', () => {
  const { clock, write, watch, reads } = start({});
  write(numberedKeys(300));
  for (let i = 0; i < 400; i++) write(i === 390 ? { [keyAt(299)]: '' } : { other: '' });
  write({ m: '' });
  const watchers = [watch({ startRevision: 3 }), watch({ startRevision: 9, key: 'k0', rangeEnd: 'n' })];
  clock.settle();
  assert.deepEqual(
    [reads, ...watchers.map(({ output }) => received(output).join())],
    [[11], '0@403 k0299@393', '0@403 k0299@393 m@403'],
  );
});

test('a watcher without events since its start needs no scan, and a canceled watcher ends its scan', () => {
  const { clock, write, watch, reads } = start({ changesPerSliceMax: 3 });
  for (let i = 0; i < 8; i++) write({ k: '' });
  assert.equal(watch({ key: 'quiet', rangeEnd: '', startRevision: 2 }).stream.syncedCount, 1);
  const { stream } = watch({ startRevision: 2 });
  clock.turn();
  stream.cancel(0);
  clock.settle();
  assert.deepEqual(reads, [1]);
});
