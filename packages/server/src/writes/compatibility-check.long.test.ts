import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { authpb, etcdserverpb, type Init, type Method, services } from '@quorate/api';
import { latin1ToBytes, silentLogger } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { createGrpcServer, GrpcStatusError } from '@quorate/transport';
import type { Member } from '../member/member.ts';
import { proposeRequest, RequestField } from '../replica/proposals.ts';
import { LocalCluster, until } from '../testing/local-cluster.ts';

const { RequestOp, PutRequest, RangeRequest, TxnRequest, AlarmAction, AlarmType } = etcdserverpb;
const { Put, DeleteRange, Txn, Compact } = services.KV.methods;
const { UserAdd, UserChangePassword, UserGet, UserGrantRole, RoleAdd, RoleGrantPermission, AuthEnable, Authenticate } =
  services.Auth.methods;
const { Alarm } = services.Maintenance.methods;
const key = latin1ToBytes;
const put = (name: string) => RequestOp.create({ requestPut: PutRequest.create({ key: key(name) }) });
const readAt = (revision: number) =>
  RequestOp.create({ requestRange: RangeRequest.create({ key: key('a'), revision }) });
const nested = (...success: etcdserverpb.RequestOp[]) =>
  RequestOp.create({ requestTxn: TxnRequest.create({ success }) });
const grant = (start: string, end: string) => ({
  name: 'al',
  perm: { permType: authpb.PermissionType.READWRITE, key: key(start), rangeEnd: key(end) },
});

function clientOf(t: TestContext, member: Member) {
  const server = createGrpcServer({ clock: new NodeClock(), logger: silentLogger });
  member.serveOn(server);
  t.after(() => server.close());
  let metadata: [string, string][] = [];
  const call = async <Q extends object, A extends object>(method: Method<Q, A>, request: Init<Q>): Promise<A> => {
    const bytes = method.request.encode(method.request.create(request));
    return method.response.decode(await server.local.unary(method.path, bytes, { metadata }));
  };
  const logIn = async (name: string) => {
    metadata = [['token', (await call(Authenticate, { name, password: 'p' })).token]];
  };
  return { call, logIn };
}

/** Starts three members. Each takes the others for this release of etcd, or for Quorate. */
async function start(t: TestContext, release?: string) {
  const cluster = new LocalCluster(['a', 'b', 'c'], ['--election-timeout=300', '--strict-reconfig-check=false']);
  const errors: Record<string, unknown>[] = [];
  if (release !== undefined) cluster.peerVersion = { server: release };
  cluster.logger = { ...silentLogger, error: (message, fields) => errors.push({ message, ...fields }) };
  t.after(() => cluster.stop());
  await cluster.start();
  await until(() => cluster.members.every((member) => member.cluster.version !== undefined));
  const leader = cluster.leader() as Member;
  const client = clientOf(t, leader);
  /** Returns the error of a call, which must not have added an entry to the log. */
  const refusalOf = async (makeCall: () => Promise<unknown>): Promise<string> => {
    await leader.checkRead(false);
    const before = leader.store.backend.consistentIndex;
    const error = await makeCall().then(
      () => assert.fail('the call has succeeded'),
      (thrown: unknown) => thrown,
    );
    assert.equal(leader.store.backend.consistentIndex, before, 'the request has no entry');
    return error instanceof GrpcStatusError ? error.details : String(error);
  };
  /** Enables auth, with a user al who may write [a, c). */
  const enableAuth = async () => {
    for (const name of ['root', 'al']) {
      const user = etcdserverpb.AuthUserAddRequest.create({ name, password: 'p' });
      await proposeRequest(leader.proposals, RequestField.authUserAdd, etcdserverpb.AuthUserAddRequest.encode(user));
      await client.call(RoleAdd, { name });
      await client.call(UserGrantRole, { user: name, role: name });
    }
    await client.call(RoleGrantPermission, grant('a', 'c'));
    await client.call(AuthEnable, {});
  };
  return { cluster, leader, errors, refusalOf, enableAuth, ...client };
}

const limited = { timeout: 30_000 };

test('beside an old etcd, requests that the applier would refuse do not reach the log', limited, async (t) => {
  const { call, logIn, refusalOf, enableAuth, errors } = await start(t, '3.4.23');
  await enableAuth();
  await logIn('al');
  for (const success of [
    [nested(put('z'))],
    [put('a'), RequestOp.create({ requestRange: RangeRequest.create({ key: key('z') }) })],
  ]) {
    assert.match(await refusalOf(() => call(Txn, { success })), /permission denied/);
  }
  assert.match(await refusalOf(() => call(DeleteRange, { key: key('z') })), /permission denied/);
  assert.match(await refusalOf(() => call(RoleAdd, { name: 'new' })), /permission denied/);
  await logIn('root');
  assert.match(await refusalOf(() => call(RoleGrantPermission, grant('key9', 'key10'))), /invalid auth management/);
  assert.match(await refusalOf(() => call(RoleGrantPermission, { name: 'al' })), /permission not given/);
  assert.match(await refusalOf(() => call(RoleAdd, { name: 'x'.repeat(32_769) })), /too large/);
  await call(Alarm, { action: AlarmAction.ACTIVATE, memberId: 1n, alarm: AlarmType.NOSPACE });
  assert.match(await refusalOf(() => call(Txn, { success: [nested(put('a'))] })), /space exceeded/);
  assert.deepEqual(errors, []);
});

test('a member that lags refuses a request only after it has caught up', limited, async (t) => {
  const { cluster, leader, call, logIn, enableAuth } = await start(t, '3.6.0');
  await enableAuth();
  const { member } = cluster.follower();
  const al = clientOf(t, member);
  await al.logIn('al');
  await logIn('root');
  cluster.disconnected.add(member.memberId);
  await call(RoleGrantPermission, grant('z', ''));
  const written = al.call(Put, { key: key('z') });
  await leader.checkRead(false);
  cluster.disconnected.clear();
  assert.equal((await written).header?.revision, 2);
});

test(
  'a transaction that races with a compaction or an alarm gives all releases the same result',
  limited,
  async (t) => {
    const { leader, call, errors } = await start(t, '3.4.23');
    for (const name of 'abc') await call(Put, { key: key(name) });
    const { succeeded, responses } = await call(Txn, { success: [put('d'), readAt(2), nested(put('e'))] });
    assert.deepEqual(
      [
        succeeded,
        responses[0]?.responsePut?.header?.revision,
        responses[1]?.responseRange?.count,
        responses[2]?.responseTxn?.succeeded,
      ],
      [true, 5, 1, true],
    );
    // Both requests of a pair pass the gate before the first one is applied.
    await Promise.all([
      call(Compact, { revision: 4 }),
      assert.rejects(call(Txn, { success: [put('f'), readAt(2)] }), /compacted/),
    ]);
    await Promise.all([
      call(Alarm, { action: AlarmAction.ACTIVATE, memberId: 1n, alarm: AlarmType.NOSPACE }),
      assert.rejects(call(Txn, { success: [nested(put('g'))] }), /space exceeded/),
    ]);
    await leader.checkRead(false);
    assert.deepEqual([leader.revision(), errors], [5, []]);
  },
);

test(
  'an entry that an old etcd has proposed and applies differently is logged with its keys and members',
  limited,
  async (t) => {
    const { leader, errors } = await start(t, '3.6.17');
    const txn = TxnRequest.encode(TxnRequest.create({ success: [put('a'), readAt(9)] }));
    assert.equal(await proposeRequest(leader.proposals, RequestField.txn, txn), 'ErrGRPCFutureRev');
    await until(() => errors.length === 3);
    const { message, difference, keys, members } = errors[0] ?? {};
    assert.deepEqual(
      [message, difference, keys],
      ['applied an entry that another member applies differently', 'skipped-reads', ['a']],
    );
    assert.match(String(members), /^\w \([\da-f]+, etcd 3\.6\.17\),\w \([\da-f]+, etcd 3\.6\.17\)$/);
  },
);

test('a name that is not UTF-8 works only if it is stored and no member runs etcd 3.7', limited, async (t) => {
  for (const release of [undefined, '3.7.4']) {
    const { leader, call, logIn, refusalOf, enableAuth } = await start(t, release);
    const name = 'j\udcfcrgen';
    assert.match(await refusalOf(() => call(UserAdd, { name, password: 'p' })), /invalid UTF-8/);
    const user = etcdserverpb.AuthUserAddRequest.create({ name, password: 'p' });
    await proposeRequest(leader.proposals, RequestField.authUserAdd, etcdserverpb.AuthUserAddRequest.encode(user));
    await enableAuth();
    if (release === undefined) {
      await logIn(name);
      assert.deepEqual((await call(UserGet, { name })).roles, []);
    } else {
      assert.match(await refusalOf(() => logIn(name)), /not safe for another member: .*etcd 3\.7\.4\) stops on a name/);
      await logIn('root');
      assert.match(await refusalOf(() => call(UserGet, { name })), /not safe for another member/);
    }
  }
});

test('a new password that is not UTF-8 is refused only beside etcd 3.7', limited, async (t) => {
  const user = { name: 'u', password: 'j\udcfcrgen' };
  const beside = await start(t, '3.7.0');
  assert.match(await beside.refusalOf(() => beside.call(UserAdd, user)), /not safe for another member/);
  await beside.call(UserAdd, { name: 'u', password: 'jürgen' });
  assert.match(await beside.refusalOf(() => beside.call(UserChangePassword, user)), /not safe for another member/);
  await (await start(t)).call(UserAdd, user);
});

test('alarms that etcd 3.4 or 3.5 cannot handle do not reach the log', limited, async (t) => {
  const { leader, call, refusalOf } = await start(t, '3.5.21');
  assert.match(await refusalOf(() => call(Alarm, { action: AlarmAction.ACTIVATE, alarm: 7 })), /unknown type/);
  const before = leader.store.backend.consistentIndex;
  for (const action of [AlarmAction.ACTIVATE, 7]) assert.deepEqual((await call(Alarm, { action })).alarms, []);
  assert.equal(leader.store.backend.consistentIndex, before);
});

test('a put inside a delete without an end is refused only beside an etcd that would stop', limited, async (t) => {
  const deleteAll = RequestOp.create({ requestDeleteRange: { key: key('a'), rangeEnd: key('\0'), prevKv: false } });
  const beside = await start(t, '3.7.5');
  assert.match(await beside.refusalOf(() => beside.call(Txn, { failure: [deleteAll, nested(put('b'))] })), /not safe/);
  assert.equal((await beside.call(Txn, { success: [deleteAll, put('0')] })).header?.revision, 2);
  assert.equal((await (await start(t)).call(Txn, { success: [deleteAll, put('b')] })).header?.revision, 2);
});

test("an administrator's revocation that follows a change of users is applied by all releases", limited, async (t) => {
  const { leader, call, logIn, enableAuth, errors } = await start(t, '3.5.9');
  const { LeaseGrant, LeaseRevoke } = services.Lease.methods;
  await call(LeaseGrant, { id: 1n, ttl: 60 });
  await call(Put, { key: key('a'), lease: 1n });
  await enableAuth();
  await logIn('root');
  const revoked = call(LeaseRevoke, { id: 1n });
  const role = etcdserverpb.AuthRoleAddRequest.encode({ name: 'first' });
  await proposeRequest(leader.proposals, RequestField.authRoleAdd, role, { username: 'root', authRevision: 1 });
  assert.equal((await revoked).header?.revision, 3);
  await leader.checkRead(false);
  assert.deepEqual(errors, []);
});

test('changes of members that an old etcd would stop on or misread are refused or completed', limited, async (t) => {
  const { MemberAdd, MemberUpdate } = services.Cluster.methods;
  const { leader, call, refusalOf, errors } = await start(t, '3.5.12');
  for (const url of ['unix:///tmp/peer', 'http://a^b:1']) {
    assert.match(await refusalOf(() => call(MemberAdd, { peerUrls: [url] })), /URLs are invalid/);
  }
  const id = (await call(MemberAdd, { peerUrls: ['http://d:1'], isLearner: true })).member?.id;
  const { members } = await call(MemberUpdate, { id, peerUrls: ['http://d:2'] });
  assert.equal(members.find((member) => member.id === id)?.isLearner, true);
  // A report of the update would come before the report of this later entry.
  await proposeRequest(
    leader.proposals,
    RequestField.txn,
    TxnRequest.encode(TxnRequest.create({ success: [put('a'), readAt(9)] })),
  );
  await until(() => errors.length > 0);
  assert.equal(errors[0]?.difference, 'skipped-reads');
});

test('a snapshot is reported if its receiver would keep its old permissions', limited, async (t) => {
  const { cluster, leader, enableAuth, errors } = await start(t, '3.5.5');
  await enableAuth();
  const { name, member } = cluster.follower();
  leader.peerRequestHandler.reportSnapshot(member.memberId, 'finished');
  await until(() => errors.length > 0);
  assert.equal(errors[0]?.difference, 'snapshot-permissions');
  assert.match(String(errors[0]?.members), new RegExp(`^${name} \\(\\w+, etcd 3.5.5\\)$`));
});

test('a client may nest transactions as deeply as --max-txn-ops allows', limited, async (t) => {
  const { call } = await start(t);
  let operation = put('a');
  for (let depth = 1; depth < 128; depth++) operation = nested(operation);
  assert.equal((await call(Txn, { success: [operation] })).header?.revision, 2);
  await assert.rejects(call(Txn, { success: [nested(operation)] }), /too many operations/);
});
