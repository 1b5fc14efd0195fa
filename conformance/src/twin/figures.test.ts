import assert from 'node:assert/strict';
import { test } from 'node:test';
import { worseMeasures } from './figures.ts';

const etcd = {
  failedCalls: 100,
  endedWatches: 0,
  lostLeases: 0,
  elections: 0,
  secondsWithoutWrite: 2,
  secondsInCalls: 300,
};

test('a figure is worse only beyond the usual noise', () => {
  assert.deepEqual(worseMeasures({ ...etcd, failedCalls: 140, secondsWithoutWrite: 3 }, etcd), []);
  assert.deepEqual(worseMeasures({ ...etcd, failedCalls: 200, endedWatches: 1 }, etcd), [
    'failed calls',
    'ended watches',
  ]);
});

test('a further election is worse unless the clients wait less', () => {
  assert.deepEqual(worseMeasures({ ...etcd, elections: 1 }, etcd), ['elections']);
  assert.deepEqual(worseMeasures({ ...etcd, elections: 1, secondsInCalls: 200 }, etcd), []);
});
