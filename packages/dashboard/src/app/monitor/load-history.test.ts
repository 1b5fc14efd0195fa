import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { LoadMember } from '@quorate/api';
import { historyMs, LoadHistory } from './load-history.ts';

const reporting = (id: string, ...seconds: number[]) =>
  ({
    id,
    state: 'reporting',
    load: { history: seconds.map((second) => ({ timeMs: 1_000 * second })) },
  }) as unknown as LoadMember;
const counts = (history: LoadHistory, id?: string) =>
  history
    .moments(id)
    .map(({ timeMs, points }) => `${timeMs / 1_000}:${points.length}`)
    .join(' ');

test('a moment appears once all reporting members have it, and each point counts once', () => {
  const history = new LoadHistory();
  history.add([reporting('a', 2, 4, 6), reporting('b', 2, 4)]);
  assert.equal(counts(history), '2:2 4:2');
  history.add([reporting('a', 6), reporting('b', 6)]);
  assert.equal(counts(history), '2:2 4:2 6:2');
});

test('a dead member does not stop the plots, and leaves a gap in its own', () => {
  const history = new LoadHistory();
  history.add([reporting('a', 2), reporting('b', 2)]);
  history.add([reporting('a', 4, 6), { id: 'b', state: 'unreachable' } as LoadMember]);
  assert.equal(history.completeUntilMs, 6_000);
  history.add([reporting('a', 8), reporting('b', 8)]);
  assert.equal(counts(history), '2:2 4:1 6:1 8:2');
  assert.equal(counts(history, 'b'), '2:1 4:0 8:1');
});

test('the history has one hour', () => {
  const history = new LoadHistory();
  history.add([reporting('a', ...Array.from({ length: 2_000 }, (_, i) => 2 * (i + 1)))]);
  assert.equal(history.moments().length, historyMs / 2_000);
});
