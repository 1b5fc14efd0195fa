import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb, services } from '@quorate/api';
import { silentLogger } from '@quorate/base';
import { createGrpcServer } from '@quorate/transport';
import { OrderedUpstream } from './ordered-upstream.ts';
import { registerProxy } from './register-proxy.ts';
import { FakeEtcd, upstreamOf } from './testing/fake-etcd.ts';
import { RecordedUpstream } from './testing/recorded-upstream.ts';
import type { Upstream } from './upstream.ts';

const { RangeRequest, RangeResponse, TxnRequest, TxnResponse } = etcdserverpb;
const { Range, RangeStream, Txn } = services.KV.methods;
const key = Uint8Array.of(1);

/** Starts a proxy with ordered reads, which uses the servers in turn. */
function setUp(...servers: readonly FakeEtcd[]) {
  let nextIndex = 0;
  const next = () => upstreamOf(servers[nextIndex++ % servers.length] as FakeEtcd);
  const upstream: Upstream = {
    unary: (...args) => next().unary(...args),
    stream: (...args) => next().stream(...args),
  };
  const { clock } = servers[0] as FakeEtcd;
  const proxy = createGrpcServer({ clock, logger: silentLogger }, {});
  const ordered = new OrderedUpstream(upstream, () => servers.length);
  registerProxy(proxy, { upstream, clock, ordered }, { namespace: new Uint8Array(0), proxies: () => [] });
  const read = async () => {
    const request = RangeRequest.create({ key, serializable: true });
    return RangeResponse.decode(await proxy.local.unary(Range.path, RangeRequest.encode(request))).header?.revision;
  };
  return { proxy, read };
}

test('if a response is older than an earlier one, the read is sent to the next server', async () => {
  const [current, outdated] = [new FakeEtcd(), new FakeEtcd()];
  const { read } = setUp(current, outdated);
  current.revision = 7;
  assert.deepEqual([await read(), await read(), await read()], [7, 7, 7]);
  assert.equal(outdated.ranges, 2, 'its old responses were rejected');
  outdated.revision = 8;
  assert.deepEqual([await read(), await read()], [8, 8]);
});

test('a read fails if no server has the revision of an earlier read', async () => {
  const one = new FakeEtcd();
  const { read } = setUp(one);
  one.revision = 5;
  await read();
  one.revision = 4;
  await assert.rejects(read(), { code: 2, message: /no cluster members have a revision higher/ });
  assert.equal(one.ranges, 1 + 6);
});

test('a transaction with an older revision is sent again only if it cannot write', async () => {
  const restored = new FakeEtcd();
  let transactions = 0;
  restored.server.registerUnary(Txn.path, (call) => {
    transactions++;
    const header = etcdserverpb.ResponseHeader.create({ revision: 2 });
    call.replyChunks([TxnResponse.encode(TxnResponse.create({ header }))]);
  });
  const { proxy, read } = setUp(restored);
  restored.revision = 100;
  await read();
  const commit = (branches: Partial<etcdserverpb.TxnRequest>) =>
    proxy.local.unary(Txn.path, TxnRequest.encode(TxnRequest.create(branches)));
  const { RequestOp, PutRequest } = etcdserverpb;
  const put = RequestOp.create({ requestPut: PutRequest.create({ key }) });
  const nested = RequestOp.create({ requestTxn: TxnRequest.create({ success: [put] }) });
  await commit({ success: [put] });
  await commit({ failure: [nested] });
  assert.equal(transactions, 2);
  const range = RequestOp.create({ requestRange: RangeRequest.create({ key }) });
  await assert.rejects(commit({ success: [range] }), /no cluster members have a revision higher/);
  assert.equal(transactions, 2 + 6);
});

test('a range stream is rejected', async () => {
  const { proxy } = setUp(new FakeEtcd());
  const stream = proxy.local.stream(RangeStream.path);
  const code = await new Promise((resolve) => stream.onEnd((status) => resolve(status.code)));
  assert.equal(code, 12);
});

test('other calls pass unchanged, a mixed transaction is not repeated, and a cancellation reaches the last attempt', () => {
  const upstream = new RecordedUpstream();
  const ordered = new OrderedUpstream(upstream, () => 1);
  let responses = 0;
  const send = (path: string, request: Uint8Array, revision: number) => {
    const call = ordered.unary(path, request, { metadata: [] }, () => responses++);
    const header = etcdserverpb.ResponseHeader.create({ revision });
    upstream.calls.at(-1)?.respond(0, '', RangeResponse.encode(RangeResponse.create({ header })));
    return call;
  };
  const { RequestOp, PutRequest } = etcdserverpb;
  const success = [{ requestRange: RangeRequest.create() }, { requestPut: PutRequest.create() }].map((op) =>
    RequestOp.create(op),
  );
  const empty = new Uint8Array(0);
  send(services.KV.methods.Put.path, empty, 9);
  send(Range.path, empty, 5);
  send(Txn.path, TxnRequest.encode(TxnRequest.create({ success })), 4);
  send(Range.path, empty, 4).cancel();
  assert.deepEqual(
    [responses, upstream.calls.map(({ isCancelled }) => isCancelled)],
    [3, [false, false, false, false, true]],
  );
});
