import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Deferred, SliceScheduler } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { EntryType, emptyConfState } from '@quorate/raft';
import { ApplyQueue } from './apply-queue.ts';

const entriesOf = (...indexes: number[]) =>
  indexes.map((index) => ({ type: EntryType.Normal, term: index, index, data: new Uint8Array(0) }));
const snapshot = { data: new Uint8Array(0), metadata: { index: 7, term: 7, confState: emptyConfState } };

/** Each entry takes 3 ms, and entry 13 fails. */
function setUp() {
  const [clock, restored] = [new ManualClock(), new Deferred()];
  const events: string[] = [];
  const note = (event: string) => void events.push(event);
  const queue = new ApplyQueue<number>(
    {
      clock,
      slices: new SliceScheduler(clock),
      machine: {
        appliedIndex: 0,
        apply({ index }) {
          assert.notEqual(index, 13);
          clock.skip(3);
          return { idHigh: 0, idLow: 0, result: index };
        },
        applyConfChange: ({ index }) =>
          index === 1 ? undefined : { id: 0n, result: index, confState: emptyConfState },
        restore: () => restored.promise,
        batchApplied() {},
      },
      metrics: { installingSnapshot: (isInstalling) => note(`installing ${isInstalling}`) },
      proposer: {
        complete: (_high, _low, result) => note(`${result}`),
        completeConfChange: (_, result) => note(`change ${result}`),
      },
      onInstalled: () => note('installed'),
      onConfState: () => note('members'),
      onApplied: (term) => note(`term ${term}`),
      onCaughtUp: () => note('caught up'),
      onFatal: () => note('fatal'),
    },
    4,
  );
  const settled = () => clock.settleAsync().then(() => events.splice(0));
  return { queue, events, note, restored, settled };
}

test('entries beyond one slice are applied in later turns, in order with callbacks and further entries', async () => {
  const { queue, events, note, settled } = setUp();
  queue.add(entriesOf(1, 2).map((entry) => ({ ...entry, type: EntryType.ConfChange })));
  assert.deepEqual([events.splice(0), queue.isBusy], [['change 2', 'members', 'term 2'], false]);
  queue.add(entriesOf(3, 4, 5, 6, 7));
  queue.afterApplied(() => note('callback'));
  queue.add(entriesOf(8, 9));
  assert.deepEqual([events.splice(0), queue.isBusy], [['3', '4', 'term 4'], true]);
  const later = (await settled()).filter((event) => !event.startsWith('term'));
  assert.deepEqual([later, queue.isBusy], [['5', '6', '7', 'callback', '8', '9', 'caught up'], false]);
});

test('entries wait for a snapshot, and nothing is applied after a stop', async () => {
  for (const stops of [false, true]) {
    const { queue, restored, settled } = setUp();
    queue.addSnapshot(snapshot);
    queue.add(entriesOf(8));
    assert.deepEqual(await settled(), ['installing true', 'members']);
    if (stops) queue.stop();
    restored.resolve();
    await settled().then(async (events) => {
      const rest = stops ? [] : ['term 7', '8', 'term 8', 'caught up'];
      assert.deepEqual([...events, ...(await settled())], ['installed', 'installing false', ...rest]);
    });
  }
  const { queue, settled } = setUp();
  queue.add(entriesOf(1, 2, 3));
  queue.stop();
  assert.deepEqual(await settled(), ['1', '2', 'term 2']);
});

test('the failure of a queued entry or of a restore is fatal', async () => {
  const [applying, restoring] = [setUp(), setUp()];
  applying.queue.add(entriesOf(11, 12, 13));
  restoring.queue.addSnapshot(snapshot);
  restoring.restored.reject(new Error('failed'));
  assert.deepEqual([(await applying.settled()).at(-1), (await restoring.settled()).at(-1)], ['fatal', 'fatal']);
});
