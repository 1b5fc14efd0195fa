import assert from 'node:assert/strict';
import { test } from 'node:test';
import { concatBytes, latin1FromBytes, SeededRandom } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { blockedMsMax } from './kept-history.ts';
import { makeHeaderWriter } from './response-header.ts';
import { NaiveStore } from './testing/naive-store.ts';
import {
  type CreateFields,
  createRequest,
  type DecodedResponse,
  decodeResponse,
  nameOf,
  received,
  summarize,
  TestOutput,
} from './testing/watch-response.ts';
import { WatchHub } from './watch-hub.ts';
import type { WatchHubOptions } from './watch-hub-options.ts';
import type { WatchOutput } from './watch-output.ts';
import type { StreamOptions } from './watch-stream.ts';

interface Setup {
  options?: WatchHubOptions;
  stream?: StreamOptions;
  capacity?: number;
}

function start({ options = {}, stream: streamOptions = {}, capacity }: Setup = {}) {
  const store = new NaiveStore();
  const clock = new ManualClock();
  const writeHeader = makeHeaderWriter(1n, 2n, () => 3);
  const hub = new WatchHub({ history: store, clock, random: new SeededRandom(1), writeHeader }, options);
  store.setObserver(hub);
  const output = new TestOutput(capacity);
  const stream = hub.openStream(output, streamOptions);
  return { store, clock, hub, output, stream };
}

const countEvents = (output: TestOutput) => output.read().reduce((sum, each) => sum + each.events.length, 0);

/** Returns an output that is never full. */
const outputTo = (record: (head: Uint8Array, body: Uint8Array) => void): WatchOutput => ({
  send(head, body) {
    record(head, body);
    return true;
  },
  hasCapacity: () => true,
  onDrain() {},
});

const compactedText = 'etcdserver: mvcc: required revision has been compacted';

const emptyRange = '-1@1 created canceled "mvcc: watcher range is empty"';
const creates: [name: string, request: CreateFields, response: string][] = [
  ['on an empty store', {}, '0@1 created'],
  ['from a negative revision', { startRevision: -1 }, `-1@1 created canceled "${compactedText}"`],
  ['of [a, a)', { key: 'a', rangeEnd: 'a' }, emptyRange],
  ['of [b, a)', { key: 'b', rangeEnd: 'a' }, emptyRange],
  ['of foo to the end', { rangeEnd: '\0' }, '0@1 created'],
  ['of everything', { key: '\0', rangeEnd: '\0' }, '0@1 created'],
  ['with an empty key', { key: '' }, '0@1 created'],
  ['with an own id', { watchId: 77 }, '77@1 created'],
];
for (const [name, request, response] of creates) {
  test(`a create request ${name} gets the response: ${response}`, () => {
    const { output, stream } = start();
    stream.create(createRequest(request));
    assert.deepEqual(received(output), [response]);
  });
}

test('the encoded responses are equal to those of etcd', () => {
  const { store, output, stream } = start();
  const bytes: string[] = [];
  const send = output.send.bind(output);
  output.send = (head, body) => {
    bytes.push(Buffer.concat([head, body]).toString('hex'));
    return send(head, body);
  };
  stream.create(createRequest({ watchId: 5, prevKv: true }));
  store.put('foo', 'bar');
  store.delete('foo');
  assert.deepEqual(bytes, [
    // This is the created response with header {1, 2, revision 1, term 3} and watch_id 5.
    `0a080801100218012003${'1005'}${'1801'}`,
    // This response has one event with the kv { foo, 2, 2, 1, bar }.
    `0a080801100218022003${'1005'}${'5a12'}${'1210'}0a03666f6f1002180220012a03626172`,
    // This response has a DELETE with the kv { foo, mod 3 } and the previous kv.
    `0a080801100218032003${'1005'}${'5a1d'}${'0801'}${'1207'}0a03666f6f1803${'1a10'}0a03666f6f1002180220012a03626172`,
  ]);
});

test('the stream never assigns a watch id twice and rejects a requested id that is in use', () => {
  const { output, stream } = start();
  stream.create(createRequest({ watchId: 1 }));
  stream.create(createRequest());
  stream.create(createRequest());
  stream.create(createRequest({ watchId: 2 }));
  stream.cancel(0);
  stream.create(createRequest());
  stream.create(createRequest({ watchId: 1 }));
  assert.deepEqual(received(output), [
    '1@1 created',
    '0@1 created',
    '2@1 created',
    '-1@1 created canceled "mvcc: duplicate watch ID provided on the WatchStream"',
    '0@1 canceled',
    '3@1 created',
    '-1@1 created canceled "mvcc: duplicate watch ID provided on the WatchStream"',
  ]);
});

test('a watch below the compacted revision is created and then canceled, and its id stays in use', () => {
  const { store, clock, output, stream } = start();
  for (let i = 0; i < 4; i++) store.put('foo');
  store.compact(4);
  stream.create(createRequest({ startRevision: 3 }));
  clock.settle();
  assert.deepEqual(received(output), ['0@5 created', '0@0 canceled compact=4']);
  stream.create(createRequest({ watchId: 0 }));
  stream.requestProgress();
  assert.deepEqual(received(output), ['1@5 created']);
  stream.cancel(0);
  stream.requestProgress();
  assert.deepEqual(received(output), ['0@5 canceled', '-1@5']);
});

test('a watch from the compacted revision on receives a delete at that revision', () => {
  const { store, clock, output, stream } = start();
  store.put('foo');
  store.delete('foo');
  store.compact(3);
  store.put('foo');
  stream.create(createRequest({ startRevision: 3 }));
  clock.settle();
  assert.deepEqual(received(output), ['0@4 created', '0@4 -foo@3 foo@4']);
});

test('a watch from a future revision receives neither events nor progress before that revision', () => {
  const { store, output, stream } = start();
  stream.create(createRequest({ startRevision: 10 }));
  for (let i = 2; i <= 10; i++) {
    stream.requestProgress();
    store.put('foo');
  }
  stream.requestProgress();
  assert.deepEqual(received(output), ['0@1 created', '0@10 foo@10', '-1@10']);
});

test('1001 events of the history arrive as 1000 and 1, and each header ends before the next event', () => {
  const { store, clock, output, stream } = start();
  for (let i = 0; i < 1001; i++) store.put('foo');
  stream.create(createRequest({ startRevision: 2 }));
  clock.advance(10);
  const responses = output.read().slice(1);
  const sizes = responses.map((each) => `${each.events.length} at ${each.revision}`);
  assert.deepEqual(sizes, ['1000 at 1001', '1 at 1002']);
});

test('a transaction arrives as one response with its events in order', () => {
  const { store, output, stream } = start();
  stream.create(createRequest({ key: 'a', rangeEnd: 'z' }));
  store.write([
    { put: 'c', value: '1' },
    { put: 'a', value: '2' },
    { put: 'zz', value: '3' },
    { put: 'b', value: '4' },
  ]);
  assert.deepEqual(received(output), ['0@1 created', '0@2 c@2 a@2 b@2']);
});

test('a cancel of an unknown id gets no response, and a canceled watch receives no more events', () => {
  const { store, output, stream } = start();
  stream.create(createRequest());
  stream.cancel(5);
  stream.cancel(0);
  stream.cancel(0);
  store.put('foo');
  assert.deepEqual(received(output), ['0@1 created', '0@1 canceled']);
});

test('a progress request gets a response only when all watchers are synced', () => {
  const { store, clock, output, stream } = start();
  stream.requestProgress();
  assert.deepEqual(received(output), []);
  store.put('foo');
  stream.create(createRequest());
  stream.requestProgress();
  assert.deepEqual(received(output), ['0@2 created', '-1@2']);
  stream.create(createRequest({ startRevision: 1 }));
  stream.requestProgress();
  assert.deepEqual(received(output), ['1@2 created']);
  clock.settle();
  stream.requestProgress();
  assert.deepEqual(received(output), ['1@2 foo@2', '-1@2']);
});

test('filters remove puts or deletes, and unknown filters are ignored', () => {
  const { store, output, stream } = start();
  stream.create(createRequest({ filters: [0] }));
  stream.create(createRequest({ filters: [1] }));
  stream.create(createRequest({ filters: [7] }));
  stream.create(createRequest({ filters: [0, 1] }));
  output.read();
  store.put('foo');
  store.delete('foo');
  assert.deepEqual(received(output).sort(), ['0@3 -foo@3', '1@2 foo@2', '2@2 foo@2', '2@3 -foo@3']);
});

test('a rejected watch has the reason, and the permission check receives the range end as the client sent it', () => {
  const checked: string[] = [];
  const reason = 'rpc error: code = PermissionDenied desc = etcdserver: permission denied';
  const authorize = (key: Uint8Array, rangeEnd: Uint8Array) => {
    checked.push(`${latin1FromBytes(key)}..${latin1FromBytes(rangeEnd)}`);
    return rangeEnd.length > 0 ? reason : undefined;
  };
  const { output, stream } = start({ stream: { authorize } });
  stream.create(createRequest({ rangeEnd: '\0' }));
  stream.create(createRequest());
  // An empty key stands for the smallest key, and the check receives that one.
  stream.create(createRequest({ key: '' }));
  assert.deepEqual(received(output), [`-1@1 created canceled "${reason}"`, '0@1 created', '1@1 created']);
  assert.deepEqual(checked, ['foo..\0', 'foo..', '\0..']);
});

test('an event has no previous key-value when the key is new or the value is compacted', () => {
  const { store, clock, output, stream } = start();
  stream.create(createRequest({ prevKv: true }));
  store.put('foo');
  store.put('foo');
  store.delete('foo');
  store.put('foo');
  assert.deepEqual(received(output).slice(1), [
    '0@2 foo@2',
    '0@3 foo@3 (was foo@2)',
    '0@4 -foo@4 (was foo@3)',
    '0@5 foo@5',
  ]);
  store.compact(4);
  stream.create(createRequest({ prevKv: true, startRevision: 4 }));
  clock.settle();
  assert.deepEqual(received(output).slice(1), ['1@5 -foo@4 foo@5']);
});

test('a later event does not change a queued one, whatever its size and the number of its watchers', () => {
  for (const watchers of [1, 2]) {
    const { store, output, stream } = start();
    for (let i = 0; i < watchers; i++) stream.create(createRequest({ prevKv: true }));
    output.read();
    for (const [i, size] of [10, 600, 8000, 8000, 30_000, 31_000, 40_000, 10, 2000].entries())
      store.put('foo', String(i).repeat(size));
    const responses = output.read();
    assert.equal(responses.length, 9 * watchers);
    for (const [i, { events }] of responses.entries()) {
      const revision = 2 + Math.floor(i / watchers);
      assert.deepEqual(events[0]?.keyValue, store.keyValueAt('foo', revision));
      assert.deepEqual(events[0]?.previous, store.keyValueAt('foo', revision - 1));
    }
  }
});

test('a watcher receives a progress notification only if it had no events since the last one', () => {
  const { store, clock, output, stream } = start({ options: { progressIntervalMs: 100 } });
  stream.create(createRequest({ progressNotify: true }));
  stream.create(createRequest({ key: 'other' }));
  clock.advance(110);
  assert.deepEqual(received(output), ['0@1 created', '1@1 created', '0@1']);
  store.put('foo');
  clock.advance(110);
  assert.deepEqual(received(output), ['0@2 foo@2']);
  clock.advance(110);
  assert.deepEqual(received(output), ['0@2']);
  stream.cancel(0);
  received(output);
  clock.advance(1000);
  assert.deepEqual(received(output), []);
});

test('a large response is fragmented below the limit if the watcher requested fragments', () => {
  const limit = 290;
  const { store, output, stream } = start({ options: { fragmentBytes: limit } });
  stream.create(createRequest({ key: '\0', rangeEnd: '\0', fragment: true }));
  stream.create(createRequest({ key: '\0', rangeEnd: '\0' }));
  output.read();
  const value = 'x'.repeat(80);
  store.write(['a', 'b', 'c', 'd', 'e'].map((put) => ({ put, value })));
  store.write([{ put: 'f', value: 'x'.repeat(400) }]);
  store.write([
    { put: 'g', value: 'x'.repeat(400) },
    { put: 'h', value: '' },
  ]);
  const responses = output.read();
  assert.deepEqual(responses.filter((each) => each.watchId === 0).map(summarize), [
    '0@2 fragment a@2 b@2',
    '0@2 fragment c@2 d@2',
    '0@2 e@2',
    '0@3 f@3',
    '0@4 fragment g@4',
    '0@4 h@4',
  ]);
  assert.deepEqual(
    responses.filter((each) => each.watchId === 1).map((each) => each.events.length),
    [5, 1, 2],
  );
});

test('a watcher with a full output becomes unsynced and resumes where it stopped', () => {
  const { store, clock, output, stream } = start({ capacity: 2 });
  stream.create(createRequest());
  for (let i = 0; i < 5; i++) store.put('foo');
  stream.requestProgress();
  assert.equal(stream.isFull, true);
  assert.deepEqual(received(output), ['0@1 created', '0@2 foo@2']);
  store.put('foo');
  clock.settle();
  assert.deepEqual(received(output), ['0@7 foo@3 foo@4 foo@5 foo@6 foo@7']);
  store.put('foo');
  assert.deepEqual(received(output), ['0@8 foo@8']);
});

test('an unsynced watcher waits while all streams together exceed their limit and then resumes where it stopped', () => {
  const { store, clock, output, stream } = start();
  for (let i = 0; i < 5; i++) store.put('foo');
  output.setBackpressure(true);
  stream.create(createRequest({ startRevision: 3 }));
  clock.settle();
  assert.deepEqual(received(output), ['0@6 created']);
  store.put('foo');
  clock.settle();
  assert.deepEqual(received(output), []);
  output.setBackpressure(false);
  clock.settle();
  assert.deepEqual(received(output), ['0@7 foo@3 foo@4 foo@5 foo@6 foo@7']);
  store.put('foo');
  assert.deepEqual(received(output), ['0@8 foo@8']);
});

for (const [delay, expected] of [
  ['short', '0@6 foo@2 foo@3 foo@4 foo@5 foo@6'],
  ['long', '0@0 canceled compact=4'],
  ['in the way', '0@0 canceled compact=4'],
] as const) {
  test(`a compaction cancels a watcher with a full output unless its delay is short: ${delay}`, () => {
    const { store, clock, output, stream } = start();
    for (let i = 0; i < 5; i++) store.put('foo');
    output.setBackpressure(true);
    stream.create(createRequest({ startRevision: 2 }));
    clock.settle();
    store.compact(4);
    clock.advance(delay === 'long' ? 2 * blockedMsMax.none : blockedMsMax.none / 2);
    if (delay === 'in the way') store.pins.breakAll();
    output.setBackpressure(false);
    clock.advance(blockedMsMax.none);
    assert.deepEqual(received(output), ['0@6 created', expected]);
    assert.equal(store.pins.oldestForWatchers(4), 4);
  });
}

test('a watcher that catches up with each compaction gets its whole time again, although the pin never ends', () => {
  const { store, clock, output, stream } = start();
  stream.create(createRequest({}));
  for (let round = 0; round < 3; round++) {
    output.setBackpressure(true);
    for (let i = 0; i < 3; i++) store.put('foo');
    store.compact(store.currentRevision);
    clock.advance(0.6 * blockedMsMax.none);
    output.setBackpressure(false);
    clock.settle();
  }
  assert.equal(received(output).join().match(/foo@/g)?.length, 9);
});

test('a compaction spares the watchers in catch-up, but admits no new watcher below it', () => {
  const { store, clock, output, stream } = start();
  for (let i = 0; i < 3; i++) store.put('foo');
  stream.create(createRequest({ startRevision: 2 }));
  store.compact(4);
  stream.create(createRequest({ startRevision: 3 }));
  clock.settle();
  assert.deepEqual(received(output), ['0@4 created', '1@4 created', '1@0 canceled compact=4', '0@4 foo@2 foo@3 foo@4']);
});

test('a compaction spares a watcher whose output stays full, if it has missed no event', () => {
  const { store, clock, output, stream } = start({ capacity: 2, options: { revisionsPerBatchMax: 1 } });
  for (const key of ['foo', 'other', 'other', 'other']) store.put(key);
  stream.create(createRequest({ startRevision: 2 }));
  clock.settle();
  assert.equal(stream.blocked.size, 1);
  store.compact(5);
  clock.advance(2 * blockedMsMax.none);
  assert.equal(store.pins.oldestForWatchers(5), 5);
  assert.deepEqual(received(output), ['0@5 created', '0@2 foo@2']);
  store.put('foo');
  assert.deepEqual(received(output), ['0@6 foo@6']);
});

test('responses that wait for a full output keep their order, and many of them stop further requests', () => {
  const { output, stream } = start({ capacity: 1 });
  let isAccepting = true;
  let requests = 0;
  while (isAccepting && requests < 1000) {
    isAccepting = stream.create(createRequest());
    requests++;
  }
  assert.equal(requests, 129);
  assert.equal(stream.isBacklogged, true);
  const ids: number[] = [];
  for (let responses = output.read(); responses.length > 0; responses = output.read())
    ids.push(...responses.map((each) => each.watchId));
  assert.deepEqual(ids, [...Array(129).keys()]);
  assert.equal(stream.isBacklogged, false);
});

test('a closed stream sends nothing and leaves no watchers in the hub', () => {
  const { store, clock, output, stream, hub } = start({ options: { progressIntervalMs: 100 } });
  stream.create(createRequest({ progressNotify: true }));
  stream.create(createRequest({ key: 'a', rangeEnd: 'b', startRevision: 1 }));
  output.read();
  stream.close();
  stream.close();
  store.put('foo');
  clock.advance(1000);
  assert.deepEqual(received(output), []);
  assert.deepEqual([hub.watcherBytes, hub.states.synced.size, hub.states.waiting.size], [0, 0, 0]);
});

for (const [name, options, keysPerRevision] of [
  ['has read events and has not sent them', { changesPerSliceMax: 6 }, 1],
  ['has sent a part of its events', { changesPerSliceMax: 6, revisionsPerBatchMax: 2 }, 1],
  ['reads long revisions', { changesPerSliceMax: 2, changesPerStepMax: 2 }, 5],
] as const) {
  test(`a watcher gets each event once if a snapshot arrives while its catch-up ${name}`, () => {
    for (let turns = 1; turns <= 8; turns++) {
      const { store, clock, output, stream, hub } = start({ options });
      const keys = Array.from({ length: keysPerRevision }, (_, i) => `foo${i}`);
      const write = (target: NaiveStore) => target.write(keys.map((key) => ({ put: key, value: 'v' })));
      for (let i = 0; i < 30; i++) write(store);
      stream.create(createRequest({ key: 'foo', rangeEnd: 'fop', startRevision: 2 }));
      for (let i = 0; i < turns; i++) clock.turn();
      assert.equal(stream.syncedCount, 0);
      const snapshot = store.copy();
      write(snapshot);
      hub.restore(snapshot);
      clock.settle();
      assert.deepEqual(
        output.read().flatMap(({ events }) => events.map(({ keyValue }) => nameOf(keyValue))),
        Array.from({ length: 31 }, (_, i) => keys.map((key) => `${key}@${i + 2}`)).flat(),
        `after ${turns} turns`,
      );
    }
  });
}

test('watchers resume where they stopped after the snapshot of a leader', () => {
  const { store, clock, output, stream, hub } = start();
  stream.create(createRequest());
  stream.create(createRequest({ startRevision: 6 }));
  store.put('foo');
  const snapshot = new NaiveStore();
  for (let i = 0; i < 5; i++) snapshot.put('foo');
  hub.restore(snapshot);
  snapshot.setObserver(hub);
  clock.settle();
  snapshot.put('foo');
  assert.deepEqual(received(output).sort(), [
    '0@1 created',
    '0@2 foo@2',
    '0@6 foo@3 foo@4 foo@5 foo@6',
    '0@7 foo@7',
    '1@1 created',
    '1@6 foo@6',
    '1@7 foo@7',
  ]);
});

test('a long catch-up does not delay a short one', () => {
  const { store, clock, output, stream } = start({ options: { changesPerSliceMax: 100 } });
  for (let i = 0; i < 5000; i++) store.put('foo');
  stream.create(createRequest({ startRevision: 2 }));
  clock.skip(10);
  clock.turn();
  stream.create(createRequest({ startRevision: 4999 }));
  clock.turn();
  clock.turn();
  assert.deepEqual(received(output), ['0@5001 created', '1@5001 created', '1@5001 foo@4999 foo@5000 foo@5001']);
  clock.settle();
  assert.equal(countEvents(output), 5000);
});

test('watchers that need the same history share one scan of it', () => {
  const { store, clock, hub } = start();
  for (let i = 0; i < 500; i++) store.put('foo');
  let visits = 0;
  const read = store.readChanges.bind(store);
  store.readChanges = (from, to, visit) =>
    read(from, to, (...change) => {
      visits++;
      return visit(...change);
    });
  const outputs = Array.from({ length: 100 }, (_, i) => {
    const output = new TestOutput();
    hub.openStream(output).create(createRequest({ startRevision: 2 + i }));
    return output;
  });
  clock.settle();
  assert.ok(visits <= 510, `${visits} visits`);
  for (const [i, output] of outputs.entries()) assert.equal(countEvents(output), 500 - i);
});

test('a slice of catch-up ends when its time is over', () => {
  const { store, clock, output, stream } = start({ options: { revisionsPerBatchMax: 10 } });
  for (let i = 0; i < 2000; i++) store.put('foo');
  stream.create(createRequest({ startRevision: 2 }));
  clock.skip(10);
  clock.stepMs = 1;
  let most = 0;
  let total = 0;
  while (clock.hasDeferred) {
    clock.turn();
    const events = countEvents(output);
    most = Math.max(most, events);
    total += events;
  }
  assert.equal(total, 2000);
  // The clock advances by 1 ms per check, so two checks end a slice. There is one check per 64 visits, and each event
  // needs two visits.
  assert.ok(most <= 128, `${most} events in one slice`);
});

test('a response to many streams is encoded once', () => {
  const { store, hub } = start();
  const heads = new Set<Uint8Array>();
  const bodies = new Set<Uint8Array>();
  for (let i = 0; i < 50; i++) {
    const output = outputTo((head, body) => {
      heads.add(head);
      bodies.add(body);
    });
    hub.openStream(output).create(createRequest());
  }
  heads.clear();
  bodies.clear();
  store.put('foo', 'x'.repeat(5000));
  assert.deepEqual([heads.size, bodies.size], [1, 1]);
  assert.equal([...bodies][0]?.length, 5020);
});

for (const [name, startRevision] of [
  ['as it is written', 0],
  ['from the past', 2],
] as const) {
  test(`a large value is in memory once, whatever ranges watch it, when the event is ${name}`, () => {
    const { store, clock, hub } = start();
    const bodies = new Set<Uint8Array>();
    const responses: DecodedResponse[] = [];
    const write = () => store.put('foo', 'x'.repeat(20_000));
    if (startRevision !== 0) write();
    const requests: CreateFields[] = [{}, { rangeEnd: 'fop' }, { rangeEnd: 'g' }, { prevKv: true }, { fragment: true }];
    for (const each of requests) {
      const output = outputTo((head, body) => {
        if (body.length > 0) bodies.add(body);
        responses.push(decodeResponse(concatBytes([head, body])));
      });
      hub.openStream(output).create(createRequest({ ...each, startRevision }));
    }
    if (startRevision === 0) write();
    clock.settle();
    assert.equal(new Set([...bodies].map((body) => body.buffer)).size, 1);
    const events = responses.flatMap((response) => response.events);
    assert.equal(events.length, requests.length);
    for (const event of events) {
      assert.deepEqual([event.type, nameOf(event.keyValue), event.previous], [0, 'foo@2', undefined]);
      assert.ok(event.keyValue.length > 20_000);
    }
    // An event with a previous key-value does not share the memory, but it has the same bytes.
    responses.length = 0;
    write();
    clock.settle();
    const previous = responses.flatMap((response) => response.events).flatMap((event) => event.previous ?? []);
    assert.deepEqual([responses.length, previous.map(nameOf)], [requests.length, ['foo@2']]);
  });
}
