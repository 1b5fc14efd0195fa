import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import {
  type ByteSource,
  finishSteps,
  latin1ToBytes,
  MemoryDisk,
  nextBelow,
  noMetrics,
  SeededRandom,
  silentLogger,
} from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { openBackend } from '@quorate/storage';
import { bytesOf } from './encoded.ts';
import { finishRange, KeyValueList } from './key-value-list.ts';
import { brokenPinCode, readerIdleMsMax } from './pins.ts';
import type { RangeReader, RangeResult } from './range-reader.ts';
import { newDraft } from './response-draft.ts';
import { MvccStore } from './store.ts';
import { writeTxn } from './txn.ts';

const {
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RangeResponse,
  RangeResponseRaw,
  RequestOp,
  ResponseOp,
  SortOrder,
  SortTarget,
  TxnRequest,
} = etcdserverpb;
const seed = Number(process.env.QUORATE_SEED ?? 1);
const keys = 1400;
const all = { key: latin1ToBytes('k'), rangeEnd: latin1ToBytes('l') };

/** Returns a store whose values have all sizes, and are not in the page cache. */
async function start() {
  const [clock, random] = [new ManualClock({ turns: 'automatic' }), new SeededRandom(seed)];
  const deps = {
    clock,
    random,
    disk: new MemoryDisk(),
    logger: silentLogger,
    metrics: noMetrics,
    onFatal: assert.ifError,
  };
  const backend = await openBackend(deps, '/db', { ...deps, cacheBytesMax: 0 });
  const store = new MvccStore({ ...deps, backend }, { sortedBytesMax: 50_000 });
  const putOf = (i: number) => {
    const value = new Uint8Array(nextBelow(random, i % 50 === 0 ? 150_000 : 400)).fill(nextBelow(random, 3), 300);
    return PutRequest.create({ key: latin1ToBytes(`k${i}`), value });
  };
  const write = (i = nextBelow(random, keys)) => {
    store.begin();
    if (nextBelow(random, 9) === 0) store.deleteRange(putOf(i).key, new Uint8Array(0), false);
    else store.putRequest(putOf(i));
    store.end();
  };
  for (let i = 0; i < keys; i++) write(i);
  await backend.commit();
  const open = (request: etcdserverpb.RangeRequest) => {
    const { size, pin } = newDraft();
    const list = new KeyValueList(store, 2, { size, pin }, request);
    finishSteps(finishRange(store.openRange(request, list) as RangeReader, size));
    const { kvs } = store.range(request) as RangeResult;
    return {
      size,
      source: pin.source([list.finish()]),
      expected: RangeResponseRaw.encode(RangeResponseRaw.create({ kvs })),
    };
  };
  const readRest = (source: ByteSource, chunks: Buffer[] = []) => {
    for (let left = source.length - Buffer.concat(chunks).length; left > 0; write()) {
      const chunk = Buffer.from(source.read(1 + nextBelow(random, 90_000)));
      chunks.push(chunk);
      left -= chunk.length;
    }
    return Buffer.concat(chunks);
  };
  return { clock, random, store, putOf, write, open, readRest };
}

test('a long range has the bytes of a whole one, while other writes change its keys', async () => {
  const { random, store, open, readRest } = await start();
  const sometimes = (bound: number) => (nextBelow(random, 3) === 0 ? nextBelow(random, bound) : 0);
  for (let round = 0; round < 25; round++) {
    const [limit, revision, minModRevision] = [sometimes(keys), sometimes(store.currentRevision), sometimes(keys)];
    const order = { sortTarget: sometimes(5), sortOrder: nextBelow(random, 3), keysOnly: sometimes(2) === 1 };
    const { source, expected } = open(RangeRequest.create({ ...all, ...order, limit, revision, minModRevision }));
    assert.ok(readRest(source).equals(expected), `QUORATE_SEED=${seed}, round ${round}`);
  }
});

test('a sort compares the values that it does not keep', async () => {
  const { open, readRest } = await start();
  const { source } = open(RangeRequest.create({ ...all, sortTarget: SortTarget.VALUE, sortOrder: SortOrder.ASCEND }));
  const values = RangeResponse.decode(readRest(source)).kvs.map(({ value }) => value);
  assert.ok(values.length > 500 && values.every((value, i) => Buffer.compare(values[i - 1] ?? value, value) <= 0));
});

test('a long range of a transaction sees the writes before it, and not those after it', async () => {
  const { store, putOf, open } = await start();
  const before = RangeResponse.decode(open(RangeRequest.create(all)).expected).kvs;
  const [requestRange, requestPut] = [RangeRequest.create(all), putOf(99_950)];
  const requestDeleteRange = DeleteRangeRequest.create({ ...all, rangeEnd: requestPut.key, prevKv: true });
  const success = [{ requestRange }, { requestPut }, { requestRange }, { requestDeleteRange }, { requestRange }].map(
    (one) => RequestOp.create(one),
  );
  const result = finishSteps(writeTxn(store, TxnRequest.create({ success }), newDraft()));
  const lists = (typeof result === 'string' ? [] : result.responses).map((response) => {
    const { responseRange, responseDeleteRange } = ResponseOp.decode(Uint8Array.from(bytesOf(response)));
    return responseRange?.kvs ?? responseDeleteRange?.prevKvs;
  });
  const after = RangeResponse.decode(open(requestRange).expected).kvs;
  assert.deepEqual(lists, [before, undefined, [...before, ...after], before, after]);
});

test('a compaction waits for a client that keeps reading, but not for one that has stopped', async () => {
  const { clock, store, write, open, readRest } = await start();
  const [reading, stopped] = [open(RangeRequest.create(all)), open(RangeRequest.create(all))];
  for (let i = 0; i < keys; i++) write(i);
  let isLacking = false;
  store.compactor.room = { ...store.compactor.room, isLacking: () => isLacking };
  const { physical } = store.compact(store.currentRevision);
  const chunks: Buffer[] = [];
  for (let i = 0; i < 6; i++) {
    chunks.push(Buffer.from(reading.source.read(100)));
    await clock.advanceAsync(readerIdleMsMax / 2);
  }
  assert.throws(() => stopped.source.read(1), { code: brokenPinCode });
  await store.backend.defragment();
  assert.ok(readRest(reading.source, chunks).equals(reading.expected));
  isLacking = true;
  await clock.advanceAsync(1000);
  await physical;
  assert.throws(() => reading.source.read(0), { code: brokenPinCode });
});
