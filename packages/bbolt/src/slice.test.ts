import assert from 'node:assert/strict';
import { test } from 'node:test';
import { latin1ToBytes, MemoryDisk } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { copyChanges } from './copy-changes.ts';
import { Database } from './database.ts';
import { Slice } from './slice.ts';

test('a slice ends at each sixteenth step after half a millisecond, and a rest begins the next one', async () => {
  const clock = new ManualClock({ turns: 'automatic' });
  const slice = new Slice(clock);
  const spentSteps = () => Array.from({ length: 32 }, (_, i) => slice.spent() && i + 1).filter(Boolean);
  for (let round = 0; round < 2; round++) {
    clock.skip(0.25);
    assert.deepEqual(spentSteps(), []);
    clock.skip(0.25);
    assert.deepEqual(spentSteps(), [16, 32]);
    await slice.rest();
  }
});

test('each long work gives way to the event loop when its time is over, and not before', async () => {
  const name = latin1ToBytes('b');
  for (const stepMs of [0, 1]) {
    const deps = { disk: new MemoryDisk(), clock: new ManualClock({ turns: 'automatic' }) };
    const { clock } = deps;
    const defer = clock.defer.bind(clock);
    let turns = 0;
    clock.defer = (callback) => {
      turns++;
      defer(callback);
    };
    clock.stepMs = stepMs;
    const open = (path: string, checksums: boolean) => Database.open(deps, path, { pageSize: 1024, checksums });
    const [database, target] = [await open('/db', true), await open('/target', false)];
    const [empty, transaction] = [database.beginRead(), database.beginWrite()];
    const bucket = transaction.createBucket(name);
    for (let i = 0; i < 160; i++) bucket.put(latin1ToBytes(`${i}`), new Uint8Array(800));
    // Each entry has the number of its passes over the 160 leaves.
    const works: [number, () => Promise<unknown>][] = [
      [2, () => transaction.commit()],
      [1, () => database.check()],
      [1, () => database.findHoles(name)],
      [1, () => database.compactTo('/copy')],
      [1, () => open('/copy', false)],
      [2, () => copyChanges(empty, database.beginRead(), target, new Slice(clock))],
    ];
    for (const [passes, work] of works) {
      turns = 0;
      await work();
      assert.ok(stepMs === 0 ? turns === 0 : turns >= 10 * passes, `${work}: ${turns} turns`);
    }
  }
});
