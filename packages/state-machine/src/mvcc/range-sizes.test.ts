import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { type Interval, latin1ToBytes, nextBelow, openEnd, SeededRandom } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { TestMachine } from '../apply/testing/test-machine.ts';
import { growthOf, type KeysSize, RangeSizes } from './range-sizes.ts';
import type { MvccStore } from './store.ts';
import { recordOverheadBytes } from './superseded-records.ts';

const { DeleteRangeRequest, PutRequest, RangeRequest } = etcdserverpb;

function readSize(store: MvccStore, { key, end }: Interval) {
  const rangeEnd = end === openEnd ? Uint8Array.of(0) : latin1ToBytes(end);
  const result = store.range(RangeRequest.create({ key: latin1ToBytes(key), rangeEnd }));
  assert.ok(typeof result !== 'string');
  return {
    keys: result.kvs.length,
    bytes: result.kvs.reduce((sum, { length }) => sum + recordOverheadBytes + length, 0),
  };
}

test('the sizes of ranges equal those of their records, although keys change while the ranges are counted', async () => {
  const clock = new ManualClock({ turns: 'automatic' });
  const machine = await TestMachine.open(clock);
  const { store } = machine;
  const random = new SeededRandom(1);
  const drawKey = () => latin1ToBytes(`k${nextBelow(random, 5_000)}`);
  const change = (count: number) => {
    for (let i = 0; i < count; i++) {
      const key = drawKey();
      if (i % 5 === 0) machine.propose({ deleteRange: DeleteRangeRequest.create({ key }) });
      else machine.propose({ put: PutRequest.create({ key, value: new Uint8Array(nextBelow(random, 200)) }) });
    }
  };
  change(4_000);
  // Each slice now ends after one or two steps.
  clock.stepMs = 1.5;
  const sizes = new RangeSizes(store);
  const all = { key: '\0', end: openEnd };
  const half = { key: 'k2', end: 'k7' };
  const [first] = sizes.track([all, { key: 'k1', end: 'k9' }]);
  assert.ok(first !== undefined && first.keys < store.keyCount);
  for (const intervals of [[all, half, half, { key: 'k50', end: 'k51' }], [half]]) {
    const tracked = sizes.track(intervals);
    for (let turn = 0; turn < 20; turn++) {
      change(50);
      if (turn === 1) store.compact(store.currentRevision);
      await clock.turnAsync();
    }
    assert.deepEqual(
      tracked.map(({ keys, bytes }) => ({ keys, bytes })),
      intervals.map((interval) => readSize(store, interval)),
    );
  }
});

test('the growth of a put is the change of the size that it causes, without a change of the lease', async () => {
  const machine = await TestMachine.open(new ManualClock({ turns: 'automatic' }));
  machine.propose({ leaseGrant: etcdserverpb.LeaseGrantRequest.create({ id: 2n ** 40n, ttl: 60 }) });
  const [size] = new RangeSizes(machine.store).track([{ key: 'k', end: 'l' }]);
  assert.ok(size !== undefined);
  const puts = [
    ['a new key', { value: new Uint8Array(100), lease: 2n ** 40n }],
    ['the same size again', { value: new Uint8Array(100), lease: 2n ** 40n }],
    ['a longer value', { value: new Uint8Array(300), lease: 2n ** 40n }],
    ['a shorter value with ignoreLease', { value: new Uint8Array(5), ignoreLease: true }],
    ['ignoreValue', { ignoreValue: true, lease: 2n ** 40n }],
    ['an empty value with ignoreLease', { ignoreLease: true }],
  ] as const;
  for (const [name, fields] of puts) {
    const put = PutRequest.create({ key: latin1ToBytes('k'), ...fields });
    const { keys, bytes }: KeysSize = size;
    const growth = growthOf(machine.store, put);
    machine.propose({ put });
    assert.deepEqual(
      [growth.keys, growth.bytes, growth.previousBytes],
      [size.keys - keys, size.bytes - bytes, bytes],
      name,
    );
  }
  assert.equal(growthOf(machine.store, PutRequest.create({ key: latin1ToBytes('k'), lease: 2n ** 62n })).bytes, 0);
});
