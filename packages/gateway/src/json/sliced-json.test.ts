import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type AnyMessageCodec, DecodeError, etcdserverpb, mvccpb, toJson } from '@quorate/api';
import {
  type Clock,
  concatBytes,
  JoinedSource,
  nextBelow,
  SeededRandom,
  SliceScheduler,
  utf8FromBytes,
  utf8ToBytes,
} from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import { measureJson, unslicedBytesMax, writeJson } from './sliced-json.ts';

async function jsonPieces(type: AnyMessageCodec, bytes: Uint8Array, slices: SliceScheduler): Promise<Uint8Array[]> {
  const pieces: Uint8Array[] = [];
  await writeJson(type, new JoinedSource([bytes]), slices, { write: (piece) => void pieces.push(piece) });
  return pieces;
}

const { RangeResponse, ResponseHeader, AlarmResponse, WatchResponse, ResponseOp, TxnResponse } = etcdserverpb;
const { KeyValue, Event } = mvccpb;

async function slicedText(type: AnyMessageCodec, bytes: Uint8Array): Promise<string> {
  const clock = new ManualClock({ turns: 'automatic' });
  return utf8FromBytes(concatBytes(await jsonPieces(type, bytes, new SliceScheduler(clock))));
}

const wholeText = (type: AnyMessageCodec, bytes: Uint8Array) => JSON.stringify(toJson(type, type.decode(bytes)));

const keyValues = (count: number, valueBytes: number) =>
  Array.from({ length: count }, (_, i) =>
    KeyValue.create({ key: utf8ToBytes(`k${i}`), modRevision: i, value: new Uint8Array(valueBytes).fill(i) }),
  );
const header = ResponseHeader.create({ revision: 7 });
const large = RangeResponse.create({ header, kvs: keyValues(3000, 20), more: true, count: 3000 });
const huge = KeyValue.create({ key: utf8ToBytes('k'), value: new Uint8Array(unslicedBytesMax * 3).fill(7) });

const fewLarge = keyValues(5, unslicedBytesMax);
const responses = [ResponseOp.create({ responseRange: large }), ResponseOp.create({ responsePut: double({ header }) })];
const events = [Event.create({ type: 1, kv: huge }), Event.create({ kv: huge, prevKv: huge })];

const cases: Readonly<Record<string, [AnyMessageCodec, object]>> = {
  'very many keys': [RangeResponse, large],
  'a few large values': [RangeResponse, RangeResponse.create({ header, kvs: fewLarge, count: 5 })],
  'a nested response': [TxnResponse, TxnResponse.create({ header, succeeded: true, responses })],
  'a large single field': [WatchResponse, WatchResponse.create({ header, cancelReason: 'ä "b" 😀', events })],
  'repeated bytes': [
    etcdserverpb.LeaseTimeToLiveResponse,
    etcdserverpb.LeaseTimeToLiveResponse.create({ ttl: 5, keys: [huge.key, huge.value, huge.key] }),
  ],
  'nested texts and lists': [
    etcdserverpb.MemberListResponse,
    etcdserverpb.MemberListResponse.create({
      members: [etcdserverpb.Member.create({ id: 7n, name: 'né', peerUrls: ['€', '"'], isLearner: true })],
    }),
  ],
  'a small message': [AlarmResponse, AlarmResponse.create({ alarms: [etcdserverpb.AlarmMember.create({ alarm: 1 })] })],
  'an empty message': [RangeResponse, RangeResponse.create()],
  'an empty field': [RangeResponse, RangeResponse.create({ header: ResponseHeader.create() })],
};
for (const [name, [type, message]] of Object.entries(cases)) {
  test(`sliced JSON is equal to that of the whole message: ${name}`, async () => {
    const bytes = type.encode(message);
    assert.equal(await slicedText(type, bytes), wholeText(type, bytes));
    const slices = new SliceScheduler(new ManualClock({ turns: 'automatic' }));
    const size = await measureJson(type, new JoinedSource([bytes]), slices, {}, () => {});
    assert.equal(size, utf8ToBytes(wholeText(type, bytes)).length);
  });
}

test('unknown fields are skipped, and fields out of order are an error', async () => {
  const random = new SeededRandom(Number(process.env.QUORATE_SEED ?? 3));
  const { encode } = RangeResponse;
  const parts = keyValues(2000, 40).map((kv) => encode(RangeResponse.create({ kvs: [kv] })).slice());
  // Field 100 is first a varint and then bytes.
  parts.splice(nextBelow(random, parts.length), 0, new Uint8Array([0xa0, 6, 1]), new Uint8Array([0xa2, 6, 2, 1, 2]));
  const bytes = concatBytes(parts);
  assert.equal(await slicedText(RangeResponse, bytes), wholeText(RangeResponse, bytes));
  await assert.rejects(slicedText(RangeResponse, concatBytes([bytes, encode(large)])), /in order/);
});

test('an invalid message is an error, in slices as in one piece', async () => {
  const bytes = RangeResponse.encode(large);
  await assert.rejects(slicedText(RangeResponse, bytes.subarray(0, bytes.length - 1)), DecodeError);
  // This field has an invalid wire type.
  await assert.rejects(slicedText(RangeResponse, concatBytes([bytes, new Uint8Array([0x0f])])), DecodeError);
  // One key-value in the middle ends within a field.
  const kvs = RangeResponse.encode(RangeResponse.create({ kvs: large.kvs }));
  const broken = concatBytes([kvs, new Uint8Array([0x12, 2, 0x0a, 5]), kvs]);
  assert.throws(() => RangeResponse.decode(broken), DecodeError);
  await assert.rejects(slicedText(RangeResponse, broken), DecodeError);
});

test('large messages do not block the event loop', async () => {
  for (const message of [
    RangeResponse.create({ kvs: keyValues(20_000, 10) }),
    RangeResponse.create({ kvs: keyValues(20, unslicedBytesMax) }),
  ]) {
    let nowMs = 0;
    let turns = 0;
    // This clock advances by a millisecond at each reading, so the limit of a slice counts the readings.
    const clock: Clock = {
      nowMs: () => nowMs++,
      wallMs: () => nowMs,
      setTimer: () => ({ cancel() {} }),
      defer: (callback) => {
        turns++;
        setImmediate(callback);
      },
    };
    const slices = new SliceScheduler(clock, { turnMs: 2 });
    const pieces = await jsonPieces(RangeResponse, RangeResponse.encode(message), slices);
    const { kvs } = JSON.parse(utf8FromBytes(concatBytes(pieces))) as { kvs: unknown[] };
    assert.equal(kvs.length, message.kvs.length);
    assert.ok(turns >= 10, `${turns} turns`);
    assert.ok(pieces.every((piece) => piece.length < 2 * unslicedBytesMax));
  }
});
