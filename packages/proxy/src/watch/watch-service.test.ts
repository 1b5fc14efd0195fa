// Scripts the clients and the servers of a proxy's watches.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AnyIdWatchResponse, errors, etcdserverpb, mvccpb, services } from '@quorate/api';
import { copyBytes, silentLogger, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { createGrpcServer, GrpcStatus, type RequestMetadata } from '@quorate/transport';
import { Namespace } from '../namespace.ts';
import { RecordedUpstream } from '../testing/recorded-upstream.ts';
import { WatchPool } from './watch-pool.ts';
import { registerWatch } from './watch-service.ts';

const { ResponseHeader, WatchCreateRequest, WatchRequest, WatchResponse } = etcdserverpb;
type CreateFields = Partial<etcdserverpb.WatchCreateRequest>;
const key = utf8ToBytes('a');

function textOf({ watchId, header, created, canceled, cancelReason, compactRevision, events }: AnyIdWatchResponse) {
  const keys = events.flatMap(({ kv, prevKv }) => [kv, prevKv].flatMap((one) => (one ? utf8FromBytes(one.key) : [])));
  const words = [created && 'created', canceled && 'canceled', cancelReason, compactRevision, ...keys];
  return [`${watchId}@${header?.revision ?? ''}`, ...words.filter(Boolean)].join(' ');
}

function setUp(namespace = '') {
  const [clock, upstream] = [new ManualClock(), new RecordedUpstream()];
  const proxy = createGrpcServer({ clock, logger: silentLogger }, { streamHighWaterBytes: 64 });
  const pool = new WatchPool({ upstream, clock, namespace: new Namespace(utf8ToBytes(namespace)) });
  registerWatch(proxy, pool);

  /** Returns the server's end of the stream with this number. */
  const server = (number: number) => {
    const stream = upstream.streams.at(number) ?? assert.fail(`the proxy has not opened stream ${number}`);
    const send = (revision: number, fields: Partial<etcdserverpb.WatchResponse> = {}) => {
      stream.send(
        WatchResponse.encode(WatchResponse.create({ header: ResponseHeader.create({ revision }), ...fields })),
      );
      clock.settle();
    };
    const put = (modRevision: number, valueBytes = 0) => {
      const kv = mvccpb.KeyValue.create({ key, modRevision, value: new Uint8Array(valueBytes) });
      send(modRevision, { events: [mvccpb.Event.create({ kv })] });
    };
    const fail = (code: number, message = 'no') => {
      stream.finish(code, message);
      clock.settle();
    };
    const request = WatchRequest.decode(stream.requests[0] ?? assert.fail()).createRequest;
    return { stream, request, send, put, fail, create: (revision = 1) => send(revision, { created: true }) };
  };

  const connect = (metadata: RequestMetadata = []) => {
    const stream = proxy.local.stream(services.Watch.methods.Watch.path, { metadata });
    const received: string[] = [];
    stream.onMessage((bytes) => received.push(textOf(AnyIdWatchResponse.decode(copyBytes(bytes)))));
    stream.onEnd(({ code }) => received.push(`ended ${code}`));
    const send = (fields: Partial<etcdserverpb.WatchRequest>) => {
      const hasCapacity = stream.write(WatchRequest.encode(WatchRequest.create(fields)));
      clock.settle();
      return hasCapacity;
    };
    const request = (fields: CreateFields = {}) =>
      send({ createRequest: WatchCreateRequest.create({ key, ...fields }) });
    const watch = (fields: CreateFields = {}, revision = 1) => {
      request(fields);
      server(-1).create(revision);
    };
    const take = () => {
      clock.settle();
      return received.splice(0);
    };
    return { stream, send, request, watch, take };
  };
  /** Returns the numbers of the open streams. The pool must count each of them. */
  const open = () => {
    clock.settle();
    const numbers = upstream.streams.flatMap(({ state }, i) => (state === 'open' ? i : []));
    assert.equal(pool.size, numbers.length);
    return numbers;
  };
  return { clock, upstream, pool, server, connect, open };
}

test('watchers share a watch only if they have the same parameters and the same user', () => {
  const cases: [name: string, CreateFields, RequestMetadata, isShared: boolean][] = [
    ['the same request', {}, [], true],
    ['unrelated metadata', {}, [['x-trace', '1']], true],
    ['a token', {}, [['token', 't']], false],
    ['an authorization header', {}, [['authorization', 't']], false],
    ['a required leader', {}, [['hasleader', 'true']], false],
    ['another key', { key: utf8ToBytes('b') }, [], false],
    ['a range end', { rangeEnd: utf8ToBytes('b') }, [], false],
    ['previous values', { prevKv: true }, [], false],
    ['progress notifications', { progressNotify: true }, [], false],
    ['fragments', { fragment: true }, [], false],
    ['a filter', { filters: [1] }, [], false],
  ];
  for (const [name, fields, metadata, isShared] of cases) {
    const { server, connect, open } = setUp();
    connect().watch();
    connect(metadata).watch(fields);
    assert.deepEqual(open(), isShared ? [0] : [0, 1], name);
    assert.deepEqual(server(1).stream.options.metadata, isShared ? [] : metadata, name);
    assert.equal(
      server(1).stream.requests.join(),
      WatchRequest.encode(WatchRequest.create({ createRequest: WatchCreateRequest.create({ key, ...fields }) })).join(),
      name,
    );
  }
});

test('a shared watch ends with its last watcher, but not when a client only half-closes', () => {
  const { server, connect, open } = setUp();
  const [first, second] = [connect(), connect()];
  first.watch();
  second.watch();
  second.stream.end();
  first.send({ cancelRequest: { watchId: 0 } });
  server(0).put(2);
  assert.deepEqual(first.take(), ['0@1 created', '0@1 canceled']);
  assert.deepEqual([second.take(), open()], [['0@1 created', '0@2 a'], [0]]);
  second.stream.cancel();
  assert.deepEqual(open(), []);
});

test('a user that the servers reject gets no event of a shared watch', () => {
  const { server, connect, open } = setUp();
  connect().watch();
  const late = connect();
  late.request();
  server(0).put(2);
  server(1).send(2, { created: true, canceled: true, cancelReason: 'denied' });
  server(0).put(3);
  assert.deepEqual([late.take(), open()], [['-1@2 created canceled denied'], [0]]);
  late.watch({}, 3);
  assert.deepEqual(late.take(), ['0@3 created']);
});

test('a watcher from the past joins the shared watch when it has caught up', () => {
  const { server, connect, open } = setUp();
  connect().watch({}, 5);
  const past = connect();
  past.watch({ startRevision: 4 }, 5);
  server(1).put(4);
  assert.deepEqual([server(1).request?.startRevision, open()], [4, [0, 1]]);
  server(1).put(5);
  server(0).put(6);
  assert.deepEqual([past.take(), open()], [['0@5 created', '0@4 a', '0@5 a', '0@6 a'], [0]]);
});

test('a watcher joins an earlier shared watch only when it is known that its start lies in no gap', () => {
  for (const [name, readable, reads, isShared] of [
    ['a start after the gap', [50], [50], true],
    ['the first revision of the gap', [49], [50, 49], true],
    ['a later revision of the gap', [], [50, 49], false],
  ] as const) {
    const { upstream, server, connect, open } = setUp();
    connect().watch({ startRevision: 5 }, 100);
    const late = connect();
    late.watch({ startRevision: 50 }, 100);
    assert.deepEqual(open(), [0, 1], name);
    const revisions: number[] = [];
    for (const { request, respond } of upstream.calls) {
      const { revision } = etcdserverpb.RangeRequest.decode(request);
      revisions.push(revision);
      if (readable.some((one) => one === revision)) respond(GrpcStatus.ok, '', new Uint8Array(0));
      else respond(GrpcStatus.outOfRange, errors.ErrGRPCCompacted.message, null);
    }
    assert.deepEqual([revisions, open()], [reads, isShared ? [0] : [0, 1]], name);
    if (isShared) continue;
    server(1).send(0, { canceled: true, compactRevision: 100 });
    assert.deepEqual([late.take(), open()], [['0@100 created', '0@0 canceled 100'], [0]]);
  }
});

test('a watcher from after a gap goes on when the shared watch that it has joined is canceled', () => {
  const { server, connect, open } = setUp();
  const [old, fresh] = [connect(), connect()];
  old.watch({ startRevision: 50 }, 100);
  fresh.watch({}, 100);
  assert.deepEqual(open(), [0]);
  server(0).send(0, { canceled: true, compactRevision: 100 });
  server(2).create(100);
  server(2).put(101);
  assert.equal(server(2).request?.startRevision, 101);
  assert.deepEqual(
    [old.take(), fresh.take()],
    [
      ['0@100 created', '0@0 canceled 100'],
      ['0@100 created', '0@101 a'],
    ],
  );
});

test('a watcher from the future gets neither earlier events nor earlier progress', () => {
  const { server, connect } = setUp();
  const [present, future] = [connect(), connect()];
  present.watch({ progressNotify: true });
  future.watch({ progressNotify: true, startRevision: 5 });
  server(0).put(2);
  server(0).send(3);
  server(0).send(4);
  server(0).put(5);
  assert.deepEqual(present.take(), ['0@1 created', '0@2 a', '0@3', '0@4', '0@5 a']);
  assert.deepEqual(future.take(), ['0@1 created', '0@4', '0@5 a']);
});

test('requests are handled in order, and automatic ids skip the ids that are in use', () => {
  const { server, connect } = setUp();
  const client = connect();
  for (const watchId of [1, 1, 0, 0]) client.request({ watchId });
  for (const watchId of [9, 1, 1]) client.send({ cancelRequest: { watchId } });
  client.request({ watchId: 1 });
  for (const number of [0, 1, 2, 3]) server(number).create();
  const duplicate = '-1@ created canceled mvcc: duplicate watch ID provided on the WatchStream';
  const expected = ['1@1 created', duplicate, '0@1 created', '2@1 created', '1@1 canceled', '1@1 created'];
  assert.deepEqual(client.take(), expected);
});

test('a client is paused while many of its requests wait, and loses none of them', () => {
  const { server, connect } = setUp();
  const client = connect();
  let count = 0;
  while (client.request({ watchId: ++count })) assert.ok(count < 100, 'the client is paused');
  assert.ok(count > 64);
  for (let i = 0; i < count; i++) server(i).create();
  assert.deepEqual(
    client.take(),
    Array.from({ length: count }, (_, i) => `${i + 1}@1 created`),
  );
});

test('a progress request gets one response, when all watches have confirmed a revision', () => {
  const { server, connect } = setUp();
  const client = connect();
  client.watch();
  client.watch({ prevKv: true });
  client.take();
  for (const revisions of [
    [3, 4],
    [6, 5],
  ]) {
    client.send({ progressRequest: {} });
    for (const [i, revision] of revisions.entries()) {
      assert.deepEqual(client.take(), []);
      assert.ok(WatchRequest.decode(server(i).stream.requests.at(-1) ?? assert.fail()).progressRequest);
      server(i).send(revision, { watchId: -1 });
    }
    assert.deepEqual(client.take(), [`-1@${Math.min(...revisions)}`]);
  }
});

test('a compaction cancels all watchers of a watch, and frees their ids', () => {
  const { server, connect, open } = setUp();
  const client = connect();
  client.watch({ watchId: 7 });
  client.watch();
  client.take();
  server(0).send(9, { canceled: true, compactRevision: 8 });
  server(0).put(10);
  assert.deepEqual([client.take(), open()], [['7@9 canceled 8', '0@9 canceled 8'], []]);
  client.watch({ watchId: 7 });
  assert.deepEqual(client.take(), ['7@1 created']);
});

test('a watch ends at an error that would occur again, and otherwise resumes after its last revision', () => {
  const noLeader = 'etcdserver: no leader';
  const cases: [name: string, number, string, RequestMetadata, isFinal: boolean][] = [
    ['unauthenticated', GrpcStatus.unauthenticated, 'no', [], true],
    ['permission denied', GrpcStatus.permissionDenied, 'no', [], true],
    ['unimplemented', GrpcStatus.unimplemented, 'no', [], true],
    ['invalid argument', GrpcStatus.invalidArgument, 'no', [], true],
    [
      'no leader for a watch that requires one',
      GrpcStatus.unavailable,
      noLeader,
      [
        ['token', 't'],
        ['hasleader', 'true'],
      ],
      true,
    ],
    [
      'no leader for a watch that requires none',
      GrpcStatus.unavailable,
      noLeader,
      [
        ['token', 'true'],
        ['hasleader', 'false'],
      ],
      false,
    ],
    ['another outage for a watch that requires a leader', GrpcStatus.unavailable, 'no', [['hasleader', 'true']], false],
  ];
  for (const [name, code, message, metadata, isFinal] of cases) {
    const { clock, server, connect, open } = setUp();
    const client = connect(metadata);
    client.watch({ prevKv: true });
    client.watch();
    server(1).put(4);
    client.take();
    server(1).fail(code, message);
    clock.advance(100);
    assert.deepEqual([client.take(), open()], isFinal ? [[`ended ${code}`], []] : [[], [0, 2]], name);
    if (!isFinal) assert.equal(server(2).request?.startRevision, 5, name);
  }
});

test('a final error before the creation rejects only that watch', () => {
  const { server, connect, open } = setUp();
  const client = connect();
  client.request();
  server(0).fail(GrpcStatus.permissionDenied, 'denied');
  assert.deepEqual([client.take(), open()], [['-1@ created canceled denied'], []]);
});

test('the pause before a new stream doubles up to three seconds, and ends with the last watcher', () => {
  const { clock, server, connect } = setUp();
  const client = connect();
  client.watch();
  const nextPauseMs = () => {
    server(-1).fail(GrpcStatus.unavailable);
    const pauseMs = clock.nextTimerMs();
    clock.advance(pauseMs);
    return pauseMs;
  };
  assert.deepEqual(Array.from({ length: 6 }, nextPauseMs), [100, 200, 400, 800, 1_600, 3_000]);
  server(-1).create(9);
  assert.deepEqual([nextPauseMs(), server(-1).request?.startRevision], [100, 2]);
  server(-1).fail(GrpcStatus.unavailable);
  client.stream.cancel();
  clock.settle();
  assert.equal(clock.timerCount, 0);
});

test('a client that leaves or sends an invalid request keeps no watch, also none that is being created', () => {
  for (const leaves of [true, false]) {
    const { clock, server, connect, open } = setUp();
    const client = connect();
    client.watch();
    client.request({ prevKv: true });
    client.request({ fragment: true });
    if (leaves) client.stream.cancel();
    else client.stream.write(Uint8Array.of(0x0a, 0x05));
    clock.settle();
    server(1).create();
    server(1).fail(GrpcStatus.cancelled);
    assert.deepEqual([open(), clock.timerCount], [[], 0]);
  }
});

test('a watch stays within the namespace', () => {
  const { server, connect } = setUp('ns/');
  const client = connect();
  client.watch({ key: new Uint8Array(0), rangeEnd: Uint8Array.of(0) });
  client.watch();
  const ranges = [0, 1].map((i) => [server(i).request?.key, server(i).request?.rangeEnd]);
  assert.deepEqual(
    ranges.flat().map((bytes) => utf8FromBytes(bytes ?? key)),
    ['ns/\0', 'ns0', 'ns/a', ''],
  );
  const kv = mvccpb.KeyValue.create({ key: utf8ToBytes('ns/b'), modRevision: 2 });
  server(0).send(2, { events: [mvccpb.Event.create({ kv, prevKv: kv }), mvccpb.Event.create({ kv })] });
  assert.equal(client.take().at(-1), '0@2 b b b');
});

/** Lets a client with one watcher fall behind by two events, while other clients lag by this much. */
function fallBehind(othersBytes: number) {
  const setup = setUp();
  setup.pool.lagBytes = othersBytes;
  const client = setup.connect();
  client.watch();
  client.take();
  client.stream.pause();
  for (const revision of [2, 3]) setup.server(0).put(revision, 100);
  return { ...setup, client };
}

test('a full stream stays on its watch until all full streams together lag by more than 256 MiB', () => {
  const { pool, client, open } = fallBehind(0);
  const { lagBytes } = pool;
  assert.deepEqual([lagBytes > 200, open()], [true, [0]]);
  client.stream.resume();
  assert.deepEqual([client.take(), pool.lagBytes], [['0@2 a', '0@3 a'], 0]);
  assert.deepEqual(fallBehind(2 ** 28 - lagBytes).open(), [0]);
  assert.deepEqual(fallBehind(2 ** 28 - lagBytes + 1).open(), []);
});

test('a paused watcher resumes after its last event, and a rejection ends its stream', () => {
  const { server, client, open } = fallBehind(2 ** 30);
  client.send({ progressRequest: {} });
  client.watch({ prevKv: true }, 7);
  assert.deepEqual(open(), []);
  client.stream.resume();
  assert.deepEqual(client.take(), ['0@2 a', '1@7 created']);
  assert.deepEqual([server(2).request?.startRevision, server(3).request?.startRevision], [3, 8]);
  server(2).send(9, { created: true, canceled: true, cancelReason: 'denied' });
  server(3).create(9);
  assert.deepEqual([client.take(), open()], [[`ended ${GrpcStatus.unavailable}`], []]);
});

test('all clients of a shared watch must open it again if a server refuses to continue it', () => {
  const { clock, server, connect, open } = setUp();
  const clients = [connect(), connect()];
  for (const client of clients) client.watch();
  server(0).fail(GrpcStatus.unavailable);
  clock.advance(1000);
  server(2).send(5, { created: true, canceled: true, cancelReason: 'invalid auth token' });
  for (const client of clients) assert.deepEqual(client.take(), ['0@1 created', `ended ${GrpcStatus.unavailable}`]);
  assert.deepEqual(open(), []);
});

test('a client that leaves no longer counts as lagging', () => {
  const { pool, client, open } = fallBehind(0);
  client.stream.cancel();
  assert.deepEqual([open(), pool.lagBytes], [[], 0]);
});
