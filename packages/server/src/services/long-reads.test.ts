import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { etcdserverpb, type Init, services } from '@quorate/api';
import { CodedError, utf8ToBytes } from '@quorate/base';
import { startTimed, type TimedSettings } from '../member/testing/timed-cluster.ts';
import { malformed } from './testing/scripted-call.ts';

const { RequestOp, PutRequest, RangeRequest, WatchCreateRequest, Compare, CompareTarget } = etcdserverpb;
const { Put, Range, RangeStream, Txn, Compact, DeleteRange } = services.KV.methods;
const { Watch } = services.Watch.methods;
const all = { key: utf8ToBytes('a'), rangeEnd: utf8ToBytes('b') };
const first = utf8ToBytes('a1000');
const txnOf = (request: Init<etcdserverpb.RangeRequest>) => ({
  success: [RequestOp.create({ requestRange: RangeRequest.create(request) })],
});
const watchOf = (request: Init<etcdserverpb.WatchCreateRequest>) => ({
  createRequest: WatchCreateRequest.create(request),
});

/** Starts a member with keys that have values of these lengths. */
async function startWith(t: TestContext, lengths: readonly number[], settings: TimedSettings = {}) {
  const started = await startTimed(t, { ...settings, flags: ['--max-txn-ops=1000', ...(settings.flags ?? [])] });
  const puts = lengths.map((length, i) =>
    PutRequest.create({ key: utf8ToBytes(`a${1000 + i}`), value: new Uint8Array(length) }),
  );
  if (settings.flags !== undefined) for (const put of puts) await started.leader.call(Put, put);
  else await started.leader.call(Txn, { success: puts.map((requestPut) => RequestOp.create({ requestPut })) });
  return started;
}
const times = (count: number, length: number): number[] => new Array(count).fill(length);

test('the chunks of a range stream double while they are small, and halve while they are large', async (t) => {
  const flags = ['--max-request-bytes=2000'];
  for (const [name, lengths, counts] of [
    ['one chunk', times(10, 0), [10]],
    ['small values', times(71, 0), [10, 20, 40, 1]],
    ['medium values', times(25, 150), [10, 10, 5]],
    ['large values', times(21, 1500), [10, 5, 2, 2, 2]],
    // A chunk ends at 16 times the size of a request.
    ['large values after small values', [...times(30, 0), ...times(20, 1900)], [10, 20, 17, 3]],
  ] as const) {
    const { leader } = await startWith(t, lengths, { flags });
    const { responses, status } = await leader.finish(RangeStream, all);
    const chunks = responses.map(({ rangeResponse }) => rangeResponse ?? assert.fail());
    assert.deepEqual([status, chunks.map(({ kvs }) => kvs.length)], ['OK', counts], name);
    const ends = chunks.map(({ header, count }) => [header?.revision, count]);
    assert.deepEqual(ends, [...counts.slice(1).map(() => [undefined, 0]), [lengths.length + 1, lengths.length]], name);
  }
});

test('a slow range stream keeps its revision while the keys change, and also reads an older revision', async (t) => {
  const { cluster, leader } = await startWith(t, times(30, 3));
  await leader.put('a1029', 'newer');
  const streams = [0, 2].map((revision) => leader.server.open(RangeStream, { ...all, revision }, { isFull: true }));
  await cluster.clock.settleAsync();
  await leader.call(DeleteRange, all);
  await leader.call(Compact, { revision: 4 });
  await cluster.clock.advanceAsync(1000);
  assert.deepEqual(
    streams.map(({ responses }) => responses.length),
    [1, 1],
  );
  for (const stream of streams) stream.drain();
  await cluster.wait(leader.member.store.whenCompacted());
  const lastOf = ({ response, status }: (typeof streams)[number]) => [
    status,
    response.rangeResponse?.kvs.length,
    response.rangeResponse?.kvs.at(-1)?.value.length,
  ];
  assert.deepEqual(streams.map(lastOf), [
    ['OK', 20, 5],
    ['OK', 20, 3],
  ]);
  assert.equal(leader.logger.lines.filter((line) => !line.startsWith('info')).join(), '');
});

test('a read that has ended in any way holds neither memory nor its revision', async (t) => {
  const { cluster, clock, leader } = await startWith(t, times(600, 100));
  const { server, member } = leader;
  const reads = [
    (settings: object) => server.open(Range, all, settings),
    (settings: object) => server.open(Range, { ...all, limit: 1 }, settings),
    (settings: object) =>
      server.open(Range, { ...all, keysOnly: true, sortTarget: etcdserverpb.SortTarget.VALUE }, settings),
    (settings: object) => server.open(RangeStream, all, settings),
    (settings: object) => server.open(Txn, txnOf(all), settings),
    (settings: object) => server.open(Txn, txnOf({ ...all, keysOnly: true }), settings),
  ];
  for (const read of reads) {
    const [complete, cancelledEarly, cancelledLate] = [read({}), read({}), read({ isSlow: true })];
    cancelledEarly.cancel();
    await clock.settleAsync();
    cancelledLate.cancel();
    assert.equal(complete.status, 'OK');
  }
  await leader.put('z');
  const startMs = clock.nowMs();
  await leader.call(Compact, { revision: member.revision(), physical: true });
  await cluster.wait(member.store.whenCompacted());
  assert.deepEqual([clock.nowMs() - startMs < 400, server.grpc.responseMemory.bytes], [true, 0]);
});

test('a long read fails if its user loses the permission while the member finds the keys', async (t) => {
  const { cluster, clock, leader } = await startWith(t, times(600, 0));
  const { root, al } = await leader.enableAuth();
  const stream = leader.server.open(RangeStream, all, { ...al, isFull: true });
  await clock.settleAsync();
  // The range continues after the change.
  const { slices } = leader.member;
  const run = slices.run.bind(slices);
  const { mock } = t.mock.method(slices, 'run', (...args: Parameters<typeof run>) => changed.then(() => run(...args)));
  const changed = leader.call(services.Auth.methods.RoleDelete, { role: 'al' }, root);
  const range = leader.server.open(Range, all, al);
  mock.restore();
  await changed;
  stream.drain();
  await cluster.until(() => range.status !== 'open' && stream.status !== 'open');
  assert.deepEqual([range.status, stream.status], ['ErrGRPCPermissionDenied', 'ErrGRPCPermissionDenied']);
  assert.equal(
    stream.responses.some(({ rangeResponse }) => rangeResponse?.header !== undefined),
    false,
  );
});

test('a response that would hold too much memory is refused', async (t) => {
  const { leader } = await startWith(t, times(600, 100));
  Object.assign(leader.member, { memory: { ...leader.member.memory, responseBytes: 1000 } });
  for (const call of [await leader.finish(Range, all), await leader.finish(Txn, txnOf(all))])
    assert.deepEqual([call.status, call.limits], ['ResponseTooLarge', ['response-size']]);
  assert.equal(await leader.statusOf(Range, { ...all, countOnly: true }), 'OK');
});

test('a request that needs a damaged value fails without an entry, and its client tries again while a repair may follow', async (t) => {
  const { cluster, leader } = await startWith(t, times(3, 10));
  await cluster.restart(leader);
  const { member } = leader;
  const damaged = () => {
    throw new CodedError('bbolt/corrupt', 'page 7 is damaged');
  };
  const { backend } = member.store;
  const readers = Object.getOwnPropertyNames(Object.getPrototypeOf(backend)).filter((name) =>
    /^(?:\w+Revisions?|scanCommitted|hash)$/.test(name),
  );
  Object.assign(backend, Object.fromEntries(readers.map((name) => [name, damaged])));
  const before = member.lastIndex();
  const compare = [Compare.create({ key: first, target: CompareTarget.VALUE, value: first })];
  const write = RequestOp.create({ requestPut: PutRequest.create({ key: first }) });
  for (const [keepsDamage, status] of [
    [false, 'MemberStalled'],
    [true, 'DamagedPage'],
  ] as const) {
    member.serving.keepsDamage = keepsDamage;
    const statuses = [
      await leader.statusOf(Range, { key: first }),
      await leader.statusOf(Range, all),
      await leader.statusOf(RangeStream, all),
      await leader.statusOf(Txn, txnOf({ key: first })),
      await leader.statusOf(Txn, txnOf(all)),
      await leader.statusOf(Txn, { compare, success: [write] }),
      await leader.statusOf(Put, { key: first, ignoreValue: true }),
      await leader.statusOf(services.Maintenance.methods.Hash, {}),
    ];
    assert.deepEqual(statuses, new Array(statuses.length).fill(status));
    const watch = leader.server.open(Watch, watchOf({ ...all, startRevision: 1 }));
    await cluster.clock.advanceAsync(200);
    const ending = [watch.status, watch.response.canceled, member.streams.size];
    assert.deepEqual(ending, keepsDamage ? ['open', true, 1] : [status, false, 0]);
  }
  assert.equal(member.lastIndex(), before);
});

test('a watch stream answers each request, survives a half-close, and leaves the member at each end', async (t) => {
  const { clock, leader } = await startTimed(t);
  const { server, member } = leader;
  const watch = server.open(Watch, watchOf(all));
  watch.send({ progressRequest: etcdserverpb.WatchProgressRequest.create() }).send({});
  await clock.advanceAsync(200);
  assert.deepEqual(
    [watch.hasHeaders, watch.isPaused, watch.responses.map(({ created }) => created)],
    [true, false, [true, false]],
  );
  watch.halfClose();
  await leader.put('a');
  assert.equal(watch.response.events.length, 1);
  watch.send({ cancelRequest: etcdserverpb.WatchCancelRequest.create({ watchId: watch.response.watchId }) });
  await leader.put('a');
  assert.deepEqual([watch.responses.length, watch.response.canceled, member.streams.size], [4, true, 1]);
  watch.send(watchOf(all)).cancel();
  assert.match(server.open(Watch, watchOf(all)).send(malformed).status, /unmarshalling/);
  await clock.settleAsync();
  assert.equal(member.streams.size, 0);
  assert.match(leader.metrics.expose(), /^etcd_debugging_mvcc_watcher_total 0$/m);
});
