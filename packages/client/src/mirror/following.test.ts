import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';
import { services } from '@quorate/api';
import type { KeySelector } from '../key-selector.ts';
import { lost, statusOf, track } from '../testing/scripted-members.ts';
import { ScriptedStore } from '../testing/scripted-store.ts';
import { WatchMultiplexer } from '../watch/watch-multiplexer.ts';
import type { MirrorOptions } from './mirror.ts';

const { Range } = services.KV.methods;
const { Watch } = services.Watch.methods;

/** The keys `m/a`, `m/b` and `m/c` have the revisions 2, 3 and 4. */
async function setUp(options?: MirrorOptions) {
  const store = new ScriptedStore();
  for (const name of 'abc') store.put(`m/${name}`, name);
  const mirror = await store.run(store.client.mirror('m/', options));
  const seen: string[] = [];
  const unsubscribe = mirror.subscribe((changes) => {
    for (const { type, key, revision, previous } of changes) seen.push(`${type} ${key}@${revision} ${previous?.value}`);
  });
  const changes = (afterMs = 0) => store.advance(afterMs).then(() => seen.splice(0));
  store.exchanges.splice(0, store.exchanges.length, store.last(Watch));
  return { store, mirror, changes, unsubscribe };
}

test('a mirror sorts and selects its keys by their bytes', async () => {
  const store = new ScriptedStore();
  for (const name of ['\xff', 'b', '\xc3\xa4', 'ab', '\0', 'a']) store.put(name, 'v');
  const mirror = await store.run(store.client.mirror({ prefix: '' }));
  const keys = (selector: KeySelector) => Array.from(mirror.range(selector), ({ key }) => key);
  assert.deepEqual(keys({ prefix: '' }), ['\0', 'a', 'ab', 'b', 'ä', '\ufffd']);
  assert.deepEqual(
    [keys('a'), keys({ prefix: 'a' }), keys({ from: 'ab', to: 'ä' })],
    [['a'], ['a', 'ab'], ['ab', 'b']],
  );
  const has = ['ä', Uint8Array.of(0xff), '\ufffd', 'c'].map((key) => mirror.has(key));
  assert.deepEqual([has, mirror.size, mirror.revision], [[true, true, false, false], 6, 7]);
});

test('subscribers get each change with the previous entry, until they or the mirror have ended', async () => {
  const { store, mirror, changes, unsubscribe } = await setUp();
  store.put('m/a', 'new');
  store.delete('m/b');
  assert.deepEqual(await changes(), ['put m/a@5 a', 'delete m/b@6 b']);
  unsubscribe();
  const calls: string[] = [];
  mirror.subscribe(() => (calls.push('first') === 1 ? removeSecond() : void mirror.close()));
  const removeSecond = mirror.subscribe(() => calls.push('second'));
  mirror.subscribe(() => calls.push('third'));
  for (const name of 'def') store.put(`m/${name}`);
  assert.deepEqual([await changes(), calls, mirror.revision], [[], ['first', 'third', 'first'], 8]);
  assert.deepEqual([mirror.isFollowing, store.watched, store.warnings], [false, [], []]);
});

test('after a compaction subscribers get the differences by revision, and after a restore all keys', async () => {
  const { store, mirror, changes } = await setUp();
  store.isNotifying = false;
  store.put('m/d', 'd');
  store.delete('m/b');
  store.put('m/a', 'new');
  store.put('other');
  store.compactWatches();
  assert.deepEqual(await changes(), ['put m/d@5 undefined', 'put m/a@7 a', 'delete m/b@8 b']);
  store.clusterId = 8n;
  store.revision = 7;
  store.last(Watch).respond(lost);
  assert.equal(mirror.isFollowing, false);
  assert.deepEqual(await changes(50), ['put m/c@4 c', 'put m/d@5 d', 'put m/a@7 new']);
  assert.deepEqual([mirror.revision, mirror.isFollowing], [7, true]);
});

test('`waitFor` ends with the awaited change, or asks for progress after 50 ms, without a read', async () => {
  const { store, mirror, changes } = await setUp();
  const { signal } = new AbortController();
  await store.run(mirror.waitFor(4));
  const own = track(mirror.waitFor(5, { signal }));
  await store.advance(1);
  assert.equal(own.state, 'pending');
  store.put('m/a');
  await changes();
  assert.deepEqual([own.state, getEventListeners(signal, 'abort')], ['resolved', []]);
  store.put('other');
  const foreign = track(mirror.waitFor(6));
  await store.advance(49);
  assert.equal(foreign.state, 'pending');
  assert.deepEqual([await changes(1), foreign.state, mirror.revision, store.sent(Range)], [[], 'resolved', 6, []]);
  assert.deepEqual([store.warnings, await store.leftovers()], [[], 0]);
});

function loseLastPut(store: ScriptedStore): void {
  store.keys.set('m/c', { ...(store.keys.get('m/c') ?? assert.fail()), modRevision: 1 });
  store.revision = 1_000;
}

test('without progress `waitFor` reads the range twice a second, and accepts only an unchanged range', async () => {
  const cases: [name: string, (store: ScriptedStore) => void, string, number, string[]][] = [
    ['a put outside the range', (store) => store.put('other'), 'resolved', 5, ['a@100']],
    ['a put in the range', (store) => store.put('m/c'), 'UnavailableError', 4, ['a@100', 'a@600']],
    ['a delete in the range', (store) => store.delete('m/a'), 'UnavailableError', 4, ['a@100', 'a@600']],
    ['a restore that has lost the last put', loseLastPut, 'UnavailableError', 4, ['a@100', 'a@600']],
  ];
  for (const [name, change, ...expected] of cases) {
    const { store, mirror } = await setUp();
    store.isNotifying = false;
    change(store);
    const waiting = track(mirror.waitFor(5, { timeoutMs: 720 }));
    await store.advance(720);
    assert.deepEqual([waiting.state, mirror.revision, store.sent(Range)], expected, name);
  }
});

test('`waitFor` does not trust a revision while the mirror checks its history on a new stream', async () => {
  const { store, mirror } = await setUp();
  store.handle(Range, () => undefined);
  store.last(Watch).respond(lost);
  const [reached, ahead] = [4, 5].map((revision) => track(mirror.waitFor(revision, { timeoutMs: 200 })));
  await store.advance(199);
  assert.deepEqual([reached?.state, ahead?.state, store.sent(Range)], ['pending', 'pending', ['a@50']]);
  await store.advance(1);
  assert.deepEqual([reached?.state, ahead?.state], ['resolved', 'UnavailableError']);
  store.down.add('a');
  store.disconnect('a');
  await store.run(mirror.waitFor(4));
});

test('`waitFor` fails at once with its signal, and with the end or the failure of the mirror', async () => {
  const [own, ofMirror] = [new AbortController(), new AbortController()];
  const { store, mirror } = await setUp({ signal: ofMirror.signal });
  const [first, second] = [track(mirror.waitFor(9, { signal: own.signal })), track(mirror.waitFor(9))];
  own.abort(new Error('own'));
  await store.advance();
  assert.deepEqual([first.message, second.state], ['own', 'pending']);
  ofMirror.abort(new Error('mirror'));
  await store.advance();
  assert.deepEqual([second.message, store.watched, store.warnings], ['mirror', [], []]);
  const failed = await setUp({ signal: new AbortController().signal });
  failed.store.last(Watch).respond(statusOf('ErrGRPCPermissionDenied'));
  await failed.changes();
  await assert.rejects(failed.store.run(failed.mirror.waitFor(1)), { name: 'PermissionDeniedError' });
});

test('`updates` yields once for several changes, and ends with its loop or with the client', async () => {
  const { signal } = new AbortController();
  const { store, mirror } = await setUp({ signal });
  const [updates, other] = [mirror.updates(), mirror.updates()];
  const next = async () => (await store.run(updates.next())).value;
  assert.equal(await next(), 4);
  for (const name of 'de') store.put(`m/${name}`);
  await store.advance();
  assert.deepEqual([await next(), (await other.next()).value], [6, 6]);
  const [waiting, otherWaiting] = [track(updates.next()), track(other.next())];
  await store.advance();
  assert.equal(waiting.state, 'pending');
  await assert.rejects(store.run(updates.throw(new Error('stop'))), /stop/);
  assert.deepEqual([waiting.value?.done, otherWaiting.state], [true, 'pending']);
  assert.deepEqual([await store.leftovers(), otherWaiting.value?.done], [0, true]);
  assert.deepEqual([mirror.signal.aborted, getEventListeners(signal, 'abort')], [true, []]);
});

test('a change wakes only the calls of waitFor that wait for its revision', async (t) => {
  const { store, mirror } = await setUp();
  const waits = Array.from({ length: 50 }, (_, i) => track(mirror.waitFor(store.revision + 1 + i)));
  const { mock } = t.mock.method(WatchMultiplexer.prototype, 'requestProgress');
  for (const wait of waits) {
    assert.equal(wait.state, 'pending');
    store.put('m/a');
    await store.advance();
    assert.equal(wait.state, 'resolved');
  }
  assert.equal(mock.callCount(), 0);
});
