import { etcdserverpb } from '@quorate/api';
import { nextBelow, type Random, utf8ToBytes } from '@quorate/base';
import { chance, pick } from '@quorate/simulated-io';
import type { KeyValueRequest } from '../history/history.ts';
import { allKeys, bulkKeys, keyPrefix, keyPrefixEnd } from '../key-space.ts';
import { type ClientKnowledge, drawInnerRange, drawRange } from './draw-request.ts';

const { Compare, CompareResult, CompareTarget, DeleteRangeRequest, PutRequest, RequestOp, TxnRequest } = etcdserverpb;
const { SortOrder, SortTarget } = etcdserverpb;

const wholePrefix = { key: keyPrefix, rangeEnd: keyPrefixEnd };
/** The greatest number of transactions around an operation. */
const depthMax = 3;

/** Draws a request that `drawRequest` does not draw: a complex read, a nested transaction, or many puts at once. */
export function drawComplexRequest(random: Random, known: ClientKnowledge): KeyValueRequest {
  const dice = nextBelow(random, 100);
  if (dice < 50) return drawComplexRead(random, known);
  if (dice < 75) return { method: 'txn', message: drawBulkPut(random, known) };
  // A nested transaction goes through the log even if it only reads.
  const writableKeys = dice < 85 ? [] : [...allKeys];
  return { method: 'txn', message: drawNestedTransaction(random, known, writableKeys, depthMax) };
}

/** Draws a transaction that only reads, a RangeStream, or a range that sorts and filters. */
export function drawComplexRead(random: Random, known: ClientKnowledge): KeyValueRequest {
  const dice = nextBelow(random, 100);
  if (dice < 50) return { method: 'txn', message: drawReadOnlyTransaction(random, known) };
  const range = { ...drawRange(random, known, true), ...(chance(random, 0.7) ? wholePrefix : {}) };
  if (dice >= 80) return { method: 'range', message: withOrderAndFilters(random, known, range) };
  // Some limits end the stream exactly after its first message.
  const limit = chance(random, 0.3) ? 9 + nextBelow(random, 4) : range.limit;
  return { method: 'range', message: { ...range, limit }, isStream: true };
}

function withOrderAndFilters(
  random: Random,
  known: ClientKnowledge,
  range: etcdserverpb.RangeRequest,
): etcdserverpb.RangeRequest {
  const drawBound = () => (chance(random, 0.2) ? drawRecentRevision(random, known) : 0);
  const { KEY, VERSION, CREATE, MOD, VALUE } = SortTarget;
  return {
    ...range,
    sortOrder: pick(random, [SortOrder.NONE, SortOrder.ASCEND, SortOrder.DESCEND]),
    sortTarget: pick(random, [KEY, VERSION, CREATE, MOD, VALUE]),
    minModRevision: drawBound(),
    maxModRevision: drawBound(),
    minCreateRevision: drawBound(),
    maxCreateRevision: drawBound(),
  };
}

/** The transaction is serializable only if all its ranges are, so some transactions have ranges of both kinds. */
function drawReadOnlyTransaction(random: Random, known: ClientKnowledge): etcdserverpb.TxnRequest {
  const serializableRate = pick(random, [0, 0, 0.5, 1]);
  const drawRead = () => {
    const requestRange = { ...drawInnerRange(random, known), serializable: chance(random, serializableRate) };
    return RequestOp.create({ requestRange });
  };
  return TxnRequest.create({
    compare: drawSome(random, () => drawCompare(random, known)),
    success: drawSome(random, drawRead),
    failure: drawSome(random, drawRead),
  });
}

/** @param writableKeys loses the keys that the transaction writes, because a member rejects a second write of a key */
function drawNestedTransaction(
  random: Random,
  known: ClientKnowledge,
  writableKeys: string[],
  depth: number,
): etcdserverpb.TxnRequest {
  const drawNested = () =>
    RequestOp.create({ requestTxn: drawNestedTransaction(random, known, writableKeys, depth - 1) });
  const drawOperation = (): etcdserverpb.RequestOp => {
    if (depth > 1 && chance(random, 0.2)) return drawNested();
    if (writableKeys.length === 0 || chance(random, 0.4))
      return RequestOp.create({ requestRange: drawRange(random, known, true) });
    const [name = ''] = writableKeys.splice(nextBelow(random, writableKeys.length), 1);
    const fields = { key: utf8ToBytes(name), prevKv: chance(random, 0.5) };
    if (chance(random, 0.3)) return RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create(fields) });
    return RequestOp.create({ requestPut: PutRequest.create({ ...fields, value: utf8ToBytes(known.uniqueValue()) }) });
  };
  const compare = drawSome(random, () => drawCompare(random, known));
  const [success, failure] = [drawSome(random, drawOperation), drawSome(random, drawOperation)];
  if (depth === depthMax) pick(random, [success, failure]).push(drawNested());
  return TxnRequest.create({ compare, success, failure });
}

/** Draws a revision that is long for a watch, with enough keys for several messages of a RangeStream. */
function drawBulkPut(random: Random, known: ClientKnowledge): etcdserverpb.TxnRequest {
  const first = nextBelow(random, bulkKeys.length - 1);
  const success = bulkKeys.slice(first, first + 2 + nextBelow(random, 14)).map((key) => {
    const requestPut = PutRequest.create({ key: utf8ToBytes(key), value: utf8ToBytes(known.uniqueValue()) });
    return RequestOp.create({ requestPut });
  });
  return TxnRequest.create({ success });
}

function drawCompare(random: Random, known: ClientKnowledge): etcdserverpb.Compare {
  const key = pick(random, allKeys);
  const { EQUAL, NOT_EQUAL, GREATER, LESS } = CompareResult;
  return Compare.create({
    ...(chance(random, 0.2) ? wholePrefix : { key: utf8ToBytes(key) }),
    result: pick(random, [EQUAL, NOT_EQUAL, GREATER, LESS]),
    ...pick<Partial<etcdserverpb.Compare>>(random, [
      { target: CompareTarget.MOD, modRevision: known.modRevision(key) ?? 0 },
      { target: CompareTarget.CREATE, createRevision: drawRecentRevision(random, known) },
      { target: CompareTarget.VERSION, version: nextBelow(random, 4) },
      { target: CompareTarget.VALUE, value: utf8ToBytes(String(nextBelow(random, 4))) },
      { target: CompareTarget.LEASE, lease: 0n },
    ]),
  });
}

function drawRecentRevision(random: Random, known: ClientKnowledge): number {
  return Math.max(0, known.revision - nextBelow(random, 30));
}

function drawSome<Item>(random: Random, draw: () => Item): Item[] {
  return Array.from({ length: pick(random, [0, 1, 1, 2]) }, draw);
}
