import assert from 'node:assert/strict';
import { test } from 'node:test';
import { concatBytes } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { EventType, type StoreEvent } from '../mvcc/contract.ts';
import { RecordedMetrics } from '../mvcc/testing/recorded-metrics.ts';
import { EventBatch, WatchFlags } from './event-batch.ts';
import { ResponseEncoder } from './response-encoder.ts';
import { makeHeaderWriter } from './response-header.ts';
import { SendTimes } from './send-times.ts';
import { NaiveStore } from './testing/naive-store.ts';
import { decodeResponse, summarize } from './testing/watch-response.ts';

function start() {
  const [clock, metrics, store] = [new ManualClock(), new RecordedMetrics(), new NaiveStore()];
  clock.advance(9000);
  const times = new SendTimes(clock, metrics);
  const batch = new EventBatch(new ResponseEncoder(makeHeaderWriter(1n, 2n, () => 3)), times);
  return { clock, metrics, store, times, batch };
}

const eventOf = (length: number, isCreate: boolean): StoreEvent => {
  return { type: EventType.put, key: 'k', keyValue: new Uint8Array(length), isCreate };
};

test('each watcher gets the events of its filters with their own previous values, and its own id', () => {
  const { store, batch } = start();
  for (const key of ['a', 'b', 'a']) store.put(key);
  store.delete('b');
  store.put('a');
  const changes = store.changes.slice(2);
  const [events, revisions] = [changes.map(({ event }) => event), changes.map(({ revision }) => revision)];
  const { previous, noPut, noDelete } = WatchFlags;
  for (const known of [undefined, changes.map(({ event, revision }) => store.keyValueAt(event.key, revision - 1))]) {
    batch.begin(store, events, revisions, 9, known);
    const responseOf = (flags: number, id: number) => {
      batch.prepare(flags, id);
      return `${summarize(decodeResponse(concatBytes([batch.head, batch.tail])))}, ${batch.eventCount(flags)}`;
    };
    assert.equal(responseOf(previous | noDelete, 0), '0@9 a@4 (was a@2) a@6 (was a@4), 2');
    assert.equal(responseOf(previous | noPut, 0), '0@9 -b@5 (was b@3), 1');
    assert.equal(responseOf(previous | noPut, 1), '1@9 -b@5 (was b@3), 1');
    assert.deepEqual([batch.body(noPut | noDelete).length, batch.onlyRevision], [0, undefined]);
  }
  batch.begin(store, events.slice(0, 1), [4], 9);
  assert.equal(batch.onlyRevision, 4);
});

test('a body of up to 1 KiB follows its head, and a single key-value above 8 KiB is not copied', () => {
  const { store, batch } = start();
  const tailOf = (events: StoreEvent[], flags = 0) => {
    batch.begin(store, events, undefined, 2);
    batch.prepare(flags, 0);
    assert.equal(decodeResponse(concatBytes([batch.head, batch.tail])).events.length, events.length);
    return batch.tail === events[0]?.keyValue ? 'shared' : batch.tail.length;
  };
  // An event has six more bytes than its key-value.
  assert.deepEqual(
    [1018, 1019, 8192, 8193].map((length) => tailOf([eventOf(length, false)])),
    [0, 1025, 8198, 'shared'],
  );
  assert.deepEqual(
    [true, false].map((isCreate) => tailOf([eventOf(8193, isCreate)], WatchFlags.previous)),
    ['shared', 8199],
  );
  assert.equal(tailOf([eventOf(8193, true), eventOf(8193, true)]), 2 * 8199);
});

test('only a batch that may use the reused buffer has a transient response', () => {
  const { store, batch } = start();
  const isTransient = [false, true, false].map((usesScratch) => {
    batch.begin(store, [eventOf(2000, true)], undefined, 2);
    if (usesScratch) batch.useScratch();
    batch.prepare(0, 0);
    return batch.transientResponse() !== undefined;
  });
  assert.deepEqual(isTransient, [false, true, false]);
});

test('the responses of a batch share its time, and responses without events have their own times', () => {
  const { clock, metrics, store, times, batch } = start();
  const begins = [() => batch.begin(store, [], undefined, 2), () => batch.beginEncoded(0, new Uint8Array(1), 1, 2)];
  for (const [i, begin] of [...begins, ...begins].entries()) {
    begin();
    clock.advance(4000);
    if (i < 2) for (const events of [1, 3]) times.sent(events);
    batch.end();
  }
  times.control(() => clock.advance(500));
  times.progressRound(() => clock.advance(250));
  const names = [
    'watch_stream_duration',
    'watch_stream_duration_per_event',
    'control_stream_duration',
    'progress_duration',
  ];
  const observed = names.map((name) => metrics.observed.get(`etcd_debugging_server_watch_send_loop_${name}_seconds`));
  assert.deepEqual(observed, [[2, 2, 2, 2], [1, 1, 1, 1], [0.5], [0.25]]);
  assert.equal(metrics.values.get('etcd_debugging_mvcc_events_total'), 8);
});
