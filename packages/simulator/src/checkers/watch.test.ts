import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb, mvccpb } from '@quorate/api';
import { latin1FromBytes, latin1ToBytes } from '@quorate/base';
import type { History, WatchRecord } from '../history/history.ts';
import { compact, del, put, txn } from '../model/testing/requests.ts';
import { replayLog } from './replay.ts';
import { clone, HistoryBuilder } from './testing/history-builder.ts';
import { randomHistory } from './testing/random-history.ts';
import { checkWatches } from './watch.ts';
import { expectedEvents } from './watch-events.ts';

type Response = Partial<etcdserverpb.WatchResponse>;

/** The revisions are: 2 put a, 3 put b, 4 put a, 5 delete a and b, 6 put x, y and z, 7 put a. */
const builder = new HistoryBuilder()
  .entry(put('a', '1'))
  .entry(put('b', '1'))
  .entry(put('a', '2'))
  .entry(del('a', 'c'))
  .entry(txn([], [put('x', '1'), put('y', '1'), put('z', '1')]))
  .entry(put('a', '3'));
const replay = replayLog(builder.log);

const header = (revision: number) => etcdserverpb.ResponseHeader.create({ revision });

/** Returns all events of these revisions. */
function eventsOf(...revisions: number[]): mvccpb.Event[] {
  return revisions.flatMap((revision) => clone([...replay.model.eventsOf(revision)]));
}

/** Returns a response with all events of these revisions, with the last revision in the header. */
function eventsAt(...revisions: number[]): Response {
  return { events: eventsOf(...revisions), header: header(revisions.at(-1) ?? 0) };
}

const progress = (revision: number): Response => ({ header: header(revision) });

/** Returns a watch of all keys with previous values, created at revision 1; the fields override this. */
function watch(
  responses: readonly Response[],
  fields: Partial<etcdserverpb.WatchCreateRequest> = {},
  createdRevision = 1,
): WatchRecord {
  const all = { key: latin1ToBytes('\0'), rangeEnd: latin1ToBytes('\0'), prevKv: true };
  const created = { created: true, header: header(createdRevision) };
  const messages = [created, ...responses].map((response) =>
    etcdserverpb.WatchResponse.create({ watchId: 3, events: [], ...response }),
  );
  return {
    id: 1,
    client: 2,
    member: 'm1',
    request: etcdserverpb.WatchCreateRequest.create({ ...all, ...fields }),
    invokedMs: 0,
    responses: messages.map((message, i) => ({ atMs: i, message })),
    completeTo: 0,
  };
}

/** Returns the violation of a watch without the name of the watch. */
function problemOf(record: WatchRecord, of = replay): string | undefined {
  const history: History = { operations: [], watches: [record], log: [] };
  const [violation, ...others] = checkWatches(history, of);
  assert.equal(others.length, 0);
  const name = /^watch 1 \(client 2 at m1, (?:\[.*?\)|"[^"]*")(?: from \d+)?\) /;
  if (violation !== undefined) assert.match(violation.text, name);
  return violation?.text.replace(name, '').replace(/ \(at \d+ ms\)$/, '');
}

function withChangedEvent(revision: number, change: (event: mvccpb.Event) => void): WatchRecord {
  const response = eventsAt(revision);
  for (const event of response.events?.slice(0, 1) ?? []) change(event);
  const before = Array.from({ length: revision - 2 }, (_, i) => eventsAt(i + 2));
  return watch([...before, response]);
}

test('watches with all events pass', () => {
  const all = [2, 3, 4, 5, 6, 7].map((revision) => eventsAt(revision));
  assert.equal(problemOf({ ...watch(all), completeTo: Number.MAX_SAFE_INTEGER }), undefined);
  assert.equal(problemOf(watch([eventsAt(2, 3, 4), progress(4), eventsAt(5, 6), progress(6)])), undefined);
  assert.equal(problemOf(watch([eventsAt(6), eventsAt(7)], { startRevision: 6 }, 2)), undefined);
  assert.equal(problemOf(watch([eventsAt(7)], {}, 6)), undefined);
  const onlyB = { key: latin1ToBytes('b'), rangeEnd: latin1ToBytes('') };
  const [, deleteB] = eventsOf(5) as [mvccpb.Event, mvccpb.Event];
  assert.equal(
    problemOf(watch([eventsAt(3), progress(4), { events: [deleteB], header: header(5) }], onlyB)),
    undefined,
  );
  const { NOPUT, NODELETE } = etcdserverpb.FilterType;
  assert.equal(problemOf(watch([progress(3), eventsAt(5), progress(7)], { filters: [NOPUT] })), undefined);
  assert.equal(problemOf(watch([eventsAt(2, 3, 4), eventsAt(6, 7)], { filters: [NODELETE] })), undefined);
});

test('missing, repeated and unordered events are reported', () => {
  assert.equal(problemOf(watch([eventsAt(2), eventsAt(4)])), 'has the put of "a" at 4 before the put of "b" at 3');
  assert.equal(problemOf(watch([eventsAt(2), eventsAt(2)])), 'has the put of "a" at 2 again, after revision 2');
  assert.equal(
    problemOf(watch([eventsAt(2), eventsAt(3), eventsAt(2)])),
    'has the put of "a" at 2 again, after revision 3',
  );
  const response = eventsAt(2, 3, 4, 5);
  response.events = [...(response.events?.slice(0, 3) ?? []), ...(response.events?.slice(3).reverse() ?? [])];
  assert.equal(problemOf(watch([response])), 'has the delete of "b" at 5 before the delete of "a" at 5');
  const all = [2, 3, 4, 5, 6].map((revision) => eventsAt(revision));
  assert.equal(
    problemOf({ ...watch(all), completeTo: Number.MAX_SAFE_INTEGER }),
    'ended without the put of "a" at 7, although there was time',
  );
  assert.equal(problemOf({ ...watch(all), completeTo: 6 }), undefined);
});

test('events from before the start, or missing after it, are reported', () => {
  assert.equal(
    problemOf(watch([eventsAt(5), eventsAt(6)], { startRevision: 6 }, 2)),
    'has the delete of "a" at 5, from before its start at 6',
  );
  assert.equal(
    problemOf(watch([eventsAt(7)], { startRevision: 6 }, 2)),
    'has the put of "a" at 7 before the put of "x" at 6',
  );
  assert.equal(problemOf(watch([eventsAt(6)], {}, 6)), 'has the put of "x" at 6, from before its start at 7');
  assert.equal(
    problemOf(watch([progress(4)], { startRevision: 6 }, 4)),
    'has a progress notice of 4, before its start',
  );
});

test('a revision that is not delivered as a whole is reported', () => {
  const [x, y, z] = eventsOf(6) as [mvccpb.Event, mvccpb.Event, mvccpb.Event];
  const start = { startRevision: 6 };
  const part = { events: [x, y], header: header(6) };
  const rest = { events: [z], header: header(6) };
  assert.equal(problemOf(watch([part, rest], start)), 'has a response with only a part of revision 6');
  const parts = [{ ...part, fragment: true }, rest];
  assert.equal(problemOf(watch(parts, start)), 'has a fragmented response, which it did not request');
  assert.equal(problemOf(watch(parts, { ...start, fragment: true })), undefined);
  assert.equal(
    problemOf(watch([{ ...part, fragment: true }, progress(6), rest], { ...start, fragment: true })),
    'has a progress notice between the fragments of a response',
  );
});

test('a header that covers the events of a later response is reported', () => {
  const ahead = { ...eventsAt(2, 3), header: header(4) };
  assert.match(problemOf(watch([ahead, eventsAt(4, 5, 6)])) ?? '', /has a response of revision 4 before the put/);
});

test('a progress notice that arrives before its events is reported', () => {
  assert.equal(problemOf(watch([eventsAt(2), progress(3)])), 'has a progress notice of 3 before the put of "b" at 3');
  assert.equal(
    problemOf(watch([eventsAt(2), eventsAt(3), progress(2)])),
    'has a progress notice of 2 after revision 3',
  );
  assert.equal(problemOf(watch([progress(1)])), undefined);
  const all = eventsAt(2, 3, 4, 5, 6, 7);
  assert.equal(problemOf(watch([all, progress(8)])), 'has a progress notice of 8, but the last revision is 7');
});

test('events of other keys or with a filtered type are reported', () => {
  const onlyA = { key: latin1ToBytes('a'), rangeEnd: latin1ToBytes('') };
  assert.equal(problemOf(watch([eventsAt(2), eventsAt(3)], onlyA)), 'has the put of "b" at 3, which it does not watch');
  const { NOPUT } = etcdserverpb.FilterType;
  assert.equal(
    problemOf(watch([eventsAt(2)], { filters: [NOPUT] })),
    'has the put of "a" at 2, which it does not watch',
  );
});

test('an event with wrong content is reported', () => {
  const problem = (revision: number, change: (event: mvccpb.Event) => void) =>
    problemOf(withChangedEvent(revision, change));
  const kvOf = ({ kv }: mvccpb.Event) => kv as mvccpb.KeyValue;
  const value = latin1ToBytes('9');
  assert.equal(
    problem(2, (event) => Object.assign(kvOf(event), { value })),
    'has a wrong event for the put of "a" at 2: kv.value is "9", must be "1"',
  );
  assert.equal(
    problem(4, (event) => Object.assign(kvOf(event), { createRevision: 4 })),
    'has a wrong event for the put of "a" at 4: kv.createRevision is 4, must be 2',
  );
  assert.equal(
    problem(4, (event) => Object.assign(event, { prevKv: undefined })),
    'has a wrong event for the put of "a" at 4: prevKv is missing, must be "a"="1"@2',
  );
  assert.equal(
    problem(7, (event) => Object.assign(event, { prevKv: clone(event.kv) })),
    'has a wrong event for the put of "a" at 7: prevKv is "a"="3"@7, must be missing',
  );
  assert.equal(
    problem(4, (event) => Object.assign(event, { type: mvccpb.EventType.DELETE })),
    'has the delete of "a" at 4, which never happened',
  );
  assert.match(problemOf(watch([eventsAt(2, 3, 4)], { prevKv: false })) ?? '', /prevKv is "a"="1"@2, must be missing$/);
});

test('a wrong cancellation and messages after it are reported', () => {
  const compacted = replayLog(new HistoryBuilder().entry(put('a', '1')).entry(put('a', '2')).entry(compact(3)).log);
  const end = (compactRevision: number) => ({ canceled: true, compactRevision, header: header(0) });
  const from = (startRevision: number, revision: number) =>
    problemOf(watch([end(revision)], { startRevision }), compacted);
  assert.equal(from(2, 3), undefined);
  assert.equal(from(3, 3), 'was cancelled for the compaction at 3, but needed only 3 and later');
  assert.equal(from(1, 2), 'was cancelled for a compaction at 2, which never happened');
  assert.equal(problemOf(watch([{ canceled: true }])), undefined);
  assert.equal(problemOf(watch([{ canceled: true }, eventsAt(2)])), 'received a message after its end');
  assert.equal(problemOf(watch([{ created: true }])), 'was created a second time');
  assert.equal(problemOf(watch([{ ...eventsAt(2), watchId: 4 }])), 'received a response for watch id 4, its own is 3');
  assert.equal(problemOf(watch([{ ...progress(1), watchId: -1 }])), undefined);
  // A compacted previous value may be missing.
  const [event] = clone([...compacted.model.eventsOf(3)]) as [mvccpb.Event];
  const late = { events: [{ ...event, prevKv: undefined }], header: header(3) };
  assert.equal(problemOf(watch([late], { startRevision: 3 }), compacted), undefined);
});

test('a watch of a random history passes, and fails when one event is missing', () => {
  let removed = 0;
  for (let seed = 1; seed <= 50; seed++) {
    const history = randomHistory(seed, { operations: 40, watches: 4 });
    const all = replayLog(history.log);
    assert.deepEqual(checkWatches(history, all), [], `seed ${seed}`);
    for (const record of history.watches) {
      const at = record.responses.findIndex(({ message }) => message.events.length > 0);
      if (at < 0) continue;
      const responses = record.responses.map(({ atMs, message }, i) =>
        i === at ? { atMs, message: { ...message, events: message.events.slice(1) } } : { atMs, message },
      );
      const { key } = record.responses[at]?.message.events[0]?.kv ?? { key: latin1ToBytes('?') };
      const found = checkWatches({ ...history, watches: [{ ...record, responses }] }, all);
      assert.equal(found.length, 1, `seed ${seed}, ${latin1FromBytes(key)}`);
      removed += 1;
    }
    const [first] = history.watches as [WatchRecord];
    const created = first.responses[0]?.message.header?.revision ?? 0;
    assert.ok([...expectedEvents(all, first.request, created)].every(({ events }) => events.length > 0));
  }
  assert.ok(removed > 50);
});
