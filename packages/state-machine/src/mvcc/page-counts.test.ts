import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { latin1ToBytes } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { TestMachine } from '../apply/testing/test-machine.ts';

test('each page of a list has the count of its own revision and range, and only the first page scans the rest', async (t) => {
  const machine = await TestMachine.open(new NodeClock());
  const { store } = machine;
  for (let i = 100; i < 200; i++) machine.put(String(i), '');
  const old = store.currentRevision;
  for (const key of ['198', '199']) machine.delete(key);
  const finds = t.mock.method(store.index, 'findAt');
  const page = (from: string, to: string, revision: number) => {
    const [key, rangeEnd] = [latin1ToBytes(from), latin1ToBytes(to)];
    const result = store.range(etcdserverpb.RangeRequest.create({ key, rangeEnd, revision, limit: 10 }));
    return typeof result === 'string' ? result : [result.count, result.more];
  };
  for (let last = 99; last < 199; last += 10)
    assert.deepEqual(page(last === 99 ? '1' : `${last}\0`, '2', old), [199 - last, last < 189]);
  assert.equal(finds.mock.callCount(), 190);
  assert.deepEqual(page('109\0', '2', old + 1), [89, true]);
  assert.deepEqual(page('109\0', '115', old), [5, false]);
});
