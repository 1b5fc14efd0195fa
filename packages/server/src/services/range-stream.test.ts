import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb, services } from '@quorate/api';
import { utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { call, startWithClient } from '../testing/member-client.ts';

const { RangeRequest, RangeStreamResponse, SortTarget } = etcdserverpb;
const { Put, RangeStream } = services.KV.methods;

test('a range stream with a sort target and no sort order is sorted as a whole, in ascending order', async (t) => {
  const { client } = await startWithClient(t);
  const count = 50;
  const name = (i: number) => utf8ToBytes(String(i).padStart(3, '0'));
  for (let i = 0; i < count; i++) await call(client, Put, { key: name(i), value: name((i * 7) % count) });
  const read = (limit: number) =>
    new Promise<{ values: string[]; count: number; more: boolean }>((resolve, reject) => {
      const stream = client.stream(RangeStream.path);
      const values: string[] = [];
      let last = { count: 0, more: false };
      stream.onMessage((bytes) => {
        const { rangeResponse } = RangeStreamResponse.decode(bytes);
        assert.ok(rangeResponse);
        values.push(...rangeResponse.kvs.map(({ value }) => utf8FromBytes(value)));
        last = { count: rangeResponse.count, more: rangeResponse.more };
      });
      stream.onEnd(({ code, message }) => (code === 0 ? resolve({ values, ...last }) : reject(new Error(message))));
      const rangeEnd = Uint8Array.of(0);
      stream.write(
        RangeRequest.encode(RangeRequest.create({ key: rangeEnd, rangeEnd, limit, sortTarget: SortTarget.VALUE })),
      );
      stream.end();
    });
  const all = Array.from({ length: count }, (_, i) => utf8FromBytes(name(i)));
  assert.deepEqual(await read(0), { values: all, count, more: false });
  assert.deepEqual(await read(20), { values: all.slice(0, 20), count, more: true });
});
