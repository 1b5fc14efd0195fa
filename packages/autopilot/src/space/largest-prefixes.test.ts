import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { type LogFields, SeededRandom, silentLogger, utf8ToBytes } from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import { openStore } from '@quorate/state-machine';
import { createMemoryBackend } from '@quorate/storage';
import { NoSpaceAlarms } from '../alarms/no-space-alarms.ts';
import { largestPrefixes } from './largest-prefixes.ts';
import type { SpaceKeeperDeps } from './space-keeper.ts';

/** Puts the keys in their order, with values of these sizes in kilobytes. */
async function storeWith(keys: readonly (readonly [key: string, kilobytes: number])[]) {
  const clock = new ManualClock({ turns: 'automatic' });
  const backend = createMemoryBackend({ clock });
  const store = await openStore({ backend, clock, random: new SeededRandom(1), logger: silentLogger });
  for (const [key, kilobytes] of keys) {
    store.begin();
    store.putRequest(
      etcdserverpb.PutRequest.create({ key: utf8ToBytes(key), value: new Uint8Array(kilobytes * 1000) }),
    );
    store.end();
  }
  // Each slice ends at its first look at the clock.
  clock.stepMs = 1_000;
  return { clock, store };
}

test('the five largest prefixes have up to two folders or the letters before a digit, and count only live data', async () => {
  const long = 'x'.repeat(64);
  const { store } = await storeWith([
    ['/registry/pods/a/b', 30],
    ['old/a', 90],
    ['old/a', 1],
    ['/registry/pods/c', 30],
    ['/registry/leaf', 50],
    ['1user12', 40],
    [`${long}/a`, 30],
    ['/plain', 20],
  ]);
  const expected = ['/registry/pods/ 60 kB', '/registry/ 50 kB', '1user… 40 kB', `${long} 30 kB`, '/plain 20 kB'];
  assert.deepEqual(await largestPrefixes(store, () => false), expected);
});

test('a scan in many slices counts each key once, and ends when it is cancelled', async () => {
  const { store } = await storeWith(
    Array.from({ length: 130 }, (_, i) => [`${i === 63 ? 'b' : 'a'}/${i}`, i === 63 ? 20 : 0]),
  );
  let slices = 0;
  const found = await largestPrefixes(store, () => ++slices < 0);
  assert.deepEqual([found[0], found.length, slices], ['b/ 20 kB', 2, 3]);
  assert.deepEqual(await largestPrefixes(store, () => true), []);
});

test('a full member names its largest prefixes once for each alarm, when no history is left', async () => {
  const { clock, store } = await storeWith([['a/b', 20]]);
  const state = { ids: [1n], historyBytes: 1 };
  const reports: unknown[] = [];
  const deps = double<SpaceKeeperDeps>({
    clock,
    quota: { bytes: 0 },
    history: { bytes: () => state.historyBytes },
    isStopped: () => false,
    log: { actor: 'autopilot' },
    logger: { error: (_: string, fields: LogFields) => reports.push(fields['largest-prefixes']) },
    member: { raft: {}, voterLimits: () => undefined, store: () => store, alarmedIds: () => state.ids },
  });
  const alarms = new NoSpaceAlarms(deps, { electionMs: 1_000 });
  const counts: number[] = [];
  for (const change of [{}, { historyBytes: 0 }, {}, { ids: [] }, { ids: [1n] }]) {
    Object.assign(state, change);
    await alarms.handle();
    counts.push(reports.length);
  }
  assert.deepEqual([counts, reports[0]], [[0, 1, 1, 1, 2], ['a/ 20 kB']]);
});
