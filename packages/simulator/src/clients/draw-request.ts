import { etcdserverpb } from '@quorate/api';
import { nextBelow, type Random, utf8ToBytes } from '@quorate/base';
import { chance, pick } from '@quorate/simulated-io';
import type { KeyValueRequest } from '../history/history.ts';
import { allKeys, keyPrefix, keyPrefixEnd } from '../key-space.ts';
import type { WriteProfile } from '../scenario.ts';

/** The knowledge of the client that draws a request. */
export interface ClientKnowledge {
  /** The newest revision that the client has received. */
  readonly revision: number;
  /** The newest modification of a key that the client has received, if any. */
  modRevision(key: string): number | undefined;
  readonly writeProfile: WriteProfile;
  /** Returns a value that no client has written before. */
  uniqueValue(): string;
}

/** Most values are small; a few fill several pages. */
const largeValueBytes = 6_000;
const largeValueRate: Readonly<Record<WriteProfile, number>> = {
  default: 0.02,
  'large-values': 0.4,
  'multi-key': 0.02,
};
/** The share of transactions with several puts, for clients with the `multi-key` profile. */
const multiKeyRate = 0.3;

const { CompareResult, CompareTarget, Compare, DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, TxnRequest } =
  etcdserverpb;

/**
 * Draws a typical request: puts, reads of all kinds, deletes, transactions that compare and swap, and a few
 * compactions.
 */
export function drawRequest(random: Random, known: ClientKnowledge): KeyValueRequest {
  if (known.writeProfile === 'multi-key' && chance(random, multiKeyRate))
    return { method: 'txn', message: drawMultiPut(random, known) };
  const dice = nextBelow(random, 100);
  if (dice < 32) return { method: 'put', message: drawPut(random, known) };
  if (dice < 60) return { method: 'range', message: drawRange(random, known, true) };
  if (dice < 68) return { method: 'delete', message: drawDelete(random) };
  if (dice < 98) return { method: 'txn', message: drawTransaction(random, known) };
  return { method: 'compact', message: drawCompaction(random, known) };
}

/** Draws a request of a client that only reads, and so continues at a member without a quorum. */
export function drawRead(random: Random, known: ClientKnowledge): KeyValueRequest {
  return { method: 'range', message: drawRange(random, known, true) };
}

function drawPut(random: Random, known: ClientKnowledge): etcdserverpb.PutRequest {
  const value = known.uniqueValue();
  const padded = chance(random, largeValueRate[known.writeProfile]) ? value.padEnd(largeValueBytes, '.') : value;
  return PutRequest.create({
    key: utf8ToBytes(pick(random, allKeys)),
    value: utf8ToBytes(padded),
    prevKv: chance(random, 0.3),
  });
}

export function drawRange(random: Random, known: ClientKnowledge, mayReadPast: boolean): etcdserverpb.RangeRequest {
  const isPrefix = chance(random, 0.3);
  const readsPast = mayReadPast && chance(random, 0.15);
  return RangeRequest.create({
    key: isPrefix ? keyPrefix : utf8ToBytes(pick(random, allKeys)),
    rangeEnd: isPrefix ? keyPrefixEnd : new Uint8Array(0),
    limit: chance(random, 0.1) ? 1 + nextBelow(random, 4) : 0,
    revision: readsPast ? Math.max(0, known.revision - nextBelow(random, 30)) : 0,
    serializable: chance(random, 0.3),
    keysOnly: chance(random, 0.1),
    countOnly: chance(random, 0.05),
  });
}

function drawDelete(random: Random): etcdserverpb.DeleteRangeRequest {
  const isPrefix = chance(random, 0.1);
  return DeleteRangeRequest.create({
    key: isPrefix ? keyPrefix : utf8ToBytes(pick(random, allKeys)),
    rangeEnd: isPrefix ? keyPrefixEnd : new Uint8Array(0),
    prevKv: chance(random, 0.3),
  });
}

function drawTransaction(random: Random, known: ClientKnowledge): etcdserverpb.TxnRequest {
  const key = pick(random, allKeys);
  const modRevision = known.modRevision(key) ?? 0;
  const swap = RequestOp.create({
    requestPut: PutRequest.create({ key: utf8ToBytes(key), value: utf8ToBytes(known.uniqueValue()) }),
  });
  const read = RequestOp.create({ requestRange: RangeRequest.create({ key: utf8ToBytes(key) }) });
  const compare = [
    Compare.create({
      result: CompareResult.EQUAL,
      target: CompareTarget.MOD,
      key: utf8ToBytes(key),
      modRevision,
    }),
  ];
  // Most transactions compare and swap. The others contain several operations, some of them in a nested transaction.
  if (chance(random, 0.6)) return TxnRequest.create({ compare, success: [swap], failure: [read] });
  const others = allKeys.filter((other) => other !== key);
  const inner = TxnRequest.create({ compare, success: [drawOperation(random, known, others)], failure: [read] });
  return TxnRequest.create({
    compare: chance(random, 0.5) ? compare : [],
    success: [swap, ...(chance(random, 0.5) ? [RequestOp.create({ requestTxn: inner })] : [])],
    failure: [drawOperation(random, known, others), read],
  });
}

/** Draws a transaction that puts several keys. */
function drawMultiPut(random: Random, known: ClientKnowledge): etcdserverpb.TxnRequest {
  const first = nextBelow(random, allKeys.length - 1);
  const keys = allKeys.slice(first, first + 2 + nextBelow(random, 3));
  const put = (key: string) =>
    RequestOp.create({
      requestPut: PutRequest.create({ key: utf8ToBytes(key), value: utf8ToBytes(known.uniqueValue()) }),
    });
  return TxnRequest.create({ success: keys.map(put) });
}

function drawOperation(random: Random, known: ClientKnowledge, keys: readonly string[]): etcdserverpb.RequestOp {
  const key = utf8ToBytes(pick(random, keys));
  switch (nextBelow(random, 3)) {
    case 0:
      return RequestOp.create({ requestPut: PutRequest.create({ key, value: utf8ToBytes(known.uniqueValue()) }) });
    case 1:
      return RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create({ key, prevKv: true }) });
    default:
      return RequestOp.create({ requestRange: drawInnerRange(random, known) });
  }
}

/**
 * Draws a range for a transaction. Some have a compacted or future revision, which makes the whole transaction fail.
 */
export function drawInnerRange(random: Random, known: ClientKnowledge): etcdserverpb.RangeRequest {
  const range = drawRange(random, known, true);
  return chance(random, 0.1) ? { ...range, revision: known.revision + nextBelow(random, 5) } : range;
}

function drawCompaction(random: Random, known: ClientKnowledge): etcdserverpb.CompactionRequest {
  return etcdserverpb.CompactionRequest.create({
    revision: Math.max(1, chance(random, 0.3) ? known.revision : known.revision - nextBelow(random, 50)),
    physical: chance(random, 0.2),
  });
}
