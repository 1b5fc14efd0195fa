import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb, mvccpb } from '@quorate/api';
import { concatBytes, emptyBytes } from '@quorate/base';
import { EventType, type StoreEvent } from '../mvcc/contract.ts';
import { encodeEventPrefix, encodeEvents, headBytesMax, ResponseEncoder, splitBody } from './response-encoder.ts';
import { makeHeaderWriter } from './response-header.ts';
import { ResponseScratch } from './response-scratch.ts';

const { ResponseHeader, WatchResponseRaw } = etcdserverpb;
const eventOf = (type: EventType, length: number): StoreEvent => {
  return { type, key: 'k', keyValue: new Uint8Array(length).fill(length), isCreate: false };
};
const encodeEvent = ({ type, keyValue: kv }: StoreEvent, prevKv?: Uint8Array) =>
  mvccpb.EventRaw.encode(mvccpb.EventRaw.create({ type, kv, prevKv }));

test('responses have the bytes of the generated codec, and later responses do not change them', () => {
  const pairs: [Uint8Array, Uint8Array][] = [];
  for (const [id, number] of [
    [0n, 0],
    [2n ** 64n - 1n, Number.MAX_SAFE_INTEGER],
  ] as const) {
    const encoder = new ResponseEncoder(makeHeaderWriter(id, id, () => number));
    const header = ResponseHeader.encode(
      ResponseHeader.create({ clusterId: id, memberId: id, revision: number, raftTerm: number }),
    );
    const watchId = number === 0 ? 0 : -1;
    const encode = (init: Partial<etcdserverpb.WatchResponseRaw>) =>
      WatchResponseRaw.encode(WatchResponseRaw.create({ header, watchId, ...init }));
    for (const [i, length] of [0, 1, 120, 127, 128, 4000, 4100, 17_000, 40_000, 9000, 33_000].entries()) {
      const fields = {
        created: i % 2 === 0,
        canceled: i % 3 === 0,
        compactRevision: number,
        cancelReason: 'r'.repeat(length),
      };
      pairs.push([encoder.control(number, watchId, fields), encode(fields)]);
      const events = [eventOf(EventType.put, length), eventOf(EventType.delete, length)];
      const previous = [undefined, new Uint8Array(length + 1)];
      const body = encodeEvents(events, previous, encoder);
      const fragment = i % 2 === 0;
      const expected = encode({ fragment, events: events.map((event, at) => encodeEvent(event, previous[at])) });
      pairs.push([encoder.eventResponse(number, watchId, fragment, body), expected]);
      for (const event of events) {
        const parts = [
          encoder.eventResponse(number, watchId, false, encodeEventPrefix(event, encoder)),
          event.keyValue,
        ];
        pairs.push([concatBytes(parts), encode({ events: [encodeEvent(event)] })]);
      }
    }
  }
  for (const [i, [actual, expected]] of pairs.entries())
    assert.equal(Buffer.compare(actual, expected), 0, `response ${i}`);
});

test('the longest head fits wherever a slab ends, and blocks of up to 4 KiB fill a slab to its end', () => {
  const writeHeader = (_: number, target: Uint8Array, at: number) => target.fill(1, at, at + 44) && at + 44;
  for (let left = 50; left < 90; left++) {
    const encoder = new ResponseEncoder(writeHeader);
    const { buffer } = encoder.allocate(4096 - left);
    assert.equal(encoder.allocate(4097).buffer.byteLength, 4097);
    for (let i = 0; i < 7; i++) assert.ok(encoder.allocate(4096).buffer === buffer);
    const head = encoder.control(1, -1, {
      created: true,
      canceled: true,
      compactRevision: -1,
      cancelReason: left % 2 ? '' : 'x',
    });
    assert.equal(head.length, 46 + 11 + 4 + 11 + (left % 2 ? 0 : 3));
  }
  const encoder = new ResponseEncoder(writeHeader);
  assert.equal(new Set(Array.from({ length: 8 }, () => encoder.allocate(4096).buffer)).size, 1);
});

test('each fragment has as many events as fit below the limit, and at least one', () => {
  const encoder = new ResponseEncoder(makeHeaderWriter(1n, 2n, () => 3));
  // The events take 10, 10, 129 and 10 bytes.
  const body = encodeEvents(
    [6, 6, 125, 6].map((length) => eventOf(EventType.put, length)),
    undefined,
    encoder,
  );
  const sizesBelow = (limit: number) => splitBody(body, limit).map(({ length }) => length);
  assert.deepEqual([1, 20, 21, 159, 160].map(sizesBelow), [
    [10, 10, 129, 10],
    [10, 10, 129, 10],
    [20, 129, 10],
    [149, 10],
    [159],
  ]);
  assert.deepEqual(splitBody(emptyBytes, 1), []);
});

test('the reused buffer joins a head with its last body of up to 60 KiB, and with no other body', () => {
  const scratch = new ResponseScratch();
  const head = new Uint8Array(headBytesMax).fill(1);
  const body = scratch.allocate(60 * 1024).fill(2);
  assert.equal(Buffer.compare(scratch.join(head, body) ?? emptyBytes, concatBytes([head, body])), 0);
  const short = scratch.allocate(2).fill(3);
  assert.ok(short.buffer === body.buffer);
  assert.deepEqual([...(scratch.join(Uint8Array.of(9), short) ?? [])], [9, 3, 3]);
  for (const other of [body, scratch.allocate(60 * 1024 + 1)]) assert.equal(scratch.join(head, other), undefined);
});
