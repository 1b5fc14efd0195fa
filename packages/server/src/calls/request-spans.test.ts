import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb, services } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import { startTimed } from '../member/testing/timed-cluster.ts';
import { type RequestSpans, type SpanAttributes, txnAttributes } from './request-spans.ts';

const { RequestOp, PutRequest, RangeRequest, DeleteRangeRequest, TxnRequest, Compare, WatchCreateRequest } =
  etcdserverpb;
const { KV, Lease, Watch } = services;
const [a, b] = [utf8ToBytes('a'), utf8ToBytes('b')];

test("each operation has a span with etcd's name and attributes, and the member ends those that outlive no call", async (t) => {
  const begun: [string, SpanAttributes][] = [];
  const ended: string[] = [];
  const spans: RequestSpans = {
    begin(_call, name, subject, attributes) {
      begun.push([name, attributes(subject)]);
      return { end: () => void ended.push(name) };
    },
  };
  const { cluster, leader } = await startTimed(t, { deps: { spans } });
  const range = { key: a, rangeEnd: b, revision: 2, limit: 3, countOnly: true, keysOnly: true };
  const shown = { range_begin: 'a', range_end: 'b', rev: 2, limit: 3, count_only: true };
  await leader.put('é'.repeat(3000));
  assert.match(String(begun.pop()?.[1].key), /^é{1023,1024}…$/);
  await leader.call(KV.methods.Range, range);
  await leader.call(KV.methods.RangeStream, range);
  await leader.call(KV.methods.DeleteRange, { key: a, rangeEnd: b });
  await leader.call(KV.methods.Txn, {});
  await leader.call(KV.methods.Compact, { revision: 2, physical: true });
  await leader.call(Lease.methods.LeaseGrant, { id: 7n, ttl: 60 });
  leader.server.open(Lease.methods.LeaseKeepAlive, { id: 7n });
  await leader.call(Lease.methods.LeaseRevoke, { id: 7n });
  await cluster.wait(leader.member.checkRead(false));
  const watch = leader.server.open(Watch.methods.Watch);
  for (const end of ['\0', '\0b', 'b'])
    watch.send({
      createRequest: WatchCreateRequest.create({
        key: Uint8Array.of(0),
        rangeEnd: utf8ToBytes(end),
        startRevision: 2,
        prevKv: true,
      }),
    });
  for (const watchId of [1, 1]) watch.send({ cancelRequest: etcdserverpb.WatchCancelRequest.create({ watchId }) });
  const watched = { key: '\0', start_rev: 2, progress_notify: false, prev_kv: true, fragment: false };
  assert.deepEqual(begun, [
    ['range', { ...shown, keys_only: true }],
    ['range_streaming', shown],
    ['delete_range', { range_begin: 'a', range_end: 'b' }],
    ['txn', txnAttributes(TxnRequest.create())],
    ['compact', { is_physical: true, rev: 2 }],
    ['lease_grant', { id: 7n, ttl: 60 }],
    ['lease_renew', { id: 7n }],
    ['lease_revoke', { id: 7n }],
    ['range', { range_begin: '', range_end: '', rev: 0, limit: 1, count_only: false, keys_only: true }],
    ...['', '\0b', 'b'].map((end) => ['watch', { ...watched, range_end: end }]),
  ]);
  assert.deepEqual(ended, ['lease_renew', 'range', 'watch']);
});

test('the span of a transaction names the first key, type and lease that its operations have', () => {
  const put = RequestOp.create({ requestPut: PutRequest.create({ key: b, lease: 7n }) });
  const read = RequestOp.create({ requestRange: RangeRequest.create({ key: a }) });
  const remove = RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create({ key: a }) });
  const nested = RequestOp.create({ requestTxn: TxnRequest.create() });
  const firstOf = (...success: etcdserverpb.RequestOp[]) => {
    const attributes = txnAttributes(TxnRequest.create({ success }));
    return [attributes.success_first_key, attributes.success_first_type, attributes.success_first_lease];
  };
  assert.deepEqual(
    [firstOf(), firstOf(RequestOp.create(), put), firstOf(read, put), firstOf(remove), firstOf(nested, put)],
    [
      ['', '', -1n],
      ['b', 'put', 7n],
      ['a', 'range', 7n],
      ['a', 'delete_range', -1n],
      ['b', 'txn', 7n],
    ],
  );
  const compare = [Compare.create(), Compare.create({ key: b })];
  const attributes = txnAttributes(TxnRequest.create({ compare, failure: [read] }));
  assert.deepEqual(attributes, {
    ...attributes,
    compare_first_key: 'b',
    compare_len: 2,
    success_len: 0,
    failure_len: 1,
    read_only: true,
  });
});
