import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb, GrpcStatus, type LoadResponse, loadMethods, type SizesResponse, services } from '@quorate/api';
import { SliceScheduler, silentLogger, utf8ToBytes } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { createGrpcServer } from '@quorate/transport';
import { exactPerMethod } from '../load/sampler.ts';
import { runningScansMax, SizeScans, shownKeyBytesMax } from '../load/size-scans.ts';
import { insideOf } from '../start/member-inside.ts';
import { call, startWithClient } from '../testing/member-client.ts';
import { activeCallsMax, registerLoad } from './load.ts';

const { KV, Auth, Lease, Lock, Watch } = services;
const { Report, Sizes } = loadMethods;
const bytes = utf8ToBytes;

const post = (url: string | undefined, path: string, body: string, token = '') =>
  fetch(`${url}/v3/${path}`, { method: 'POST', body, headers: token === '' ? {} : { authorization: token } });

test('a member counts calls over gRPC and HTTP, and shows no value and no key in its metrics', async (t) => {
  const { member, client } = await startWithClient(t);
  const [url] = member.clientUrls;
  const watch = client.stream(Watch.methods.Watch.path, {});
  const nextMessage = () => new Promise((resolve) => watch.onMessage(resolve));
  watch.onEnd(() => {});
  const createRequest = etcdserverpb.WatchCreateRequest.create({ key: bytes('/seen/'), rangeEnd: bytes('/seen0') });
  watch.write(Watch.methods.Watch.request.encode(Watch.methods.Watch.request.create({ createRequest })));
  await nextMessage();
  const value = bytes('SECRET'.repeat(10_000));
  await Promise.all([nextMessage(), call(client, KV.methods.Put, { key: bytes('/seen/deep/a'), value })]);
  const { id: lease } = await call(client, Lease.methods.LeaseGrant, { ttl: 60 });
  await call(client, Lock.methods.Lock, { name: bytes('locks/a'), lease });
  await (await post(url, 'kv/range', JSON.stringify({ key: 'AA==', range_end: 'AA==' }))).text();

  const text = await (await post(url, 'quorate/load', '')).text();
  const { methods, prefixes, clients, members, total } = JSON.parse(text) as LoadResponse;
  const [own] = members;
  assert.ok(own?.state === 'reporting');
  const { seconds, leader, keys, revision } = own.load;
  const kilobytes = (rate: number) => Math.round((rate * seconds) / 1000);
  const rows = (table: typeof methods) =>
    table.map((row) => `${row.name} ${kilobytes(row.readBytes)} ${kilobytes(row.writtenBytes)}`).sort();
  assert.deepEqual(rows(methods), ['LeaseGrant 0 0', 'Lock 0 0', 'Put 0 60', 'Range 60 0', 'Watch 60 0']);
  assert.deepEqual(rows(prefixes), ['(all keys) 60 0', '/seen/ 60 60', '/seen/deep/ 0 60', 'locks/ 0 0']);
  assert.match(rows(clients).join(), /^127\.0\.0\.1 60 0,127\.0\.0\.1:\d+ 60 60$/);
  assert.ok(methods.every(({ loopMs }) => loopMs > 0) && total.loopMs < 1000);
  assert.deepEqual([leader, keys, revision], [own.id, 2, 3]);
  assert.doesNotMatch(text, /SECRET|U0VDUkVU/);
  assert.doesNotMatch(await (await fetch(`${url}/metrics`)).text(), /\/seen|locks\//);

  const sizes = await post(url, 'quorate/sizes', JSON.stringify({ prefix: btoa('/seen/'), depth: 2 }));
  const { entries } = (await sizes.json()) as SizesResponse;
  assert.deepEqual(
    entries.map(({ key, liveBytes }) => `${atob(key)} ${Math.round(liveBytes / 1000)}`),
    ['/seen/deep/ 60', '/seen/deep/a 60'],
  );
  await call(client, KV.methods.Put, { key: bytes('x'.repeat(100_000)) });
  const [long] = (await call(client, Sizes, { prefix: btoa('x') })).entries;
  assert.equal(atob(long?.key ?? '').length, 1 + shownKeyBytesMax);
  await assert.rejects(client.unary(Sizes.path, Uint8Array.of(0xff), {}), /not JSON/);
  const invalid = {
    load: ['{', '[]', 'null', '{"seconds":0}', '{"seconds":61}', '{"seconds":"1"}', '{"historyAfterMs":null}'],
    sizes: ['{"prefix":"*"}', '{"prefix":1}', '{"separator":""}', '{"depth":9}', '{"limit":1.5}', '{"limit":1001}'],
  };
  for (const [path, bodies] of Object.entries(invalid))
    for (const body of bodies) assert.equal((await post(url, `quorate/${path}`, body)).status, 400, body);
});

test('with authentication only the role root sees the load and the sizes', async (t) => {
  const { member, client } = await startWithClient(t, { flags: { 'bcrypt-cost': 4 } });
  for (const name of ['root', 'alice']) await call(client, Auth.methods.UserAdd, { name, password: name });
  await call(client, Auth.methods.UserGrantRole, { user: 'root', role: 'root' });
  await call(client, Auth.methods.AuthEnable, {});
  const login = async (name: string) => (await call(client, Auth.methods.Authenticate, { name, password: name })).token;
  const [root, alice] = [await login('root'), await login('alice')];
  await assert.rejects(call(client, Report, {}), /user name is empty/);
  await assert.rejects(call(client, Sizes, {}, [['token', alice]]), /permission denied/);
  for (const path of ['quorate/load', 'quorate/sizes']) {
    const responses = await Promise.all(
      ['', 'wrong', alice, root].map((one) => post(member.clientUrls[0], path, '', one)),
    );
    assert.deepEqual(
      responses.map(({ status }) => status),
      [400, 401, 403, 200],
    );
  }
  const { clients } = await call(client, Report, {}, [['token', root]]);
  assert.ok(clients.some(({ name, errors }) => name === 'user alice' && errors > 0));
});

test('each put of a busy client counts once, and so does a put that is too large to reach its handler', async (t) => {
  const { client } = await startWithClient(t);
  const count = 3 * exactPerMethod;
  await Promise.all(Array.from({ length: count }, () => call(client, KV.methods.Put, { key: bytes('a/b') })));
  await assert.rejects(call(client, KV.methods.Put, { key: new Uint8Array(3_000_000) }), /larger than max/);
  const { members } = await call(client, Report, { seconds: 60 });
  const { total, seconds } = members[0]?.state === 'reporting' ? members[0].load : assert.fail();
  assert.deepEqual([Math.round(total.requests * seconds), Math.round(total.errors * seconds)], [count + 1, 1]);
});

test('a member with --count-load=false reports its state without requests', async (t) => {
  const { client } = await startWithClient(t, { flags: { 'count-load': false } });
  await call(client, KV.methods.Put, { key: bytes('a/b') });
  const { members, clients, prefixes } = await call(client, Report, {});
  const [own] = members;
  assert.ok(own?.state === 'reporting');
  assert.deepEqual([own.load.isCounting, own.load.keys, clients, prefixes], [false, 1, [], []]);
});

test('two scans run at a time, further calls wait up to a limit, and a scan ends when it is not wanted', async (t) => {
  const member = insideOf((await startWithClient(t)).member);
  const clock = new ManualClock();
  const state = { store: member.store, reads: 0, isStopping: false };
  const store = () => {
    state.reads++;
    return state.store;
  };
  const sizes = new SizeScans({ slices: new SliceScheduler(clock), store, isStopping: () => state.isStopping });
  const server = createGrpcServer({ clock, logger: silentLogger }, {});
  registerLoad(server, member, { sizes, cluster: { report: () => assert.fail() } });
  const send = () =>
    server.local.unary(Sizes.path, bytes('')).then(
      () => GrpcStatus.OK,
      ({ code }) => code,
    );
  const calls = Array.from({ length: activeCallsMax + 1 }, send);
  await clock.turnAsync();
  assert.equal(state.reads, runningScansMax);
  await clock.settleAsync();
  assert.deepEqual(await Promise.all(calls), [
    ...new Array(activeCallsMax).fill(GrpcStatus.OK),
    GrpcStatus.ResourceExhausted,
  ]);

  const interrupt = async (reason: RegExp, change: (wanted: { cancelled: boolean }) => void) => {
    const wanted = { cancelled: false };
    const scan = sizes.measure(wanted, { prefix: '', separator: '/', depth: 1, limit: 1 });
    change(wanted);
    await Promise.all([assert.rejects(scan, reason), clock.settleAsync()]);
  };
  await interrupt(/cancelled/, (wanted) => Object.assign(wanted, { cancelled: true }));
  await interrupt(/snapshot/, () => Object.assign(state, { store: {} }));
  await interrupt(/stops/, () => Object.assign(state, { isStopping: true }));
});
