import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';
import { services } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import type { ClientOptions } from '../client.ts';
import { lost, ScriptedMembers, statusOf, track } from '../testing/scripted-members.ts';

const { Watch } = services.Watch.methods;
const { Range, Put } = services.KV.methods;
const headerAt = (revision: number, clusterId = 7n) => ({ clusterId, revision });
const kvAt = (modRevision: number) => ({ key: utf8ToBytes('k'), modRevision, version: 1 });

/** The cluster is at revision 5. */
function setUp(options?: ClientOptions, version = '3.7.0') {
  const members = new ScriptedMembers(['a'], options);
  members.handle(services.Maintenance.methods.Status, () => ({ version }));
  members.handle(Range, () => ({ header: headerAt(5) }));
  members.handle(
    Watch,
    ({ createRequest }) => createRequest && { header: headerAt(5), created: true, watchId: createRequest.watchId },
  );
  /** Returns the new requests on the current stream. */
  const requests = async (afterMs = 0) => {
    await members.advance(afterMs);
    return members
      .last(Watch)
      .requests.splice(0)
      .map(({ createRequest: create, cancelRequest: cancel }) => {
        if (create !== undefined) return `create ${create.watchId} from ${create.startRevision}`;
        return cancel === undefined ? 'progress' : `cancel ${cancel.watchId}`;
      });
  };
  const send = (response: object) => {
    members.last(Watch).respond(response);
    return members.advance();
  };
  const put = (watchId: number, revision: number) =>
    send({ header: headerAt(revision), watchId, events: [{ kv: kvAt(revision) }] });
  const follow = (watchOptions = {}) => {
    const watch = members.client.watch('k', watchOptions);
    const seen: string[] = [];
    const end = track(
      watch.forEach((event) => {
        seen.push(`${event.type} ${event.revision}${'isReplaced' in event ? ' replaced' : ''}`);
      }),
    );
    return { watch, seen, end };
  };
  return { members, requests, send, put, follow };
}

test('watches share a stream, continue after their own last event, and the last one ends the stream', async () => {
  const { members, requests, send, put, follow } = setUp();
  const [one, two] = [follow(), follow({ fromRevision: 3 })];
  assert.deepEqual(
    [one.watch.isFollowing, await requests(), one.watch.isFollowing],
    [false, ['create 1 from 0', 'create 2 from 3'], true],
  );
  await put(1, 6);
  await put(9, 7);
  await send({ header: headerAt(4), watchId: 2 });
  members.handle(Range, () => ({ header: headerAt(6), kvs: [kvAt(6)] }));
  await send(lost);
  assert.deepEqual([one.watch.isInterrupted, one.watch.isFollowing, one.watch.requestProgress()], [true, false, false]);
  const three = follow();
  assert.deepEqual(
    [members.of(Watch).length, (await requests(50)).map((text) => text.slice(9)).sort()],
    [1, ['from 0', 'from 5', 'from 7']],
  );
  await send({ header: headerAt(8), watchId: -1 });
  assert.deepEqual([one.seen, two.seen, one.watch.revision, two.watch.revision], [['put 6'], [], 8, 8]);
  await three.watch.close();
  assert.deepEqual(await requests(), ['cancel 3']);
  await Promise.all([one.watch.close(), two.watch.close()]);
  await members.advance(150);
  assert.deepEqual([one.end.state, members.last(Watch).isOver, members.clock.timerCount], ['resolved', true, 0]);
  assert.deepEqual([one.watch.isInterrupted, one.watch.isFollowing, members.warnings], [false, false, []]);
});

test('creations wait for each other until the server has accepted an id, and a closed watch is cancelled', async () => {
  for (const [watchId, next] of [
    [1, ['create 2 from 0', 'create 3 from 0']],
    [40, ['create 2 from 0']],
  ] as const) {
    const { members, requests, send, put, follow } = setUp();
    members.handle(Watch, () => undefined);
    const [one, two, , four] = [follow(), follow(), follow(), follow()];
    assert.deepEqual(await requests(), ['create 1 from 0']);
    await four.watch.close();
    await send({ header: headerAt(5), created: true, watchId });
    assert.deepEqual(await requests(), next);
    await two.watch.close();
    await send({ created: true, watchId: 41 });
    await put(watchId, 6);
    assert.deepEqual([(await requests())[0], one.seen], ['cancel 41', ['put 6']]);
    await assert.rejects(two.watch.created, /the watch was closed/);
  }
});

test('a write waits for an earlier watch from now on, until that is created or has timed out', async () => {
  const { members, follow } = setUp();
  members.handle(Watch, () => undefined);
  follow({ fromRevision: 1 });
  const { end } = follow({ timeoutMs: 200 });
  track(members.client.put('k', 'v'));
  track(members.client.get('k'));
  await members.advance(1_000);
  assert.deepEqual([members.sent(Range), members.sent(Put), end.state], [['a@0'], ['a@200'], 'UnavailableError']);
  const created = setUp();
  const timed = created.follow({ timeoutMs: 200 });
  await created.members.advance(1_000);
  assert.equal(timed.end.state, 'pending');
});

test('broken streams are opened again with growing pauses, and each outage of five seconds is one warning', async () => {
  const { members, send, follow } = setUp();
  follow();
  await members.advance();
  members.handle(Watch, () => statusOf('ErrGRPCTimeout'));
  await send(statusOf('ErrGRPCTimeout'));
  await members.advance(5_049);
  assert.deepEqual(
    members.of(Watch).map(({ sentMs }) => sentMs),
    [0, 50, 150, 350, 750, 1_550, 2_550, 3_550, 4_550],
  );
  assert.equal(members.warnings.length, 0);
  await members.advance(6_000);
  assert.match(
    members.warnings.join('\n'),
    /^a watch cannot connect, and keeps trying: etcdserver: request timed out$/,
  );
  assert.equal(await members.leftovers(), 0);
  const wrong = setUp();
  wrong.members.down.add('a');
  wrong.follow();
  await wrong.members.advance(200);
  assert.match(wrong.members.warnings.join('\n'), /^a watch cannot connect.*refused$/);
});

test('a cancellation or a final status ends a watch with the matching error, after its queued events', async () => {
  const cancelled = (more: object) => ({ watchId: 1, canceled: true, ...more });
  for (const [caseName, response, name, message] of [
    ['a compact revision', cancelled({ compactRevision: 9 }), 'CompactedError', /has been compacted/],
    [
      'a compaction as the reason',
      cancelled({ cancelReason: statusOf('ErrGRPCCompacted').message }),
      'CompactedError',
      /the watch continues/,
    ],
    [
      'a gRPC status as the reason',
      cancelled({ cancelReason: 'rpc error: code = InvalidArgument desc = bad' }),
      'InvalidRequestError',
      /^bad$/,
    ],
    ['no reason', cancelled({}), 'EtcdError', /the server has cancelled/],
    ['a final status', statusOf('ErrGRPCPermissionDenied'), 'PermissionDeniedError', /denied/],
  ] as const) {
    const { members, send, put } = setUp();
    const { signal } = new AbortController();
    const events = members.client.watch('k', { signal })[Symbol.asyncIterator]();
    await members.advance();
    await put(1, 6);
    await send(response);
    assert.equal((await events.next()).value?.revision, 6, caseName);
    await assert.rejects(events.next(), { name, message }, caseName);
    await members.advance(150);
    assert.deepEqual(
      [members.last(Watch).isOver, members.clock.timerCount, getEventListeners(signal, 'abort')],
      [true, 0, []],
      caseName,
    );
  }
});

test('a rejected creation is repeated with two new tokens, if the client has credentials', async () => {
  for (const [name, symbol, hasUser, tokens] of [
    ['an invalid token', 'ErrGRPCInvalidAuthToken', true, ['t1', 't2', 't3']],
    ['a denied watch', 'ErrGRPCPermissionDenied', true, ['t1', 't2', 't3']],
    ['a denied watch without credentials', 'ErrGRPCPermissionDenied', false, [undefined]],
    ['an error that no token solves', 'ErrGRPCEmptyKey', true, ['t1']],
  ] as const) {
    let count = 0;
    const { members, follow } = setUp(hasUser ? { credentials: { token: () => `t${++count}` } } : {});
    members.handle(Watch, () => ({
      created: true,
      canceled: true,
      watchId: -1,
      cancelReason: statusOf(symbol).message,
    }));
    const { end } = follow();
    await members.advance();
    assert.deepEqual(
      members.of(Watch).map(({ metadata, isOver }) => isOver && metadata.token),
      tokens,
      name,
    );
    assert.equal(end.message, statusOf(symbol).message, name);
  }
});

test('progress is requested each minute, but only from releases that confirm it reliably', async () => {
  for (const [version, isReliable] of [
    ['3.4.24', false],
    ['3.4.25', true],
    ['3.5.7', false],
    ['3.5.8', true],
  ] as const) {
    const { requests, follow } = setUp({}, version);
    const { watch } = follow();
    await requests();
    assert.deepEqual(
      [watch.requestProgress(), await requests()],
      [isReliable, isReliable ? ['progress'] : []],
      version,
    );
  }
  const { requests, follow } = setUp();
  follow();
  await requests(59_999);
  assert.deepEqual([await requests(1), await requests(60_000)], [['progress'], ['progress']]);
});

test('a watch resumes only after a check of the history, which waits through an outage', async () => {
  for (const [name, response, state] of [
    ['the same cluster', { header: headerAt(5) }, 'pending'],
    ['another cluster', { header: headerAt(5, 8n) }, 'ClusterReplacedError'],
    ['a denied check', statusOf('ErrGRPCPermissionDenied'), 'pending'],
  ] as const) {
    const { members, requests, send, follow } = setUp({ timeoutMs: 100 });
    const { end } = follow();
    await requests();
    members.handle(Range, () => undefined);
    await send(lost);
    assert.deepEqual([await requests(210), members.sent(Range)], [[], ['a@50', 'a@200']], name);
    members.last(Range).respond(response);
    assert.deepEqual([await requests(), end.state], [state === 'pending' ? ['create 2 from 6'] : [], state], name);
  }
});

test('at most 250 watches check their history at once, and a check for an ended stream creates nothing', async () => {
  const { members, requests, send } = setUp();
  for (let i = 0; i < 252; i++) members.client.watch('k');
  await requests();
  members.handle(Range, () => undefined);
  await send(lost);
  await members.advance(50);
  assert.equal(members.of(Range).length, 250);
  members.last(Range).respond({ header: headerAt(5) });
  assert.deepEqual([(await requests()).length, members.of(Range).length], [1, 251]);
  await send(lost);
  await members.advance(50);
  members.last(Range).respond({ header: headerAt(5) });
  assert.deepEqual(await requests(), []);
});

test('a watch with a snapshot lists the keys again after a compaction and after a restore, also through an outage', async () => {
  const { members, requests, send, put, follow } = setUp({ timeoutMs: 100 });
  const listAt = (revision: number, clusterId = 7n) =>
    members.handle(Range, () => ({ header: headerAt(revision, clusterId), kvs: [kvAt(revision)], count: 1 }));
  listAt(4);
  const { seen, end, watch } = follow({ snapshot: true });
  assert.deepEqual([await requests(), members.of(Range).length], [['create 1 from 5'], 1]);
  await put(1, 6);
  members.handle(Range, () => undefined);
  await send({ watchId: 1, canceled: true, compactRevision: 8 });
  assert.deepEqual([watch.isFollowing, watch.revision], [false, 6]);
  await members.advance(250);
  members.last(Range).respond(statusOf('ErrGRPCFutureRev'));
  listAt(9);
  assert.deepEqual((await requests(100)).at(-1), 'create 2 from 10');
  listAt(2, 8n);
  await send(lost);
  assert.deepEqual(await requests(50), ['create 3 from 3']);
  assert.deepEqual(seen, ['reset 4', 'put 4', 'put 6', 'reset 9', 'put 9', 'reset 2 replaced', 'put 2']);
  members.handle(Range, () => statusOf('ErrGRPCPermissionDenied'));
  await send({ watchId: 3, canceled: true, compactRevision: 8 });
  assert.equal(end.state, 'PermissionDeniedError');
  members.handle(Range, () => undefined);
  const first = follow({ snapshot: true });
  await members.advance(100);
  assert.equal(first.end.state, 'UnavailableError');
});

test('a snapshot reads its next page only when the program has taken the previous one', async () => {
  const { members } = setUp();
  members.handle(Range, () => ({ header: headerAt(5), kvs: [kvAt(4)], count: 9, more: members.of(Range).length < 9 }));
  const watch = members.client.watch({ prefix: 'k' }, { snapshot: true });
  await members.advance();
  const pages = members.of(Range).length;
  const { value } = await watch.batches().next();
  await members.advance();
  assert.deepEqual(
    [pages < 3, members.of(Range).length - pages, value?.isPartOfSnapshot, watch.revision],
    [true, 1, true, 0],
  );
  await watch.close();
  await members.advance();
  assert.deepEqual(
    [members.of(Range).length < 9, members.of(Watch), (await watch.batches().next()).done],
    [true, [], true],
  );
});

test('a watch asks for fragments and progress, and a program that leaves its loop ends it', async () => {
  const { members, send } = setUp();
  const watch = members.client.watch('k');
  await members.advance();
  const { fragment, progressNotify, prevKv } = members.last(Watch).requests[0]?.createRequest ?? assert.fail();
  assert.deepEqual([fragment, progressNotify, prevKv, watch.revision], [true, true, false, 5]);
  await send({ header: headerAt(8), watchId: 1, events: [6, 7, 7, 8, 9].map((revision) => ({ kv: kvAt(revision) })) });
  const revisions = [];
  for await (const _ of watch) if (revisions.push(watch.revision) === 3) break;
  await members.advance();
  assert.deepEqual(
    [revisions, members.last(Watch).isOver, (await watch.batches().next()).done],
    [[6, 6, 7], true, true],
  );
});

test('progress is an empty batch if it is new, or if the program asks for all progress', async () => {
  for (const [progress, expected] of [
    [false, [7]],
    [true, [5, 7, 7]],
  ] as const) {
    const { members, send } = setUp();
    const revisions: number[] = [];
    const watch = members.client.watch('k', { progress });
    const follow = async () => {
      for await (const { revision } of watch.batches()) revisions.push(revision);
    };
    track(follow());
    await members.advance();
    for (const revision of [5, 7, 7]) await send({ header: headerAt(revision), watchId: 1 });
    await send({ header: headerAt(8), watchId: 9, created: true });
    assert.deepEqual(revisions, expected);
    await assert.rejects(watch.batches().next(), /already waits for the next event/);
  }
});

test('a snapshot of several pages has one reset, and a revision in fragments arrives as a whole', async () => {
  const { members, send, follow } = setUp();
  members.handle(Range, () => ({ header: headerAt(5), kvs: [kvAt(4)], count: 2, more: members.of(Range).length < 2 }));
  const seen: string[] = [];
  track(members.client.watch({ prefix: 'k' }, { snapshot: true }).forEach(({ type }) => void seen.push(type)));
  await members.advance();
  assert.deepEqual(seen, ['reset', 'put', 'put']);
  const other = follow();
  await members.advance();
  const sendEvents = (fragment: boolean, ...revisions: number[]) =>
    send({ header: headerAt(7), watchId: 2, fragment, events: revisions.map((revision) => ({ kv: kvAt(revision) })) });
  await sendEvents(true, 5, 6, 7);
  await sendEvents(true, 7);
  assert.deepEqual(other.seen.splice(0), ['put 6']);
  await sendEvents(false, 7);
  assert.deepEqual(other.seen, ['put 7', 'put 7', 'put 7']);
});
