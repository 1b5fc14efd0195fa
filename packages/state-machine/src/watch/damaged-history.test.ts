import assert from 'node:assert/strict';
import { test } from 'node:test';
import { finishSteps, type Steps } from '@quorate/base';
import { throwDamage } from '../mvcc/testing/test-store.ts';
import { createHub } from './testing/test-hub.ts';
import { received } from './testing/watch-response.ts';
import { watchCancelReason } from './watch-stream.ts';

const canceledAt = (revision: number) =>
  `0@${revision} canceled compact=${revision + 1} "${watchCancelReason.damaged}"`;

test('a damaged previous value ends only the watchers that have asked for it', () => {
  const { backend, hub, metrics, write, watch } = createHub();
  write({ k: 'old' });
  const watchers = [watch(), watch({ prevKv: true }), watch({ prevKv: true }, { endsAtDamage: () => true })];
  backend.getRevision = throwDamage;
  write({ k: 'new' });
  write({ k2: 'new' });
  for (const { stream } of watchers) stream.requestProgress();
  assert.deepEqual(
    watchers.map(({ output }) => received(output)),
    [['0@3 k@3', '0@4 k2@4', '-1@4'], [canceledAt(3)], []],
  );
  hub.close();
  assert.deepEqual([hub.hasWatchers, metrics.values.get('etcd_debugging_mvcc_slow_watcher_total')], [false, 0]);
});

test('a damaged page ends the watchers whose scan has reached it, but not a watcher that begins after it', () => {
  const { backend, clock, write, watch } = createHub();
  for (let i = 0; i < 4; i++) write({ k: '' });
  const range = backend.rangeRevisions.bind(backend);
  backend.rangeRevisions = (main, ...rest) => (main <= 3 ? throwDamage() : range(main, ...rest));
  let calls = 0;
  const ending = watch({ startRevision: 2 }, { endsAtDamage: () => ++calls > 0 });
  const watchers = [ending, ...[2, 3, 4].map((startRevision) => watch({ startRevision }))];
  clock.advance(200);
  write({ k: '' });
  const expected = [[], [canceledAt(5)], [canceledAt(5)], ['0@5 k@4 k@5', '0@6 k@6']];
  assert.deepEqual(
    watchers.map(({ output }) => received(output)),
    expected,
  );
  assert.deepEqual([calls, ending.stream.watcherCount], [1, 1]);
});

test('a long transaction whose changes are damaged ends all watchers, because any key may have changed', () => {
  const { backend, clock, store, change, watch } = createHub();
  const { output } = watch();
  store.begin();
  change({ k: '' });
  store.suspend();
  store.resume();
  backend.rangeRevisions = throwDamage;
  finishSteps(store.end() as Steps<void>);
  clock.settle();
  assert.deepEqual(received(output), [canceledAt(2)]);
});

test('another error than a damaged page is thrown, in a write and in catch-up', () => {
  const { backend, clock, write, watch } = createHub();
  write({ k: 'old' });
  watch({ prevKv: true });
  backend.getRevision = backend.rangeRevisions = () => assert.fail('other');
  assert.throws(() => write({ k: 'new' }), /other/);
  watch({ startRevision: 2 });
  assert.throws(() => clock.turn(), /other/);
});
