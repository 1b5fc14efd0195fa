import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { blockedMsMax, rescueAfterMs } from './kept-history.ts';
import { makeHeaderWriter } from './response-header.ts';
import { NaiveStore } from './testing/naive-store.ts';
import { createRequest, type DecodedResponse, TestOutput } from './testing/watch-response.ts';
import { WatchHub } from './watch-hub.ts';

interface Lag {
  /** Each event has 2 KB, and the budget has room for about 500. */
  readonly events: number;
  /** The stream has been full for this time when the compaction begins. */
  readonly fullMs: number;
  /** The client reads one response at this interval. By default it reads nothing until the compaction has ended. */
  readonly readEveryMs?: number;
}

/** A caller waits for a compaction beside a watcher whose client is behind. */
async function compactBeside({ events, fullMs, readEveryMs }: Lag) {
  const [store, clock] = [new NaiveStore(), new ManualClock()];
  const deps = { history: store, clock, random: new SeededRandom(1), writeHeader: makeHeaderWriter(1n, 2n, () => 3) };
  const hub = new WatchHub(deps, { heldBytesMax: 1_000_000, batchBytesMax: 1000 });
  store.setObserver(hub);
  const output = new TestOutput(1);
  hub.openStream(output).create(createRequest());
  for (let i = 0; i < events; i++) store.put('foo', 'x'.repeat(2000));
  clock.advance(fullMs);
  store.compact(store.currentRevision);
  const wait = { clock, idleMsMax: 20_000, urgency: () => 'caller' as const, isStopped: () => false };
  const waited = store.pins.waitBelow(store.currentRevision, wait).then(() => clock.nowMs() - fullMs);
  const responses: DecodedResponse[] = [];
  for (let ms = 0; ms < 2 * blockedMsMax.caller; ms += readEveryMs ?? Infinity) {
    await clock.advanceAsync(readEveryMs ?? 2 * blockedMsMax.caller);
    responses.push(...output.read());
  }
  const heldBytes = hub.heldBudget.bytes;
  for (let more = output.read(); more.length > 0; more = output.read()) responses.push(...more);
  assert.equal(hub.heldBudget.bytes, 0);
  const isComplete = responses.flatMap((response) => response.events).length === events;
  assert.equal(isComplete, !responses.some(({ canceled }) => canceled));
  return { waitedMs: await waited, isComplete, heldBytes };
}

test('a caller does not wait for a frozen watcher, which still gets all its events', async () => {
  const { waitedMs, isComplete } = await compactBeside({ events: 400, fullMs: rescueAfterMs });
  assert.ok(isComplete && waitedMs < 50, `${waitedMs} ms`);
});

test('a caller waits only briefly for a slow watcher, which still gets all its events', async () => {
  const { waitedMs, isComplete } = await compactBeside({ events: 400, fullMs: 0, readEveryMs: 70 });
  assert.ok(isComplete && waitedMs >= rescueAfterMs && waitedMs < 2 * rescueAfterMs, `${waitedMs} ms`);
});

test('a watcher whose events do not fit keeps its time, and holds no memory after it', async () => {
  const { waitedMs, isComplete, heldBytes } = await compactBeside({ events: 900, fullMs: 0 });
  assert.ok(!isComplete && heldBytes === 0 && waitedMs >= blockedMsMax.caller, `${waitedMs} ms`);
});

test('the time that such a watcher has been frozen before the compaction counts', async () => {
  const { waitedMs, isComplete } = await compactBeside({ events: 900, fullMs: blockedMsMax.caller });
  assert.ok(!isComplete && waitedMs < 100, `${waitedMs} ms`);
});
