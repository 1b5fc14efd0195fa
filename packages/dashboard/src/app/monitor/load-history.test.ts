import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { LoadMember } from '@quorate/api';
import { double } from '@quorate/base/testing';
import { historyMs, LoadHistory } from './load-history.ts';

const reporting = (id: string, ...seconds: number[]) =>
  double<LoadMember>({
    id,
    state: 'reporting',
    load: { timeMs: 1_000 * Math.max(...seconds), history: seconds.map((second) => ({ timeMs: 1_000 * second })) },
  });
const counts = (history: LoadHistory, id?: string) =>
  history
    .moments(id)
    .map(({ timeMs, points }) => `${timeMs / 1_000}:${points.length}`)
    .join(' ');

test('a moment appears once all reporting members have it, and each point counts once', () => {
  const history = new LoadHistory();
  history.add([reporting('a', 2, 4, 6), reporting('b', 2, 4)], 6_000);
  assert.equal(counts(history), '2:2 4:2');
  history.add([reporting('a', 6), reporting('b', 6)], 6_000);
  assert.equal(counts(history), '2:2 4:2 6:2');
});

test('a dead member does not stop the plots, and leaves a gap in its own', () => {
  const history = new LoadHistory();
  history.add([reporting('a', 2), reporting('b', 2)], 2_000);
  history.add([reporting('a', 4, 6), { id: 'b', state: 'unreachable' } as LoadMember], 6_000);
  assert.equal(history.completeUntilMs, 6_000);
  history.add([reporting('a', 8), reporting('b', 8)], 8_000);
  assert.equal(counts(history), '2:2 4:1 6:1 8:2');
  assert.equal(counts(history, 'b'), '2:1 4:0 8:1');
});

test('the history has one hour', () => {
  const history = new LoadHistory();
  history.add([reporting('a', ...Array.from({ length: 2_000 }, (_, i) => 2 * (i + 1)))], 4_000_000);
  assert.equal(history.moments().length, historyMs / 2_000);
});

test('the points of members with wrong clocks match, also after a clock has jumped', () => {
  const history = new LoadHistory();
  history.add([reporting('a', 98, 100), reporting('ahead', 158, 160), reporting('behind', 38, 40)], 100_300);
  assert.deepEqual([counts(history), history.historyAfterMs], ['98:3 100:3', 40_000]);
  history.add([reporting('a', 102), reporting('ahead', 8, 10, 12), reporting('behind', 42)], 102_300);
  assert.deepEqual([counts(history), history.historyAfterMs], ['98:3 100:3 102:3', 12_000]);
  history.add([reporting('a', 104)], 50_300);
  assert.equal(counts(history), '50:1');
});
