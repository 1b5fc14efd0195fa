import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatSpreads, worseMeasures } from './figures.ts';

const etcd = {
  failedCalls: 1000,
  failedWaits: 0,
  endedWatches: 0,
  lostLeases: 1000,
  elections: 10,
  secondsWithoutWrite: 2,
  secondsInCalls: 300,
};

test('a total is worse only beyond the usual noise', () => {
  assert.deepEqual(worseMeasures({ ...etcd, failedCalls: 1100, lostLeases: 1050 }, etcd), []);
  assert.deepEqual(worseMeasures({ ...etcd, failedCalls: 2000, lostLeases: 1300 }, etcd), [
    'failed calls',
    'lost leases',
  ]);
});

test('further elections are worse unless the clients wait less', () => {
  assert.deepEqual(worseMeasures({ ...etcd, elections: 30 }, etcd), ['elections']);
  assert.deepEqual(worseMeasures({ ...etcd, elections: 30, secondsInCalls: 200 }, etcd), []);
});

test('the spread is the difference between equal clusters, divided by the root of the figure', () => {
  const step = [90, 110].map((lostLeases) => ({ ...etcd, lostLeases }));
  assert.match(formatSpreads([step, step]), /ended watches 0.00, lost leases 2.00/);
});
