import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb, mvccpb } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import { Cancellation } from '@quorate/transport';
import type { ClientParts } from '../client-parts.ts';
import { CompactedError, PermissionDeniedError, UnavailableError } from '../errors.ts';
import { json, text, type ValueCodec } from '../keys/codecs.ts';
import { KeyValueReader } from '../keys/key-value.ts';
import { rootNamespace } from '../keys/namespace.ts';
import { Warnings } from '../warnings.ts';
import type { KeyEvent } from '../watch/key-event.ts';
import type { MultiplexedWatch } from '../watch/watch-multiplexer.ts';
import { Mirror, type MirrorOptions } from './mirror.ts';

const { RangeResponse, ResponseHeader } = etcdserverpb;

const value = utf8ToBytes('[2,1]');

function page(revision: number, keys: readonly string[], more = false): Uint8Array {
  const kvs = keys.map((key) => mvccpb.KeyValue.create({ key: utf8ToBytes(key), value, modRevision: revision }));
  return RangeResponse.encode(RangeResponse.create({ header: ResponseHeader.create({ revision }), kvs, more }));
}

/** Returns a mirror whose ranges get these responses. */
function setUpWith<Value>(codec: ValueCodec<Value>, responses: (Uint8Array | Error)[], options?: MirrorOptions) {
  const clock = new ManualClock();
  const watches: MultiplexedWatch[] = [];
  const send = async () => {
    const response = responses.shift() ?? assert.fail('the test has no further response');
    if (response instanceof Error) throw response;
    return response;
  };
  const warnings: string[] = [];
  const parts = {
    warnings: new Warnings((message) => warnings.push(message)),
    clock,
    closing: new Cancellation(),
    caller: { send, parts: { balancer: {} } },
    watches: { add: watches.push.bind(watches), remove() {} },
  };
  const mirror = new Mirror(
    double<ClientParts>(parts),
    new KeyValueReader(rootNamespace, codec),
    { prefix: '' },
    options,
  );
  const settle = async () => {
    for (let i = 0; i < 50; i++) await clock.advanceAsync(100);
  };
  return { mirror, watches, settle, warnings };
}

const setUp = (...responses: (Uint8Array | Error)[]) => setUpWith(text, responses);

test('a mirror holds and reports more keys than a function can take as arguments', async () => {
  const keys = Array.from({ length: 140_000 }, (_, i) => String(1_000_000 + i));
  const { mirror } = setUp(page(2, keys));
  let reported = 0;
  mirror.subscribe((changes) => {
    reported += changes.length;
  });
  await mirror.ready;
  assert.deepEqual([mirror.size, reported], [keys.length, keys.length]);
});

test('a mirror lists its keys again when a compaction or an outage interrupts the listing', async () => {
  const compacted = new CompactedError('compacted');
  const outage = new UnavailableError('no leader');
  const { mirror, watches, settle } = setUp(page(2, ['a']), page(5, ['b'], true), compacted, outage, page(9, ['c']));
  await settle();
  const seen: string[] = [];
  mirror.subscribe((changes) => seen.push(...changes.map(({ type, key }) => `${type} ${key}`)));
  watches[0]?.onFailed(compacted);
  await settle();
  assert.deepEqual([seen, mirror.revision], [['delete a', 'put c'], 9]);
});

test('a mirror fails if it reaches no cluster at its start', async () => {
  await assert.rejects(setUp(new UnavailableError('no endpoint')).mirror.ready, UnavailableError);
});

test('the updates of a mirror end with its error', async () => {
  const { mirror, watches, settle } = setUp(page(2, ['a']));
  await settle();
  const updates = mirror.updates();
  await updates.next();
  watches[0]?.onFailed(new PermissionDeniedError('denied'));
  await assert.rejects(updates.next(), PermissionDeniedError);
});

test('a mirror that has failed warns, and every read throws its error', async () => {
  const { mirror, watches, settle, warnings } = setUp(page(2, ['a']));
  await settle();
  watches[0]?.onFailed(new PermissionDeniedError('denied'));
  await settle();
  const reads = [
    () => mirror.get('a'),
    () => mirror.has('a'),
    () => mirror.size,
    () => [...mirror],
    () => mirror.range('a'),
  ];
  for (const read of [...reads, () => mirror.subscribe(() => {})]) assert.throws(read, PermissionDeniedError);
  await assert.rejects(mirror.waitFor(2), PermissionDeniedError);
  assert.deepEqual([mirror.isFollowing, mirror.revision, warnings.length], [false, 2, 1]);
  assert.match(warnings.join(), /^a mirror has failed.*denied/);
});

test('all reads return the same value by default, so that programs can compare and cache it', async () => {
  const { mirror } = setUpWith(json<number[]>(), [page(2, ['a'])]);
  await mirror.ready;
  for (const entry of [mirror.get('a'), ...mirror, ...mirror.range('a')])
    assert.equal(entry?.value, mirror.get('a')?.value);
});

test('a reader can change neither a shared value nor its entry', async () => {
  const { mirror } = setUpWith(json<number[]>(), [page(2, ['a'])]);
  await mirror.ready;
  const entry = mirror.get('a') ?? assert.fail();
  assert.throws(() => entry.value.sort(), TypeError);
  assert.throws(() => Object.assign(entry, { value: [] }), TypeError);
  assert.deepEqual(mirror.get('a')?.value, [2, 1]);
});

test('readers share dates, maps and sets, and cannot change them', async () => {
  const decode = () => ({ at: new Date(5), users: new Map([['a', { roles: new Set(['reader']) }]]) });
  const { mirror } = setUpWith({ encode: () => value, decode }, [page(2, ['a'])]);
  await mirror.ready;
  const shared = mirror.get('a')?.value ?? assert.fail();
  const user = shared.users.get('a') ?? assert.fail();
  for (const change of [
    () => shared.at.setUTCHours(1),
    () => shared.users.delete('a'),
    () => user.roles.add('root'),
    () => Object.assign(user, { roles: [] }),
  ])
    assert.throws(change, TypeError);
  assert.equal(mirror.get('a')?.value, shared);
  assert.deepEqual(shared, decode());
});

test('each reader gets its own value if freezing would not protect it', async () => {
  const decode = (bytes: Uint8Array) => ({ list: [Uint8Array.of(bytes.length)] });
  const { mirror } = setUpWith({ encode: () => value, decode }, [page(2, ['a'])]);
  await mirror.ready;
  mirror.get('a')?.value.list[0]?.fill(0);
  assert.deepEqual(mirror.get('a')?.value, decode(value));
});

test('a loop continues after its last key when the mirror has read all keys again', async () => {
  const { mirror, watches, settle } = setUp(page(2, ['b', 'c', 'd']), page(9, ['a', 'b', 'd', 'e']));
  await settle();
  const seen: string[] = [];
  for (const { key } of mirror) {
    if (seen.push(key) > 1) continue;
    watches[0]?.onFailed(new CompactedError('compacted'));
    await settle();
  }
  assert.deepEqual(seen, ['b', 'd', 'e']);
});

test('with copyValues, a reader that sorts its list changes the list of no other reader', async () => {
  const { mirror } = setUpWith(json<number[]>(), [page(2, ['a'])], { copyValues: true });
  await mirror.ready;
  const held = mirror.get('a');
  for (const entry of [mirror.get('a'), ...mirror, ...mirror.range('a'), ...mirror.range({ prefix: '' })]) {
    assert.deepEqual(entry?.value, [2, 1]);
    entry.value.sort();
    assert.deepEqual(entry.value, [1, 2]);
  }
  for (const entry of [held, mirror.get('a')]) assert.deepEqual(entry?.value, [2, 1]);
});

test('with copyValues, a subscriber that changes its changes affects neither other subscribers nor the mirror', async () => {
  const { mirror, watches, settle } = setUpWith(json<number[]>(), [page(2, ['a', 'b']), page(9, ['a', 'b'])], {
    copyValues: true,
  });
  await settle();
  const seen: string[] = [];
  for (let i = 0; i < 2; i++) {
    mirror.subscribe((changes) => {
      seen.push(changes.map(({ key, previous, current }) => `${key} ${previous?.value} ${current?.value}`).join('; '));
      for (const { previous, current } of (changes as KeyEvent<number[]>[]).reverse()) {
        previous?.value.sort();
        current?.value.sort();
      }
    });
  }
  watches[0]?.onFailed(new CompactedError('compacted'));
  await settle();
  assert.deepEqual(seen, ['a 2,1 2,1; b 2,1 2,1', 'a 2,1 2,1; b 2,1 2,1']);
  assert.deepEqual(mirror.get('a')?.value, [2, 1]);
});
