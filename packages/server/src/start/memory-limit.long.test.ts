import assert from 'node:assert/strict';
import { on } from 'node:events';
import { type TestContext, test } from 'node:test';
import { errors, etcdserverpb, services } from '@quorate/api';
import { silentLogger, utf8ToBytes } from '@quorate/base';
import { bytes, connect } from '@quorate/client';
import { WebSocket } from 'ws';
import { memoryBudgetOf } from '../config/memory-budget.ts';
import { call, startWithClient } from '../testing/member-client.ts';
import { insideOf } from './member-inside.ts';
import { startQuorate } from './start-quorate.ts';

const { RequestOp, RangeRequest, PutRequest, TxnRequest, DeleteRangeRequest } = etcdserverpb;
const { Put, Range, DeleteRange, Txn, Compact } = services.KV.methods;
const { UserAdd, UserGrantRole, AuthEnable } = services.Auth.methods;
const mebibyte = 1024 * 1024;
const all = { key: utf8ToBytes('k'), rangeEnd: utf8ToBytes('l') };
const readAll = RequestOp.create({ requestRange: RangeRequest.create(all) });
const write = RequestOp.create({ requestPut: PutRequest.create({ key: utf8ToBytes('a') }) });

/** In 128 MiB, a response may hold 10 MiB. */
async function startWithValues(t: TestContext, count: number) {
  const started = await startWithClient(t, { memoryLimit: '128MiB', flags: { 'bcrypt-cost': 4 } });
  const value = new Uint8Array(mebibyte);
  for (let i = 0; i < count; i++) await call(started.client, Put, { key: utf8ToBytes(`k${i}`), value });
  const post = (path: string, body: string) =>
    fetch(`${started.member.clientUrls[0]}${path}`, { method: 'POST', body });
  return { ...started, post };
}

test('each size grows with the limit, up to that of a member without a limit', () => {
  const sizesAt = (memoryLimitBytes?: number) =>
    Object.entries(memoryBudgetOf({ memoryLimitBytes, requestBytesMax: 1.5 * mebibyte })).filter(
      (entry): entry is [string, number] => typeof entry[1] === 'number',
    );
  const budgets = [128, 256, 512, 4096, 65_536].map((size) => sizesAt(size * mebibyte));
  for (const [at, larger] of [...budgets.slice(1), sizesAt()].entries()) {
    for (const [i, [name, size]] of (budgets[at] ?? []).entries())
      assert.ok(size > 0 && size <= (larger[i]?.[1] ?? 0), name);
  }
  assert.equal(new Map(sizesAt()).get('pageCacheBytes'), 128 * mebibyte);
});

test('a memory limit that no member can keep to is refused', async () => {
  for (const memoryLimit of ['512', 'much', 1000])
    await assert.rejects(startQuorate({ inMemory: true, memoryLimit }), /at least 128MiB/);
});

test('a member sends responses that are larger than its memory for them', async (t) => {
  const { client, post } = await startWithValues(t, 12);
  const json = await post('/v3/kv/range', JSON.stringify({ key: btoa('k'), range_end: btoa('l') }));
  const lists = [
    (await call(client, Range, all)).kvs,
    (await call(client, Range, { ...all, sortTarget: 4, sortOrder: 1 })).kvs,
    (await call(client, Txn, { success: [readAll] })).responses[0]?.responseRange?.kvs,
    (await call(client, Txn, { success: [write, readAll] })).responses[1]?.responseRange?.kvs,
    ((await json.json()) as { kvs: { value: string }[] }).kvs.map(({ value }) => ({ value: atob(value) })),
  ];
  for (const kvs of lists)
    assert.deepEqual(
      kvs?.map(({ value }) => value.length),
      new Array(12).fill(mebibyte),
    );
  assert.equal((await call(client, Put, { key: utf8ToBytes('k0'), prevKv: true })).prevKv?.value.length, mebibyte);
  const pages = await Promise.all(Array.from({ length: 6 }, () => call(client, Range, { ...all, limit: 9 })));
  assert.deepEqual(new Set(pages.map(({ kvs, header }) => `${kvs.length} ${header?.revision}`)), new Set(['9 15']));
  const requestDeleteRange = DeleteRangeRequest.create({ ...all, key: utf8ToBytes('k5'), prevKv: true });
  const requestTxn = TxnRequest.create({ success: [RequestOp.create({ requestDeleteRange })] });
  const { responses } = await call(client, Txn, { success: [RequestOp.create({ requestTxn })] });
  const deleted = responses[0]?.responseTxn?.responses[0]?.responseDeleteRange?.prevKvs ?? [];
  assert.deepEqual(
    deleted.map(({ value }) => value.length),
    new Array(5).fill(mebibyte),
  );
});

test('a request without a user reads no key, and one with millions of operations is not decoded', async (t) => {
  const { member, client, post } = await startWithValues(t, 2);
  const empty = new Uint8Array(1_400_000).map((_, i) => (i % 2 === 0 ? 0x12 : 0));
  const emptyJson = `{"success":[${'{},'.repeat(3_000_000)}{}]}`;
  const decodes = t.mock.method(TxnRequest, 'decode');
  await assert.rejects(client.unary(Txn.path, empty), { details: errors.ErrGRPCTooManyOps.message });
  assert.match(await (await post('/v3/kv/txn', emptyJson)).text(), /more than \d+ values/);
  await call(client, UserAdd, { name: 'root', password: 'p' });
  await call(client, UserGrantRole, { user: 'root', role: 'root' });
  await call(client, AuthEnable, {});
  const { store } = insideOf(member);
  const scans = t.mock.method(store.index, 'scan');
  const userEmpty = errors.ErrGRPCUserEmpty.message;
  const nested = (count: number) => {
    const requestTxn = TxnRequest.create({ success: new Array(count).fill(readAll) });
    return { success: new Array(count).fill(RequestOp.create({ requestTxn })) };
  };
  await assert.rejects(call(client, Txn, nested(64)), { details: userEmpty });
  assert.ok((await (await post('/v3/kv/txn', emptyJson)).text()).includes(userEmpty));
  assert.equal(decodes.mock.callCount(), 0);
  await assert.rejects(call(client, Txn, nested(4)), { details: userEmpty });
  await assert.rejects(call(client, DeleteRange, { ...all, prevKv: true }), { details: userEmpty });
  assert.equal(scans.mock.callCount(), 0);
});

test('a member warns of a large key index, refuses new keys at its limit, and accepts them after a compaction', async (t) => {
  const lines: string[] = [];
  const record = (message: string) => void (message.includes('key index') && lines.push(message));
  const logger = { ...silentLogger, info: record, warn: record, error: record };
  const flags = { 'auto-compaction-retention': 0 };
  const { client } = await startWithClient(t, { memoryLimit: 128 * mebibyte, logger, flags });
  const put = (i: number) => call(client, Put, { key: new Uint8Array(1_400_000).fill(i + 1) });
  let stored = 0;
  const fill = async () => {
    for (; stored < 40; stored++) await put(stored);
  };
  const full = { details: errors.MemoryFull.message };
  await assert.rejects(fill(), full);
  await assert.rejects(call(client, services.Lease.methods.LeaseGrant, { ttl: 10 }), full);
  await put(0);
  const { header } = await call(client, DeleteRange, { key: Uint8Array.of(2), rangeEnd: Uint8Array.of(0) });
  await put(0);
  await call(client, Compact, { revision: (header?.revision ?? 0) + 1, physical: true });
  await put(stored);
  assert.deepEqual(lines, [
    'the key index uses more than half of its memory',
    'the key index has used up its memory; refusing new keys',
    'the key index has enough memory again',
  ]);
});

test('the client reads smaller pages when large values follow small ones', async (t) => {
  const { member } = await startWithValues(t, 12);
  const client = connect(member.clientUrls[0] as string);
  t.after(() => client.close());
  for (let i = 0; i < 10; i++) await client.put(`a${i}`, '');
  for (const pageSize of [undefined, 100])
    assert.equal((await client.withValues(bytes).range({ prefix: '' }, { pageSize }).toArray()).length, 22);
});

test('a delete for whose keys there is no memory is refused, and its halves are applied', async (t) => {
  const { client } = await startWithClient(t, { memoryLimit: '128MiB' });
  const keyAt = (i: number) => utf8ToBytes(`k${String(i).padStart(4, '0')}`.padEnd(4000, '.'));
  for (let first = 0; first < 3600; first += 100) {
    const puts = Array.from({ length: 100 }, (_, i) => PutRequest.create({ key: keyAt(first + i) }));
    await call(client, Txn, { success: puts.map((requestPut) => RequestOp.create({ requestPut })) });
  }
  await assert.rejects(call(client, DeleteRange, all), { details: errors.DeleteTooLarge.message });
  assert.equal((await call(client, DeleteRange, { ...all, key: keyAt(1800) })).deleted, 1800);
  assert.equal((await call(client, DeleteRange, all)).deleted, 1800);
});

test('JSON watchers that share a long response each get it as one line', async (t) => {
  const { member, client, post } = await startWithValues(t, 4);
  const request = JSON.stringify({ create_request: { key: btoa('k'), range_end: btoa('l'), prev_kv: true } });
  const overHttp = async function* () {
    let text = '';
    for await (const chunk of (await post('/v3/watch', request)).body ?? []) {
      text += Buffer.from(chunk).toString();
      if (!text.endsWith('\n')) continue;
      yield text;
      text = '';
    }
  };
  const overWebSocket = async function* () {
    const socket = new WebSocket(`${member.clientUrls[0]}/v3/watch`).on('open', () => socket.send(request));
    t.after(() => socket.terminate());
    for await (const [message] of on(socket, 'message')) yield String(message);
  };
  const watchers = Array.from({ length: 12 }, (_, i) => (i % 2 === 0 ? overHttp() : overWebSocket()));
  const nextResults = () =>
    Promise.all(watchers.map(async (lines) => JSON.parse((await lines.next()).value ?? '').result));
  await nextResults();
  await call(client, DeleteRange, all);
  for (const { events } of await nextResults()) {
    const lengths = events.map((event: { prev_kv: { value: string } }) => atob(event.prev_kv.value).length);
    assert.deepEqual(lengths, new Array(4).fill(mebibyte));
  }
  for (const lines of watchers) await lines.return();
});
