import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb, type Init, services } from '@quorate/api';
import { concatBytes, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { startTimed, type TimedMember } from '../member/testing/timed-cluster.ts';
import { malformed } from './testing/scripted-call.ts';

const { RequestOp, PutRequest, RangeRequest, DeleteRangeRequest, TxnRequest, Compare } = etcdserverpb;
const { Put, Range, RangeStream, DeleteRange, Txn, Compact } = services.KV.methods;
const bytes = utf8ToBytes;
const [a, b, z] = [bytes('a'), bytes('b'), bytes('z')];
const put = (request: Init<etcdserverpb.PutRequest>) => RequestOp.create({ requestPut: PutRequest.create(request) });
const get = (request: Init<etcdserverpb.RangeRequest>) =>
  RequestOp.create({ requestRange: RangeRequest.create(request) });
const remove = (request: Init<etcdserverpb.DeleteRangeRequest>) =>
  RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create(request) });
const nested = (request: Init<etcdserverpb.TxnRequest>) => RequestOp.create({ requestTxn: TxnRequest.create(request) });
const never = [Compare.create({ key: bytes('missing'), version: 1 })];

test('an invalid request fails with its error and adds no entry', async (t) => {
  const { leader } = await startTimed(t, { flags: ['--max-txn-ops=2'] });
  const before = leader.member.lastIndex();
  const three = { success: [put({ key: a }), put({ key: b }), put({ key: z })] };
  const calls = [
    ['ErrGRPCEmptyKey', leader.server.open(Put, { value: a })],
    ['ErrGRPCValueProvided', leader.server.open(Put, { key: a, value: a, ignoreValue: true })],
    ['ErrGRPCEmptyKey', leader.server.open(DeleteRange, { rangeEnd: z })],
    ['ErrGRPCEmptyKey', leader.server.open(Range, {})],
    ['ErrGRPCEmptyKey', leader.server.open(RangeStream, {})],
    ['RangeStreamRevisionFilter', leader.server.open(RangeStream, { key: a, minModRevision: 1 })],
    ['ErrGRPCFutureRev', await leader.finish(Range, { key: a, revision: 9 })],
    ['ErrGRPCFutureRev', await leader.finish(RangeStream, { key: a, revision: 9 })],
    ['ErrGRPCFutureRev', await leader.finish(Txn, { success: [get({ key: a, revision: 9 })] })],
    ['ErrGRPCFutureRev', await leader.finish(Txn, { success: [get({ key: a, rangeEnd: z, revision: 9 })] })],
    ['ErrGRPCDuplicateKey', leader.server.open(Txn, { success: [put({ key: a }), put({ key: a })] })],
    ['ErrGRPCTooManyOps', leader.server.open(Txn, three)],
  ] as const;
  assert.deepEqual(
    calls.map(([, { status }]) => status),
    calls.map(([status]) => status),
  );
  assert.deepEqual(calls.at(-1)?.[1].limits, ['txn-operations']);
  for (const method of [Put, DeleteRange, Range, RangeStream, Txn, Compact])
    assert.match(await leader.statusOf(method as typeof Put, malformed), /^grpc: error unmarshalling/);
  const manyFields = (field: Uint8Array) => concatBytes(new Array(65_537).fill(field));
  assert.equal(await leader.statusOf(Txn, manyFields(Uint8Array.of(0x0a, 0))), 'ErrGRPCTooManyOps');
  assert.equal(await leader.statusOf(Range, manyFields(Uint8Array.of(0x18, 0))), 'ErrGRPCRequestTooLarge');
  assert.equal(leader.member.lastIndex(), before);
});

test('above the quota every request that adds data fails, even an invalid one, and raises the alarm', async (t) => {
  const { leader } = await startTimed(t, { flags: ['--quota-backend-bytes=1'] });
  const { Alarm } = services.Maintenance.methods;
  const { AlarmAction, AlarmType } = etcdserverpb;
  for (const send of [
    () => leader.statusOf(Put, { key: a }),
    () => leader.statusOf(Put, { value: a }),
    () => leader.statusOf(Txn, { failure: [put({ key: a }), put({ key: a })] }),
    () => leader.statusOf(services.Lease.methods.LeaseGrant, { ttl: 5 }),
  ]) {
    assert.deepEqual([await send(), leader.member.alarms()], ['ErrGRPCNoSpace', ['NOSPACE']]);
    await leader.call(Alarm, { action: AlarmAction.DEACTIVATE, alarm: AlarmType.NOSPACE, memberId: leader.id });
  }
  assert.deepEqual([leader.has('a'), (await leader.call(services.Lease.methods.LeaseLeases, {})).leases], [false, []]);
  assert.equal(await leader.statusOf(DeleteRange, { key: a }), 'OK');
});

test('each kind of response has the same values, whether they are short, long or at the limit between both', async (t) => {
  const { leader } = await startTimed(t);
  for (const length of [0, 5, 32_730, 32_750, 32_768, 40_000]) {
    const value = 'v'.repeat(length);
    const write = () => leader.put('a', value);
    const inTxn = async (...success: etcdserverpb.RequestOp[]) => {
      const { responses, succeeded, header } = await leader.call(Txn, { success });
      assert.deepEqual([succeeded, header?.revision], [true, leader.member.revision()]);
      return responses[0];
    };
    const reads = [
      async () => (await leader.call(Range, { key: a })).kvs[0],
      async () => (await leader.call(Range, { key: a, rangeEnd: z })).kvs[0],
      async () => (await leader.call(RangeStream, { key: a })).rangeResponse?.kvs[0],
      async () => (await leader.call(Put, { key: a, prevKv: true })).prevKv,
      async () => (await leader.call(DeleteRange, { key: a, prevKv: true })).prevKvs[0],
      async () => (await inTxn(get({ key: a })))?.responseRange?.kvs[0],
      async () => (await inTxn(get({ key: a, rangeEnd: z })))?.responseRange?.kvs[0],
      async () => (await inTxn(get({ key: a }), put({ key: z })))?.responseRange?.kvs[0],
      async () => (await inTxn(get({ key: a }), nested({ success: [put({ key: z })] })))?.responseRange?.kvs[0],
    ];
    for (const [kind, read] of reads.entries()) {
      const { header } = await write();
      const found = await read();
      assert.ok(
        found && utf8FromBytes(found.value) === value && found.modRevision === header?.revision,
        `${kind} ${length}`,
      );
    }
  }
});

test('a transaction reports its branch and whether it has written, also if the member has enclosed it', async (t) => {
  const { leader } = await startTimed(t);
  const [plain, inner] = [put({ key: a }), nested({ success: [put({ key: a })] })];
  const table: [name: string, Init<etcdserverpb.TxnRequest>, succeeded: boolean, writes: boolean, responses: number][] =
    [
      ['a read', { success: [get({ key: a })] }, true, false, 1],
      ['a read in the other branch', { compare: never, success: [get({ key: a })] }, false, false, 0],
      ['a put', { success: [plain] }, true, true, 1],
      ['a put in the other branch', { compare: never, success: [plain] }, false, false, 0],
      ['a nested put', { success: [inner, get({ key: a })] }, true, true, 2],
      ['a nested put in the other branch', { compare: never, success: [inner] }, false, false, 0],
      ['a nested put in the failure branch', { compare: never, failure: [inner] }, false, true, 1],
      [
        'a delete of all keys and a put',
        { success: [remove({ key: bytes('\0'), rangeEnd: bytes('\0') }), put({ key: b })] },
        true,
        true,
        2,
      ],
    ];
  for (const [name, request, succeeded, writes, responses] of table) {
    const { response, notes } = await leader.finish(Txn, request);
    assert.deepEqual(
      [response.succeeded, response.responses.length, notes],
      [succeeded, responses, [{ succeeded, writes }]],
      name,
    );
  }
});

test('a transaction that deletes a key and then puts it is refused beside etcd', async (t) => {
  const { leader } = await startTimed(t, { size: 2, release: '3.7.1' });
  const all = { key: a, rangeEnd: bytes('\0') };
  assert.match(await leader.statusOf(Txn, { success: [remove(all), put({ key: b })] }), /not safe for another member/);
  assert.equal(await leader.statusOf(Txn, { success: [remove({ key: a }), put({ key: b })] }), 'OK');
});

test('a member that is cut off serves only serializable reads, and its other reads wait for the newest value', async (t) => {
  const { cluster, clock, leader, follower } = await startTimed(t, { size: 3 });
  follower.isCutOff = true;
  await leader.put('a');
  const reads = (serializable: boolean) => {
    const { server } = follower;
    const [one, many] = [
      { key: a, serializable },
      { key: a, rangeEnd: z, serializable },
    ];
    const ranges = [one, many].map((request) => server.open(Range, request));
    const txns = [one, many].map((request) => server.open(Txn, { success: [get(request)] }));
    const stream = server.open(RangeStream, many).send({ key: z, serializable: true });
    const members = server.open(services.Cluster.methods.MemberList, { linearizable: !serializable });
    return () => [
      ...ranges.map(({ responses }) => responses[0]?.count),
      ...txns.map(({ responses }) => responses[0]?.responses[0]?.responseRange?.count),
      stream.responses[0]?.rangeResponse?.count,
      members.responses[0]?.members.length,
    ];
  };
  const [stale, fresh] = [reads(true), reads(false)];
  await clock.advanceAsync(300);
  assert.deepEqual([stale(), fresh()], [[0, 0, 0, 0, 0, 3], new Array(6).fill(undefined)]);
  follower.isCutOff = false;
  await cluster.until(() => !fresh().includes(undefined));
  assert.deepEqual(fresh(), [1, 1, 1, 1, 1, 3]);
  follower.isCutOff = true;
  assert.match(await follower.statusOf(Range, { key: a }), /^ErrGRPC(?:Timeout|LeaderChanged)/);
});

test('an unhealthy member fails only the read with which etcdctl asks for its health', async (t) => {
  const { leader } = await startTimed(t);
  const key = bytes('health');
  const requests = [{ key }, { key, serializable: true }, { key, rangeEnd: z }, { key: bytes('wealth') }, { key: a }];
  const statuses = () => requests.map((request) => leader.server.open(Range, request).status);
  assert.deepEqual(statuses(), ['OK', 'OK', 'OK', 'OK', 'OK']);
  await leader.member.checkRead(false);
  leader.member.serving.report({ kind: 'unhealthy', reason: 'the disk is full' });
  assert.deepEqual(statuses(), ['ErrGRPCUnhealthy', 'OK', 'OK', 'OK', 'OK']);
  await assert.rejects(leader.member.checkRead(false), /the disk is full/);
  await leader.member.checkRead(true);
});

test('a stalled member refuses all calls that another member can answer, before they add an entry', async (t) => {
  const { clock, leader } = await startTimed(t);
  const before = leader.member.lastIndex();
  leader.member.serving.report({ kind: 'stalled', reason: 'slow' });
  const { KV, Watch, Lease, Auth, Cluster, Lock, Election, Health } = services;
  const methods = [KV, Watch, Lease, Auth, Cluster, Lock, Election, Health].flatMap((one) =>
    Object.values(one.methods),
  );
  const calls = methods.map((method: typeof Put) => leader.server.open(method, method === Put ? { key: a } : {}));
  const status = leader.server.open(services.Maintenance.methods.Status, {});
  await clock.settleAsync();
  assert.deepEqual(
    calls
      .filter((call) => call.status !== 'MemberStalled')
      .map(({ path }) => path.split('.').at(-1))
      .sort(),
    ['Cluster/MemberList', 'Health/Check', 'Health/List', 'Health/Watch', 'Lease/LeaseKeepAlive'],
  );
  assert.deepEqual(
    [status.response.errors, leader.member.lastIndex()],
    [['quorate: the member is stalled: slow'], before],
  );
});

test('a member that has lost its leader refuses only the clients that require one', async (t) => {
  const { cluster, follower } = await startTimed(t, { size: 3 });
  const read = (hasleader: string) =>
    follower.server.open(Range, { key: a, serializable: true }, { metadata: { hasleader } }).status;
  assert.equal(read('true'), 'OK');
  const watches = ['true', 'false'].map((hasleader) =>
    follower.server.open(services.Watch.methods.Watch, undefined, { metadata: { hasleader } }),
  );
  follower.isCutOff = true;
  await cluster.until(() => watches[0]?.status !== 'open');
  assert.deepEqual([read('true'), read('false')], ['ErrGRPCNoLeader', 'OK']);
  assert.deepEqual(
    watches.map(({ status }) => status),
    ['ErrGRPCNoLeader', 'open'],
  );
  assert.equal(follower.member.hasLeader(), false);
  assert.deepEqual((await follower.call(services.Maintenance.methods.Status, {})).errors, ['etcdserver: no leader']);
  await assert.rejects(cluster.wait(follower.member.checkRead(false)), /etcdserver: /);
});

test('a physical compaction responds when the history is deleted, and another one at once', async (t) => {
  const flags = ['--compaction-batch-limit=1', '--compaction-sleep-interval=1s'];
  const { cluster, leader } = await startTimed(t, { flags });
  const statusesBesideReader = async (node: TimedMember, physical: boolean) => {
    for (let i = 0; i < 5; i++) await node.put('a');
    const reader = node.member.store.pins.add(node.member.revision() - 2);
    const call = node.server.open(Compact, { revision: node.member.revision(), physical });
    await cluster.clock.advanceAsync(200);
    const early = call.status;
    node.member.store.pins.release(reader);
    await cluster.until(() => call.status !== 'open');
    return [early, call.status];
  };
  assert.deepEqual(
    [await statusesBesideReader(leader, true), await statusesBesideReader(leader, false)],
    [
      ['open', 'OK'],
      ['OK', 'OK'],
    ],
  );
});
