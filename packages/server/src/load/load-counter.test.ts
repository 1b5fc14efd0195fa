import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb, GrpcStatus, type Init, type LoadRow, othersName, services } from '@quorate/api';
import { latin1ToBytes, nextBelow, SeededRandom } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { MetricsRegistry } from '@quorate/telemetry';
import { type Call, emptyMetadata, type MeterFactory, metered, type Peer } from '@quorate/transport';
import { clientsMax, nameLengthMax, ownRowCalls } from './client-table.ts';
import { historyMs, intervalMs, LoadCounter, type MemberStatus } from './load-counter.ts';
import { childrenMax, depthMax, PrefixTable, prefixBytesMax, prefixesMax } from './prefix-table.ts';
import type { RequestMeter } from './request-meter.ts';
import { exactPerClient, exactPerMethod } from './sampler.ts';
import { slowestMax } from './slowest-requests.ts';
import { rowsMax, sumOf } from './tally.ts';

const { Put, Range, Txn } = services.KV.methods;
const { Compare, RequestOp } = etcdserverpb;
const bytes = latin1ToBytes;
const peerAt = (address: string, commonName?: string): Peer => ({
  address,
  secure: false,
  certificate: commonName === undefined ? null : { commonName, alternativeNames: [], serialNumber: '', verified: true },
});
const names = (rows: readonly LoadRow[]) => rows.map(({ name }) => name);
const assertNear = (actual = 0, expected = 0) => assert.ok(Math.abs(actual / expected - 1) < 0.2, `${actual}`);
const putOf = (key: string) => Put.request.encode(Put.request.create({ key: bytes(key) }));
const listOf = (key: string) => Range.request.encode(Range.request.create({ key: bytes(key), rangeEnd: bytes('\0') }));

interface Request {
  readonly peer?: Peer;
  readonly token?: string;
  readonly handlerMs?: number;
  readonly tookMs?: number;
  readonly responseBytes?: number;
  readonly code?: number;
}

function setUp(wallOffsetMs = () => 0) {
  const clock = new ManualClock();
  /** The time of handlers passes without the timers. */
  let workedMs = 0;
  const metrics = new MetricsRegistry();
  const users = new Map<string, string>();
  const counter = new LoadCounter({
    clock: {
      nowMs: () => clock.nowMs() + workedMs,
      wallMs: () => clock.wallMs() + wallOffsetMs(),
      setTimer: (delayMs, callback) => clock.setTimer(delayMs, callback),
      defer: (callback) => clock.defer(callback),
    },
    metrics,
    machine: { lastEntryMs: 7 },
    access: { isAuthEnabled: true, userOf: (call) => users.get(call.metadata.get('token') ?? '') ?? '' },
    status: () => ({ revision: 5, databaseBytes: 9 }) as MemberStatus,
  });
  counter.start();
  const factories = new Map<string, MeterFactory | null>();
  const usualPeer = peerAt('10.0.0.1:1');
  const open = (path: string, message?: Uint8Array, { peer = usualPeer, token }: Request = {}) => {
    const type = /Watch$|KeepAlive$/.test(path) ? 'bidi_stream' : 'unary';
    if (!factories.has(path)) factories.set(path, counter.meterFactory(path, type));
    const metadata = token === undefined ? emptyMetadata : new Map([['token', token]]);
    return factories.get(path)?.({ peer, metadata } as Call, message) as RequestMeter | undefined;
  };
  const work = (ms: number) => {
    workedMs += ms;
  };
  const send = (path: string, message: Uint8Array, request: Request = {}) => {
    const meter = open(path, message, request);
    meter?.enter();
    work(request.handlerMs ?? 0);
    meter?.leave();
    meter?.sent(request.responseBytes ?? 0);
    meter?.ended(request.code ?? GrpcStatus.OK, request.tookMs ?? 1);
  };
  /** Returns the last minute, with amounts instead of rates. */
  const amounts = () => {
    clock.advance(1);
    const report = counter.report({ seconds: 60 });
    const scaled = (rows: readonly LoadRow[]) =>
      Object.fromEntries(
        rows.map((row) => [row.name, Object.values(sumOf([row], report.seconds)).map((one) => Math.round(one))]),
      );
    return { clients: scaled(report.clients), methods: scaled(report.methods), prefixes: scaled(report.prefixes) };
  };
  return { clock, metrics, users, counter, open, work, send, amounts };
}

test('a request counts for its client, its method and each folder of its key', () => {
  const { send, amounts } = setUp();
  const put = putOf('/registry/events/default/a');
  send(Put.path, put, { handlerMs: 2, responseBytes: 30 });
  send(Range.path, listOf('/registry/pods/'), { peer: peerAt('[::1]:7'), handlerMs: 5, responseBytes: 900 });
  send(Range.path, listOf('/registry/pods/'), { peer: peerAt('[::1]:8'), code: GrpcStatus.PermissionDenied });
  send(Range.path, listOf('/registry/pods/'), { peer: peerAt('[::1]:9'), code: GrpcStatus.Canceled });
  const [writer, reader] = [
    [1, 0, 2, 30, put.length],
    [3, 1, 5, 900, 0],
  ];
  assert.deepEqual(amounts(), {
    clients: { '10.0.0.1': writer, '::1': reader },
    methods: { Put: writer, Range: reader },
    prefixes: {
      '/registry/': [4, 1, 7, 930, put.length],
      '/registry/events/': writer,
      '/registry/events/default/': writer,
      '/registry/pods/': reader,
    },
  });
});

test('a client is its user, else its certificate, else its host until its connection has made ten calls', () => {
  const { send, users, amounts } = setUp();
  const [shared, busy] = [peerAt('10.0.0.2:1', 'api'), peerAt('10.0.0.3:1')];
  users.set('long', 'x'.repeat(1000));
  for (let i = 0; i < 20; i++) send(Put.path, putOf('k'), { peer: busy });
  for (let i = 0; i < 20; i++) send(Put.path, putOf('k'), { peer: shared });
  // The member learns the user of this token late.
  send(Put.path, putOf('k'), { peer: shared, token: 'a' });
  users.set('a', 'alice');
  for (const token of ['a', 'long', 'a']) send(Put.path, putOf('k'), { peer: shared, token });
  assert.deepEqual(
    Object.fromEntries(Object.entries(amounts().clients).map(([name, [requests]]) => [name, requests])),
    {
      'certificate api': 21,
      '10.0.0.3': ownRowCalls - 1,
      '10.0.0.3:1': 21 - ownRowCalls,
      'user alice': 2,
      [`${'user '.padEnd(nameLengthMax - 1, 'x')}…`]: 1,
    },
  );
});

test('a key gets a prefix of limited depth and length, also without a folder', () => {
  const table = new PrefixTable();
  const prefixOf = (key: string) => table.find(bytes(`--${key}/-`), 2, 2 + key.length, false).name;
  const keys = ['key17', 'key', '7up', '/', '/top', '\0', '\xff/a', 'a//b', 'a/'.repeat(20), `${'x'.repeat(500)}/a`];
  assert.deepEqual(keys.map(prefixOf), [
    ...['key…', 'key', '7up', '/', '/top', '(all keys)', '\\xff/', 'a//'],
    ...['a/'.repeat(depthMax), `${'x'.repeat(prefixBytesMax)}…`],
  ]);
});

test('a transaction counts for its first write, else its first read, else its first comparison', () => {
  const compare = [Compare.create({ key: bytes('lock/a') })];
  const read = RequestOp.create({ requestRange: Range.request.create({ key: bytes('read/a') }) });
  const write = RequestOp.create({ requestPut: Put.request.create({ key: bytes('write/a') }) });
  const nested = RequestOp.create({ requestTxn: Txn.request.create({ success: [RequestOp.create(), write] }) });
  const cases: [name: string, Init<etcdserverpb.TxnRequest>, string | undefined][] = [
    ['a write after a read', { compare, success: [read, write] }, 'write/'],
    ['a nested write in the failure branch', { compare, success: [read], failure: [nested] }, 'write/'],
    ['a read and a comparison', { compare, failure: [read] }, 'read/'],
    ['only a comparison', { compare }, 'lock/'],
    ['an empty transaction', {}, undefined],
  ];
  for (const [name, request, prefix] of cases) {
    const { send, amounts } = setUp();
    const message = Txn.request.encode(Txn.request.create(request));
    send(Txn.path, message);
    const row = [1, 0, 0, 0, prefix === 'write/' ? message.length : 0];
    assert.deepEqual(amounts().prefixes, prefix === undefined ? {} : { [prefix]: row }, name);
  }
});

test('malformed requests of any method are counted, and do not throw', () => {
  const { send, amounts } = setUp();
  const random = new SeededRandom(1);
  const paths = [Put.path, Range.path, Txn.path, services.Election.methods.Proclaim.path];
  const likely = [0, 1, 2, 3, 4, 0x0a, 0x12, 0x1a, 0x22, 0x2f, 0xff];
  for (let i = 0; i < 4000; i++) {
    const message = Uint8Array.from({ length: i % 13 }, () => likely[nextBelow(random, likely.length)] as number);
    send(paths[i % paths.length] as string, message);
  }
  assert.deepEqual(
    Object.values(amounts().methods).map(([requests]) => requests),
    [1000, 1000, 1000, 1000],
  );
});

test('the time of a call includes its later work and its entry, but not its waits or nested work twice', () => {
  const { open, work, amounts } = setUp();
  const meter = open(Range.path, listOf('a/')) ?? assert.fail();
  meter.enter();
  metered({ meter }, () => work(1));
  meter.leave();
  work(500);
  meter.entryApplied();
  metered({ meter }, () => {
    work(20);
    meter.ended(GrpcStatus.OK, 528);
  });
  assert.deepEqual(amounts().prefixes, { 'a/': [1, 0, 28, 0, 0] });
});

test('a sample estimates the prefixes and the time of a busy client, and a quiet client beside it stays exact', () => {
  const { send, amounts } = setUp();
  const puts = Array.from({ length: 16 }, (_, i) => putOf(i === 0 ? 'rare/a' : 'often/a'));
  const quiet = peerAt('h:1', 'quiet');
  const count = 200 * exactPerMethod;
  for (let i = 0; i < count; i++) send(Put.path, puts[i % puts.length] as Uint8Array, { handlerMs: 1 });
  for (let i = 0; i < exactPerClient; i++) send(Put.path, putOf('quiet/a'), { peer: quiet, handlerMs: 1 });
  const { methods, prefixes } = amounts();
  assert.equal(methods.Put?.[0], count + exactPerClient);
  assertNear(methods.Put?.[2], count);
  assertNear(prefixes['rare/']?.[0], count / 16);
  assertNear(prefixes['often/']?.[4], count * putOf('often/a').length);
  assert.deepEqual(prefixes['quiet/']?.slice(0, 3), [exactPerClient, 0, exactPerClient]);
});

test('gets are exact outside the sample, and only the results of puts are estimates', () => {
  const { send, amounts } = setUp();
  const [put, get] = [putOf('a/b'), Range.request.encode(Range.request.create({ key: bytes('a/b') }))];
  const result = { responseBytes: 10, code: GrpcStatus.Unavailable };
  const [writer, reader] = [peerAt('h:1', 'writer'), peerAt('h:2', 'reader')];
  const count = 64 * exactPerMethod;
  for (let i = 0; i < count; i++) {
    send(Put.path, put, { peer: writer, ...result });
    send(Range.path, get, { peer: reader, ...result });
  }
  const { clients, methods } = amounts();
  assert.deepEqual(clients, { 'certificate writer': methods.Put, 'certificate reader': methods.Range });
  assert.deepEqual(methods.Range, [count, count, 0, 10 * count, 0]);
  const [requests, errors, , readBytes] = methods.Put ?? [];
  assert.equal(requests, count);
  assertNear(errors, count);
  assertNear(readBytes, 10 * count);
});

test('failed writes do not count as written, also in a sample', () => {
  const put = putOf('a/b');
  const written = (count: number, fails: (i: number) => boolean) => {
    const { send, amounts } = setUp();
    const peer = peerAt('h:1', 'writer');
    for (let i = 0; i < count; i++) send(Put.path, put, { peer, code: fails(i) ? GrpcStatus.ResourceExhausted : 0 });
    const { clients, methods, prefixes } = amounts();
    return [clients['certificate writer'], methods.Put, prefixes['a/']].map((row) => (row?.[4] ?? -1) / put.length);
  };
  assert.deepEqual(
    written(10, (i) => i > 2),
    [3, 3, 3],
  );
  const count = 16 * exactPerMethod;
  assert.deepEqual(written(count, () => false).slice(0, 2), [count, count]);
  for (const puts of written(count, (i) => i % 2 === 0)) assertNear(puts, count / 2);
  for (const puts of written(count, () => true)) assert.ok(puts >= 0 && puts < count / 10, `${puts}`);
});

test('each renewal on a stream counts, and a sample estimates their time', () => {
  const { open, work, amounts } = setUp();
  const meter = open(services.Lease.methods.LeaseKeepAlive.path) ?? assert.fail();
  const count = 64 * exactPerMethod;
  for (let i = 0; i < count; i++) {
    meter.received(Uint8Array.of(8, 1));
    work(1);
    meter.leave();
    meter.sent(10);
  }
  const [requests, , loopMs, readBytes] = amounts().methods.LeaseKeepAlive ?? [];
  assert.deepEqual([requests, readBytes], [count, 10 * count]);
  assertNear(loopMs, count);
});

test('a watch that was idle for minutes counts its events for its connection and the key of each watcher', () => {
  const { clock, open, amounts } = setUp();
  const meter = open(services.Watch.methods.Watch.path) ?? assert.fail();
  meter.selectWatcher('/a/b/');
  meter.sent(1);
  clock.advance(120_000);
  for (const key of ['/a/b/', '/a/c/', '/a/b/']) {
    meter.selectWatcher(key);
    meter.sent(100);
  }
  const read = (count: number) => [0, 0, 0, count, 0];
  assert.deepEqual(amounts(), {
    clients: { '10.0.0.1:1': read(300) },
    methods: { Watch: read(300) },
    prefixes: { '/a/': read(300), '/a/b/': read(200), '/a/c/': read(100) },
  });
});

test('the table of prefixes stops growing at its limits, and shallow prefixes still find space', () => {
  const table = new PrefixTable();
  const add = (key: string) => table.find(bytes(key), 0, key.length, false).add(1, 0, 0, 0, 0);
  for (let i = 0; i < 2 * childrenMax; i++) add(`wide/${i}/key`);
  assert.equal(table.rows().length, 1 + childrenMax);
  for (let i = 0; i < 2 * prefixesMax; i++) add(`deep/${i % 50}/${i}/a/key`);
  assert.ok(table.rows().length <= prefixesMax / 2);
  for (let i = 0; i < 2 * prefixesMax; i++) add(`top${i % 50}/${i}/key`);
  assert.equal(table.rows().length, prefixesMax);
  table.restart(new Set(['wide/']));
  add('new/a/b/key');
  assert.deepEqual(names(table.rows()).sort(), ['new/', 'new/a/', 'new/a/b/']);
});

test('a greedy reader is found among more clients and prefixes than the tables hold, and no load is lost', () => {
  const { clock, counter, send } = setUp();
  for (let i = 0; i < 2 * clientsMax; i++) send(Put.path, putOf(`job${i}/a`), { peer: peerAt('h:1', `job${i}`) });
  send(Range.path, listOf('pods/'), { peer: peerAt('h:1', 'greedy'), responseBytes: 1e8 });
  clock.advance(intervalMs);
  const { total, clients, prefixes } = counter.report({ seconds: 2 });
  assert.deepEqual([clients[0]?.name, prefixes[0]?.name], ['certificate greedy', 'pods/']);
  for (const rows of [clients, prefixes]) assert.deepEqual([rows.length, rows.at(-1)?.name], [rowsMax + 1, othersName]);
  assert.deepEqual(sumOf(clients), total);
  assert.ok(Math.abs(sumOf(prefixes).requests / total.requests - 1) < 0.1, 'the sample estimates all requests');
  for (let i = 0; i < 2 * clientsMax; i++) send(Range.path, listOf('a'), { peer: peerAt('h:1', `reader${i}`) });
  const last = peerAt('h:1', 'too late');
  send(Range.path, listOf('a'), { peer: last, responseBytes: 1e9 });
  assert.equal(counter.report({ seconds: 1 }).slowest.length, slowestMax);
  assert.ok(!names(counter.report({ seconds: 1 }).clients).includes('certificate too late'));
  clock.advance(intervalMs);
  send(Range.path, listOf('a'), { peer: last, responseBytes: 1e10 });
  assert.equal(counter.report({ seconds: 1 }).clients[0]?.name, 'certificate too late');
});

test('a report covers the requested seconds, and the history has the last ten minutes', () => {
  const { clock, metrics, counter, send } = setUp();
  const syncs = metrics.histogram('etcd_disk_wal_fsync_duration_seconds', '', [0.001, 0.002, 1]);
  for (let i = 1; i <= 400; i++) {
    send(Put.path, putOf(i < 400 ? 'old/a' : 'new/a'), { tookMs: i < 400 ? 1000 : 10 });
    syncs.observe(i < 400 ? 0.5 : 0.0015);
    clock.advance(intervalMs);
  }
  const { prefixes, total, latency, history } = counter.report({ seconds: 2, historyAfterMs: 0 });
  assert.deepEqual([names(prefixes), total.requests], [['new/'], 0.5]);
  assert.ok(latency !== undefined && latency.medianMs > 6 && latency.p99Ms < 15);
  assert.equal(history.length, historyMs / intervalMs);
  const { timeMs, requests, busiestClient, revision, logSyncMs, commitMs } = history.at(-1) ?? assert.fail();
  assert.deepEqual(
    [timeMs, requests, busiestClient, revision, Math.round(logSyncMs ?? 0), commitMs],
    [800_000, 0.5, '10.0.0.1:1', 5, 2, undefined],
  );
  const longer = counter.report({ seconds: 60, historyAfterMs: timeMs - intervalMs });
  assert.deepEqual([longer.seconds, names(longer.prefixes), longer.history.length], [60, ['old/', 'new/'], 1]);
  assert.deepEqual(counter.report({ seconds: 60 }).history, []);
  counter.stop();
  assert.equal(clock.timerCount, 0);
});

test('the history keeps its points when the wall clock jumps', () => {
  let offsetMs = 0;
  const { clock, counter } = setUp(() => offsetMs);
  for (const [i, jumpMs] of [0, 86_400_000, -60_000, 0].entries()) {
    offsetMs += jumpMs;
    clock.advance(intervalMs);
    const { timeMs, history } = counter.report({ seconds: 1, historyAfterMs: 0 });
    assert.deepEqual(
      history.map((point) => (timeMs - point.timeMs) / intervalMs),
      [3, 2, 1, 0].slice(3 - i),
    );
  }
});

test('the slowest requests stay for ten minutes, and a wait for a lock is not among them', () => {
  const { clock, counter, send } = setUp();
  const slowest = () => counter.report({ seconds: 1 }).slowest;
  for (let i = 1; i <= 100; i++) send(Put.path, putOf('a/b'), { tookMs: 1000 + ((i * 37) % 100) });
  send(services.Lock.methods.Lock.path, putOf('lock/a'), { tookMs: 9999 });
  clock.advance(historyMs / 2);
  send(Range.path, listOf('b/c'), { tookMs: 5, responseBytes: 70, code: GrpcStatus.Unavailable });
  assert.deepEqual(
    slowest().map(({ tookMs }) => tookMs),
    Array.from({ length: slowestMax }, (_, i) => 1099 - i),
  );
  clock.advance(historyMs / 2);
  const request = { client: '10.0.0.1:1', method: 'Range', prefix: 'b/', requestBytes: 8, responseBytes: 70 };
  assert.deepEqual(slowest(), [{ timeMs: historyMs / 2, tookMs: 5, loopMs: 0, ...request, status: 'Unavailable' }]);
});
