import assert from 'node:assert/strict';
import { type ClientHttp2Stream, connect } from 'node:http2';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { etcdserverpb, services } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import { call, startWithClient } from '../testing/member-client.ts';

const { PutRequest, RangeRequest, RequestOp, TxnRequest } = etcdserverpb;
const methods = services.KV.methods;

const values = 10;
const valueBytes = 500_000;
const requestCount = 15;

const range = RangeRequest.create({ key: utf8ToBytes('k'), rangeEnd: utf8ToBytes('l') });
const put = PutRequest.create({ key: utf8ToBytes('a') });
const readOp = RequestOp.create({ requestRange: range });
const encodeTxn = (...success: etcdserverpb.RequestOp[]) => TxnRequest.encode(TxnRequest.create({ success }));
const requests: Readonly<Record<string, [string, Uint8Array]>> = {
  'linearizable ranges': [methods.Range.path, RangeRequest.encode(range)],
  'ranges with an order': [methods.Range.path, RangeRequest.encode({ ...range, sortOrder: 2, sortTarget: 4 })],
  'serializable ranges': [methods.Range.path, RangeRequest.encode({ ...range, serializable: true })],
  'transactions that only read': [methods.Txn.path, encodeTxn(readOp)],
  'transactions that write': [methods.Txn.path, encodeTxn(RequestOp.create({ requestPut: put }), readOp)],
};

test('unread responses delay neither each other nor other clients, and are complete when they are read', {
  timeout: 120_000,
}, async (t) => {
  const { member, client } = await startWithClient(t);
  const value = new Uint8Array(valueBytes).fill(0x78);
  for (let i = 0; i < values; i++) await call(client, methods.Put, { key: utf8ToBytes(`k${i}`), value });
  for (const [name, [path, request]] of Object.entries(requests)) {
    const session = connect(member.clientUrls[0] as string);
    let responseCount = 0;
    const streams: ClientHttp2Stream[] = [];
    for (let i = 0; i < requestCount; i++) {
      const headers = { ':method': 'POST', ':path': path, te: 'trailers', 'content-type': 'application/grpc' };
      const stream = session.request(headers).on('response', () => responseCount++);
      const prefix = Buffer.alloc(5);
      prefix.writeUInt32BE(request.length, 1);
      stream.end(Buffer.concat([prefix, request]));
      streams.push(stream);
    }
    while (responseCount < requestCount) await call(client, methods.Put, put);
    const bodies = await Promise.all(streams.map((stream) => buffer(stream)));
    session.close();
    for (const { length } of bodies) assert.ok(length > values * valueBytes, `${name}: ${length} bytes`);
  }
});
