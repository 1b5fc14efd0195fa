import assert from 'node:assert/strict';
import { test } from 'node:test';
import { all, codes, commands, examine, responder, textOf } from '../testing/examples.ts';

const failing = (...pairs: readonly (readonly [bigint, bigint])[]) => ({
  connections: { failing: pairs.map(([from, to]) => ({ from, to })), unwatched: [] },
});
const runsAt = (id: bigint, host: string) =>
  responder(id, { probes: { advertisedUrls: [`http://${host}:1`], failing: [] } });

test('a listed URL that no peer reaches is replaced by the URL that the member advertises', () => {
  const dead = failing([1n, 3n], [2n, 3n]);
  const diagnosis = examine([...all({}, [1n, 2n]), runsAt(3n, 'new')], dead);
  assert.deepEqual(codes(diagnosis), ['warning peers-not-connected 3,1,2']);
  assert.deepEqual(commands(diagnosis), ['c1:1,c2:1 member update 3 --peer-urls=http://new:1']);
  assert.deepEqual(commands(examine(all(), dead)), ['c1:1,c2:1 member update 3 --peer-urls=<its peer URLs>']);
  assert.deepEqual(commands(examine([...all({}, [1n, 2n]), runsAt(3n, 'p3')], dead)), []);
});

test('a listed URL that one peer reaches stays', () => {
  const diagnosis = examine([...all({}, [1n, 2n]), runsAt(3n, 'outdated')], failing([2n, 3n]));
  assert.match(textOf(diagnosis), /m2 does not reach m3 at http:\/\/p3:1/);
  assert.deepEqual(commands(diagnosis), []);
});

test('swapped members go back or first get placeholders, because the member list rejects a URL that is taken', () => {
  const swapped = failing([1n, 2n], [3n, 2n], [1n, 3n], [2n, 3n]);
  const diagnosis = examine([runsAt(1n, 'p1'), runsAt(2n, 'p3'), runsAt(3n, 'p2')], swapped);
  assert.match(textOf(diagnosis), /are swapped.*The directory that runs at http:\/\/p3:1 belongs to http:\/\/p2:1/s);
  assert.deepEqual(commands(diagnosis), [
    'c1:1 member update 3 --peer-urls=unix://moved-3:0',
    'c1:1 member update 2 --peer-urls=unix://moved-2:0',
    'c1:1 member update 2 --peer-urls=http://p3:1',
    'c1:1 member update 3 --peer-urls=http://p2:1',
  ]);
});

test('a member that has stopped during the examination is only reported as down', () => {
  const diagnosis = examine(all({ connected: [1n, 2n] }, [1n, 2n]), failing([1n, 3n], [2n, 3n]));
  assert.deepEqual(codes(diagnosis), ['warning member-down 3', 'warning no-failure-tolerated 3']);
});
