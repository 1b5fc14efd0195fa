import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { blockedMsMax, frozenMsMin } from './kept-history.ts';
import { makeHeaderWriter } from './response-header.ts';
import { NaiveStore } from './testing/naive-store.ts';
import { createRequest, TestOutput } from './testing/watch-response.ts';
import { WatchHub } from './watch-hub.ts';

interface Lag {
  readonly events: number;
  readonly valueBytes: number;
  /** The watcher begins in the past, and has never been synced. */
  readonly resumes?: boolean;
  /** The stream has been full for this time when the compaction begins. */
  readonly fullMs?: number;
}

/** A caller waits for a compaction, while the client of a watcher does not read. Afterwards the client reads again. */
async function compactBeside({ events, valueBytes, resumes = false, fullMs = frozenMsMin }: Lag) {
  const [store, clock] = [new NaiveStore(), new ManualClock()];
  const deps = { history: store, clock, random: new SeededRandom(1), writeHeader: makeHeaderWriter(1n, 2n, () => 3) };
  const hub = new WatchHub(deps, { excessBytesMax: 1_000_000, batchBytesMax: 1000 });
  store.setObserver(hub);
  const output = Object.assign(new TestOutput(1), { acceptsExcess: true });
  const watch = () => hub.openStream(output).create(createRequest({ startRevision: 2 }));
  if (!resumes) watch();
  for (let i = 0; i < events; i++) store.put('foo', 'x'.repeat(valueBytes));
  if (resumes) watch();
  clock.advance(fullMs);
  store.compact(store.currentRevision);
  const wait = { clock, idleMsMax: 20_000, urgency: () => 'caller' as const, isStopped: () => false };
  const waited = store.pins.waitBelow(store.currentRevision, wait).then(() => clock.nowMs() - fullMs);
  await clock.advanceAsync(2 * blockedMsMax.caller);
  const responses = [...output.read(), ...output.read()];
  const received = responses.flatMap((response) => response.events).length;
  return { waitedMs: await waited, received, isCanceled: responses.some(({ canceled }) => canceled) };
}

test('a caller does not wait for a frozen watcher, which still gets a short backlog', async () => {
  const { waitedMs, ...result } = await compactBeside({ events: 100, valueBytes: 2000 });
  assert.deepEqual(result, { received: 100, isCanceled: false });
  assert.ok(waitedMs < 50, `${waitedMs} ms`);
});

test('a frozen watcher with a long backlog gets as many events as from etcd, and is canceled at once', async () => {
  const { waitedMs, received, isCanceled } = await compactBeside({ events: 900, valueBytes: 2000 });
  assert.ok(waitedMs < 50 && isCanceled && received >= 128, `${waitedMs} ms, ${received} events`);
});

test('a stream that has just become full gets a moment to drain', async () => {
  const { waitedMs } = await compactBeside({ events: 900, valueBytes: 2000, fullMs: 0 });
  assert.ok(waitedMs >= frozenMsMin && waitedMs < 2 * frozenMsMin, `${waitedMs} ms`);
});

for (const [name, lag] of [
  ['large values', { events: 100, valueBytes: 20_000 }],
  ['a watcher that resumes', { events: 900, valueBytes: 2000, resumes: true }],
] as const)
  test(`a caller waits if the memory cannot hold what etcd would keep: ${name}`, async () => {
    const { waitedMs, isCanceled } = await compactBeside(lag);
    assert.ok(isCanceled && waitedMs >= blockedMsMax.caller, `${waitedMs} ms`);
  });
