import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { authpb, etcdserverpb, GrpcStatus, type Init, type Method, prefixRangeEnd, services } from '@quorate/api';
import { type LogFields, MemoryDisk, parseMetrics, silentLogger, utf8ToBytes } from '@quorate/base';
import { double } from '@quorate/base/testing';
import { type Call, createGrpcServer } from '@quorate/transport';
import { makeConfig } from '../config/config.ts';
import { parseArguments } from '../config/parse.ts';
import { Member } from '../member/member.ts';
import { RequestField } from '../replica/proposals.ts';
import { put as putUnchecked } from '../testing/local-cluster.ts';
import { memberDeps } from '../testing/member-deps.ts';
import { allowanceBytes } from './growth-allowance.ts';
import { WriteLimits } from './write-limits.ts';

const { KV, Auth, Lease, Lock } = services;
const { PutRequest, RequestOp, TxnRequest, DeleteRangeRequest } = etcdserverpb;

async function startMember(t: TestContext, limits: string, disk = new MemoryDisk()) {
  const warnings: (LogFields | undefined)[] = [];
  const warn = (text: string, fields?: LogFields) => void (text.includes('limit') && warnings.push(fields));
  const deps = { ...memberDeps(disk), logger: { ...silentLogger, warn } };
  const member = await Member.open(deps, makeConfig(parseArguments([`--write-limits=${limits}`])));
  const server = createGrpcServer(deps, {});
  member.serveOn(server);
  let stopped: Promise<void> | undefined;
  const stop = () => (stopped ??= member.stop());
  t.after(stop);
  await member.start();
  const call = async <Q, A>(method: Method<Q, A>, request: Init<Q>, token?: string) => {
    const bytes = method.request.encode(method.request.create(request));
    const metadata = token === undefined ? [] : ([['token', token]] as const);
    return method.response.decode(await server.local.unary(method.path, bytes, { metadata }));
  };
  return {
    member,
    warnings,
    stop,
    call,
    put: (key: string, bytes = 1, token?: string) => call(KV.methods.Put, putOf(key, bytes), token),
    /** Returns the values of a metric, by its labels `name` and `resource`. */
    metric: (name: string) => {
      const samples = parseMetrics(deps.metrics.expose(), new Set([name])).get(name) ?? [];
      return Object.fromEntries(samples.map(({ labels, value }) => [`${labels.name} ${labels.resource}`, value]));
    },
  };
}

const putOf = (key: string, bytes = 1) => PutRequest.create({ key: utf8ToBytes(key), value: new Uint8Array(bytes) });
const putOp = (key: string) => RequestOp.create({ requestPut: putOf(key) });
const exceeded = (name: string, max: string) => ({
  code: GrpcStatus.ResourceExhausted,
  details: `quorate: write limit "${name}" exceeded: ${max}`,
});

test('a limit of keys is exact for concurrent puts, and rejects them before they are proposed', async (t) => {
  const { member, call, put, metric } = await startMember(t, 'name=a prefix=a/ keys=3 mode=enforce');
  const before = member.lastIndex();
  const results = await Promise.allSettled(Array.from({ length: 10 }, (_, i) => put(`a/${i}`)));
  assert.equal(results.filter(({ status }) => status === 'fulfilled').length, 3);
  assert.equal(member.lastIndex(), before + 3);
  assert.deepEqual(metric('quorate_limit_exceeded_total'), { 'a keys': 7 });
  await assert.rejects(put('a/9'), exceeded('a', 'keys=3'));
  const { id } = await call(Lease.methods.LeaseGrant, { ttl: 60 });
  await assert.rejects(call(Lock.methods.Lock, { name: utf8ToBytes('a/lock'), lease: id }), {
    ...exceeded('a', 'keys=3'),
    code: GrpcStatus.Unknown,
  });
  await Promise.all([put('a/0', 1_000), put('a'), put('a0')]);
  await call(KV.methods.DeleteRange, { key: utf8ToBytes('a/1') });
  // Neither a put that has failed nor a key of a revoked lease keeps its place.
  await assert.rejects(call(KV.methods.Put, { ...putOf('a/8'), lease: 7n }), { code: GrpcStatus.NotFound });
  await call(KV.methods.Put, { ...putOf('a/8'), lease: id });
  await call(Lease.methods.LeaseRevoke, { id });
  await put('a/9');
});

test('above a limit of bytes, deletes and puts that add nothing still work, also after a restart', async (t) => {
  const disk = new MemoryDisk();
  const first = await startMember(t, '', disk);
  await Promise.all([first.put('a/1', 1_000), first.put('a/2', 1_000)]);
  assert.deepEqual(first.metric('quorate_limit_usage'), {});
  await first.stop();
  const { call, put, metric } = await startMember(t, 'name=a prefix=a/ bytes=1KB mode=enforce', disk);
  assert.deepEqual(metric('quorate_limit_usage'), { 'a bytes': 2 * 1_047, 'a keys': 2 });
  await assert.rejects(put('a/1', 1_001 + allowanceBytes), exceeded('a', 'bytes=1000'));
  await put('a/1', 1_000);
  await put('a/1', 500);
  const requestDeleteRange = DeleteRangeRequest.create({ key: utf8ToBytes('a/2') });
  await call(KV.methods.Txn, { success: [RequestOp.create({ requestDeleteRange })] });
  await assert.rejects(put('a/2', 407), exceeded('a', 'bytes=1000'));
  await put('a/2', 406);
  assert.equal(metric('quorate_limit_usage')['a bytes'], 1_000);
});

test('at a limit of bytes, each key can grow by its own allowance, so a program can mark and delete it', async (t) => {
  const { call, put, metric } = await startMember(t, 'name=a prefix=a/ bytes=3741 mode=enforce');
  const full = exceeded('a', 'bytes=3741');
  for (const key of ['a/1', 'a/2', 'a/3']) await put(key, 1_200);
  assert.equal(metric('quorate_limit_usage')['a bytes'], 3_741);
  // Neither steps, nor concurrent puts, nor a shorter value in between renew the allowance.
  const largest = 1_200 + allowanceBytes;
  await Promise.all([put('a/1', 3_000), put('a/1', largest), assert.rejects(put('a/1', largest + 1), full)]);
  await put('a/1', 2_000);
  await assert.rejects(put('a/1', largest + 1), full);
  await put('a/1', largest);
  const grow = (key: string, bytes: number) => RequestOp.create({ requestPut: putOf(key, bytes) });
  for (const other of [putOp('a/4'), grow('a/1', largest + 1)])
    await assert.rejects(call(KV.methods.Txn, { success: [grow('a/2', 1_240)], failure: [other] }), full);
  // A key without an allowance can still get a lease.
  const { id } = await call(Lease.methods.LeaseGrant, { ttl: 60 });
  await call(KV.methods.Put, { ...putOf('a/1', largest), lease: id });
  await call(KV.methods.Txn, { success: [grow('a/2', 1_240), grow('a/3', 1_240)] });
  assert.equal(metric('quorate_limit_exceeded_total')['a bytes'], 4);
  // Within the limit, the allowances begin again.
  await call(Lease.methods.LeaseRevoke, { id });
  await put('a/2', 2_000);
  await put('a/2', 2_000 + allowanceBytes);
  await assert.rejects(put('a/1'), full);
});

test('a key that is created again does not inherit the allowance of the deleted key', async (t) => {
  const { member, call, put } = await startMember(t, 'name=a prefix=a/ bytes=0 mode=enforce');
  // These writes bypass the limit, like the writes through another member.
  await putUnchecked(member, 'a/1', '');
  await put('a/1', 1);
  await call(KV.methods.DeleteRange, { key: utf8ToBytes('a/1') });
  await putUnchecked(member, 'a/1', 'x'.repeat(10_000));
  await put('a/1', 10_001);
});

test('a limit that allows nothing still allows leases, reads, deletes and compactions', async (t) => {
  const limits = 'name=a prefix= keys=0 bytes=0 writes-per-second=0 mode=enforce';
  const { member, call, metric } = await startMember(t, limits);
  const [a, b, c] = ['a', 'b', 'c'].map(utf8ToBytes);
  for (const key of ['a', 'b', 'c']) await putUnchecked(member, key, 'v');
  const { id } = await call(Lease.methods.LeaseGrant, { ttl: 60 });
  await call(Lease.methods.LeaseTimeToLive, { id });
  await call(Lease.methods.LeaseRevoke, { id });
  await call(KV.methods.Range, { key: a });
  await call(KV.methods.DeleteRange, { key: a });
  await call(Lock.methods.Unlock, { key: b });
  const requestDeleteRange = DeleteRangeRequest.create({ key: c });
  await call(KV.methods.Txn, { success: [RequestOp.create({ requestDeleteRange })] });
  await call(KV.methods.Compact, { revision: member.revision() });
  assert.deepEqual(metric('quorate_limit_usage'), { 'a bytes': 0, 'a keys': 0 });
});

test('the larger branch of a transaction counts, with its nested transactions', async (t) => {
  const { call } = await startMember(t, 'name=a prefix=a/ keys=2 mode=enforce');
  const nested = RequestOp.create({ requestTxn: TxnRequest.create({ failure: [putOp('a/2'), putOp('a/3')] }) });
  await assert.rejects(call(KV.methods.Txn, { failure: [putOp('a/1'), nested] }), exceeded('a', 'keys=2'));
  await call(KV.methods.Txn, { success: [putOp('a/4'), putOp('a/5'), putOp('b')], failure: [nested] });
});

test('a limit that only warns lets writes pass, counts them, and logs once', async (t) => {
  const limits = 'name=soft prefix= keys=1, name=hard prefix=%FF keys=0 mode=enforce, name=other prefix=b keys=1';
  const { call, put, metric, warnings } = await startMember(t, limits);
  for (const key of ['a1', 'a2', 'a3']) await put(key);
  assert.deepEqual(metric('quorate_limit_exceeded_total'), { 'soft keys': 2, 'hard keys': 0, 'other keys': 0 });
  assert.deepEqual(warnings, [
    { limit: 'soft', resource: 'keys', max: 1, mode: 'warn', user: '', remote: 'in-process' },
  ]);
  await assert.rejects(call(KV.methods.Put, { key: Uint8Array.of(0xff, 0xff) }), exceeded('hard', 'keys=0'));
});

test("a user's limit counts the keys that the user may write, and writes without permission use no limit", async (t) => {
  const limits = 'name=ci user=ci keys=2 mode=enforce, name=closed prefix=z/ writes-per-second=0 mode=enforce';
  const { call, put, metric } = await startMember(t, limits);
  for (const key of ['a/1', 'b/1', 'b/2']) await put(key);
  for (const name of ['root', 'ci']) {
    await call(Auth.methods.UserAdd, { name, password: 'secret' });
    await call(Auth.methods.RoleAdd, { name });
    await call(Auth.methods.UserGrantRole, { user: name, role: name });
  }
  await call(Auth.methods.AuthEnable, {});
  const tokenOf = async (name: string) => (await call(Auth.methods.Authenticate, { name, password: 'secret' })).token;
  const [root, ci] = [await tokenOf('root'), await tokenOf('ci')];
  const grant = (prefix: string, permType: authpb.Permission['permType']) => {
    const key = utf8ToBytes(prefix);
    const perm = authpb.Permission.create({ key, rangeEnd: prefixRangeEnd(key), permType });
    return call(Auth.methods.RoleGrantPermission, { name: 'ci', perm }, root);
  };
  await grant('a/', authpb.PermissionType.WRITE);
  await grant('b/', authpb.PermissionType.READ);
  await put('a/2', 1, ci);
  await assert.rejects(put('a/3', 1, ci), exceeded('ci', 'keys=2'));
  await put('a/3', 1, root);
  await grant('b/', authpb.PermissionType.READWRITE);
  assert.equal(metric('quorate_limit_usage')['ci keys'], 5);
  await assert.rejects(put('z/1', 1, ci), { code: GrpcStatus.PermissionDenied });
  await assert.rejects(put('z/1', 1, root), exceeded('closed', 'writes-per-second=0'));
  const txn = (token: string) => call(KV.methods.Txn, { success: [putOp('z/1')] }, token);
  await assert.rejects(txn(ci), { code: GrpcStatus.PermissionDenied });
  await assert.rejects(txn(root), exceeded('closed', 'writes-per-second=0'));
  await call(KV.methods.DeleteRange, { key: utf8ToBytes('z/1') }, root);
});

test('a member warns of a prefix that ends in *, and takes the * literally', async (t) => {
  const limits = 'name=a prefix=a/* keys=0 mode=enforce, name=b prefix=*/b keys=0, name=c user=c* keys=0';
  const { warnings, put } = await startMember(t, limits);
  assert.deepEqual(warnings, [{ advice: 'A prefix has no wildcards. Remove the *, unless your keys contain it.' }]);
  await put('a/1');
  await assert.rejects(put('a/*1'), { code: GrpcStatus.ResourceExhausted });
});

/** Checks puts against the store of a member, without proposing them. */
function limitsOf(text: string, store: () => Member['store']) {
  const configs = makeConfig(parseArguments([`--write-limits=${text}`])).writeLimits ?? [];
  const limits = new WriteLimits({ ...memberDeps(new MemoryDisk()), auth: double({ revision: 1 }), store }, configs);
  const failures: string[] = [];
  const call = double<Call>({ peer: { address: '' }, fail() {} });
  const outcome = { applied() {}, failed: (failure: string) => void failures.push(failure) };
  const admit = (key: string, bytes = 1) =>
    limits.admit(call, RequestField.put, PutRequest.encode(putOf(key, bytes)), outcome, undefined);
  return { limits, admit, failures };
}

test('a write that is lost before it is applied gives its place to the next one', async (t) => {
  const { member } = await startMember(t, '');
  const { admit, failures } = limitsOf('name=a prefix=a/ keys=1 mode=enforce', () => member.store);
  const lost = admit('a/1');
  assert.equal(admit('a/2'), undefined);
  lost?.failed('ErrGRPCTimeout');
  assert.deepEqual([failures, admit('a/2') !== undefined], [['ErrGRPCTimeout'], true]);
});

test('after a snapshot from the leader, the keys of the new store count, with new allowances', async (t) => {
  const [before, after] = [await startMember(t, ''), await startMember(t, '')];
  await Promise.all([before.put('a/1', 1_000), after.put('a/1', 2_000), after.put('b/1')]);
  let { store } = before.member;
  const { limits, admit } = limitsOf(
    'name=a prefix=a/ bytes=1 mode=enforce, name=b prefix=b/ keys=1 mode=enforce',
    () => store,
  );
  const admits = (key: string, bytes?: number) => {
    const outcome = admit(key, bytes);
    outcome?.failed('ErrGRPCTimeout');
    return outcome !== undefined;
  };
  assert.deepEqual([admits('a/1', 1_000 + allowanceBytes), admits('b/2')], [true, true]);
  store = after.member.store;
  limits.snapshotInstalled();
  assert.deepEqual([admits('a/1', 2_000 + allowanceBytes), admits('b/2')], [true, false]);
});
