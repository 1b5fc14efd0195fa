import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ByteSource, concatBytes, emptyBytes, finishSteps } from '@quorate/base';
import { bytesOf } from '../mvcc/encoded.ts';
import { brokenPinCode } from '../mvcc/pins.ts';
import { createStore, numberedKeys, throwDamage } from '../mvcc/testing/test-store.ts';
import { WatchFlags } from './event-batch.ts';
import { blockedMsMax } from './kept-history.ts';
import { LargeRevision } from './large-revision.ts';
import { createHub, createWatcher } from './testing/test-hub.ts';
import { WatchChecker } from './testing/watch-checker.ts';
import { type CreateFields, createRequest, decodeResponse, received, summarize } from './testing/watch-response.ts';
import { type StreamOptions, watchCancelReason } from './watch-stream.ts';

const value = 'v'.repeat(100);

/** Each revision with several changes is large. The test decides when the client has read a large response. */
function start(fields: CreateFields = {}, options: StreamOptions = {}, revisionBytesMax = 100) {
  const fixture = createHub({ changesPerStepMax: 1, revisionBytesMax, fragmentBytes: 200, batchBytesMax: 1e6 });
  fixture.write({ k1: value, k2: value });
  const log: string[] = [];
  const { output, stream } = fixture.watch(
    { startRevision: 2, ...fields },
    { onResume: () => log.push('resume'), ...options },
  );
  const state = { lacksMemory: false, finish: (_isOpen: boolean) => {} };
  output.long = {
    lacksMemory: () => state.lacksMemory,
    send(response, watchedKey) {
      log.push(`large ${watchedKey} ${summarize(decodeResponse(bytesOf(response)))}`);
      return new Promise((finish) => Object.assign(state, { finish }));
    },
    fail: (error) => log.push(`fail ${(error as { code?: string }).code}`),
  };
  /** Returns all that happens until the hub waits for the client. */
  const next = async (isOpen?: boolean) => {
    if (isOpen !== undefined) state.finish(isOpen);
    await fixture.clock.settleAsync();
    return [...log.splice(0), ...received(output)];
  };
  return { ...fixture, output, stream, state, next };
}

test('later responses wait for the last fragment of a large revision, which pins the history until then', async () => {
  const { store, write, stream, metrics, next } = start({ fragment: true, prevKv: true });
  assert.deepEqual(await next(), ['large k 0@2 fragment k1@2']);
  write({ k3: '' });
  assert.deepEqual([await next(true), stream.pinnedRevision], [['large k 0@2 k2@2'], 1]);
  assert.deepEqual(await next(true), ['resume', '0@3 k3@3']);
  assert.deepEqual([stream.pinnedRevision, stream.syncedCount], [Number.POSITIVE_INFINITY, 1]);
  assert.equal(metrics.values.get('etcd_debugging_mvcc_events_total'), 3);
  store.pins.breakAll();
  assert.deepEqual(await next(), []);
});

test('no response follows a large revision whose call has ended', async () => {
  const { write, stream, next } = start({ fragment: true });
  await next();
  write({ k3: '' });
  stream.cancel(0);
  assert.deepEqual(await next(false), ['resume']);
});

test('a stream that is full before or after a large revision continues when it has drained', async () => {
  const { write, output, next } = start();
  write({ k3: '' });
  output.setBackpressure(true);
  assert.deepEqual(await next(), []);
  output.setBackpressure(false);
  assert.deepEqual(await next(), ['large k 0@2 k1@2 k2@2']);
  output.setBackpressure(true);
  assert.deepEqual(await next(true), ['resume']);
  output.setBackpressure(false);
  assert.deepEqual(await next(), ['0@3 k3@3']);
});

test('a watcher that is canceled before the first fragment gets none', async () => {
  const { clock, stream, next } = start();
  clock.turn();
  stream.cancel(0);
  assert.deepEqual(await next(), ['resume', '0@2 canceled']);
});

test('a compaction that lacks room ends the call of a client that reads a large revision for a second', async () => {
  const { clock, store, write, next } = start();
  await next();
  write({ other: '' });
  void store.pins.waitBelow(3, { clock, idleMsMax: 20_000, urgency: () => 'room', isStopped: () => false });
  clock.skip(1000);
  assert.deepEqual(await next(), [`fail ${brokenPinCode}`]);
});

test('the time in which a client reads a large revision does not count against its later events', async () => {
  const { clock, store, write, next } = start();
  await next();
  for (const key of ['k3', 'k4']) write({ [key]: '' });
  store.close();
  store.compact(4);
  clock.advance(2 * blockedMsMax.none);
  assert.deepEqual(await next(true), ['resume', '0@4 k3@3 k4@4']);
});

const canceled = `0@2 canceled compact=3 "${watchCancelReason.damaged}"`;
const otherError = () => assert.fail('no damage');
for (const [name, fail, endsAtDamage, expected] of [
  ['a damaged page cancels its watcher', throwDamage, false, ['resume', canceled]],
  ['a damaged page ends its stream, if the server asks for that', throwDamage, true, ['resume']],
  ['another error fails its call', otherError, false, ['fail ERR_ASSERTION', 'resume']],
] as const) {
  test(`before a large revision is sent, ${name}`, async () => {
    const { backend, clock, stream, reportDamage, next } = start({}, { endsAtDamage: () => endsAtDamage });
    reportDamage();
    clock.turn();
    backend.getRevision = fail;
    assert.deepEqual(await next(), expected);
    stream.cancel(0);
    assert.deepEqual(await next(), []);
  });
}

test('without memory for slow clients, a single revision of more than 128 KiB is read while it is sent', async () => {
  const { clock, store, write, state, stream, next } = start({}, {}, Number.POSITIVE_INFINITY);
  await next();
  const isLarge = async () => {
    const [first] = await next();
    await next(true);
    return first?.startsWith('large');
  };
  // The key-value has 14 more bytes.
  const [fits, exceeds] = ['v'.repeat(128 * 1024 - 14), 'v'.repeat(128 * 1024 - 13)];
  write({ k3: exceeds });
  assert.equal(await isLarge(), false);
  state.lacksMemory = true;
  write({ k4: fits });
  assert.equal(await isLarge(), false);
  write({ k5: exceeds });
  assert.equal(await isLarge(), true);
  write({ k6: '' });
  await next();
  stream.create(createRequest({ key: 'k5', rangeEnd: 'l', startRevision: 2 }));
  assert.deepEqual(await next(), ['1@6 created', '1@6 k5@5 k6@6']);
  store.close();
  store.compact(5);
  await clock.advanceAsync(100);
  stream.create(createRequest({ key: 'k5', startRevision: 5 }));
  assert.deepEqual(await next(), ['2@6 created', '2@6 k5@5']);
});

test('the events of a large revision are those of its watcher, in reads of any size', () => {
  const { store, write } = createStore();
  write({ a: 'old', b: 'old', c: 'old'.repeat(6000), d: 'old' });
  write({ a: 'new', b: null, bb: 'new', c: 'new', d: null });
  const eventsOf = (init: Parameters<typeof createWatcher>[1], bytesMax: number) => {
    const watcher = Object.assign(createWatcher(3, init), { state: 'blocked' as const });
    const large = new LargeRevision(store, watcher, 3);
    const [fragment] = finishSteps(large.measure(Number.POSITIVE_INFINITY));
    const source: ByteSource = large.response(emptyBytes, fragment ?? assert.fail('no events')).reopen();
    const chunks: Uint8Array[] = [];
    for (let left = source.length; left > 0; left -= chunks.at(-1)?.length ?? 0)
      chunks.push(Buffer.from(source.read(bytesMax)));
    assert.ok(chunks.every(({ length }) => length <= bytesMax));
    return `${summarize(decodeResponse(concatBytes(chunks))).slice(4)} pins ${large.pin.revision}`;
  };
  const { previous, noPut, noDelete } = WatchFlags;
  for (const bytesMax of [25, 100_000]) {
    assert.equal(eventsOf({ key: 'b' }, bytesMax), '-b@3 pins 3');
    assert.equal(
      eventsOf({ key: 'b', end: 'd', flags: previous }, bytesMax),
      '-b@3 (was b@2) bb@3 c@3 (was c@2) pins 2',
    );
    assert.equal(eventsOf({ key: 'a', end: 'z', flags: noPut }, bytesMax), '-b@3 -d@3 pins 3');
    assert.equal(eventsOf({ key: 'a', end: 'z', flags: noDelete }, bytesMax), 'a@3 bb@3 c@3 pins 3');
  }
  store.close();
  store.compact(3);
  assert.equal(eventsOf({ key: 'a', flags: previous }, 100), 'a@3 pins 3');
});

test('the events are measured in steps of 128 changes or 256 KiB, and each fragment stays below the limit', () => {
  const measure = (count: number, valueLength: number, fragmentBytes: number, key = 'k') => {
    const { store, write } = createStore();
    write(numberedKeys(count, () => 'v'.repeat(valueLength)));
    const large = new LargeRevision(
      store,
      Object.assign(createWatcher(2, { key, end: 'z' }), { state: 'blocked' as const }),
      2,
    );
    const [steps, pin] = [large.measure(fragmentBytes), large.pin.hold(store.pins, 2)];
    for (let pauses = 0; ; pauses++) {
      pin.isUsed = false;
      const step = steps.next();
      if (step.done) return [pauses, step.value.map(({ firstSub, count }) => `${firstSub}+${count}`).join()];
      assert.equal(pin.isUsed, pauses > 0);
    }
  };
  // An event with a value of one byte has 20 bytes, and one with a long value has 25 more than the value.
  assert.deepEqual(measure(300, 1, 2000), [4, '0+99,99+99,198+99,297+3']);
  assert.deepEqual(measure(300, 1, 2001), [4, '0+100,100+100,200+100']);
  assert.deepEqual(measure(5, 128 * 1024 - 25, 1), [4, '0+1,1+1,2+1,3+1,4+1']);
  assert.deepEqual(measure(5, 128 * 1024, 1, 'other'), [4, '']);
});

test('random watchers receive each event once, although the memory has no room for their revisions', async () => {
  let largeCount = 0;
  for (let seed = 1; seed <= 5; seed++) {
    const checker = new WatchChecker(seed, true, true);
    await assert.doesNotReject(checker.run(300), `seed ${seed}`);
    largeCount += checker.largeCount;
  }
  assert.ok(largeCount > 10, `${largeCount} large responses`);
});
