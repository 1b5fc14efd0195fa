import type { etcdserverpb } from '@quorate/api';
import { isNestedTxn, withNestedTxns } from '../mvcc/nested-txns.ts';

/** The quota adds this size for each key-value, besides its key and value. */
const keyValueOverhead = 256;
export const leaseCost = 64;
export const defaultQuotaBytes = 2 * 1024 * 1024 * 1024;

/** Returns the quota for a value of `--quota-backend-bytes`. Infinity means that there is no quota. */
export function quotaBytesOf(configuredBytes: number): number {
  return configuredBytes < 0 ? Number.POSITIVE_INFINITY : configuredBytes || defaultQuotaBytes;
}

/** Returns the size in bytes that the quota counts for a put. */
export function putCost(keyLength: number, valueLength: number): number {
  return keyValueOverhead + keyLength + valueLength;
}

/** Returns the size of the larger branch, including nested transactions. It is 0 when the transaction has no puts. */
export function txnCost(request: etcdserverpb.TxnRequest): number {
  if (!request.success.some(isNestedTxn) && !request.failure.some(isNestedTxn)) return outerTxnCost(request);
  const costs = new Map<etcdserverpb.TxnRequest, number>();
  for (const txn of withNestedTxns(request).reverse()) costs.set(txn, outerTxnCost(txn, costs));
  return costs.get(request) as number;
}

/** Returns the size of the larger branch. A nested transaction counts only if `nestedCosts` has its cost. */
export function outerTxnCost(
  { success, failure }: etcdserverpb.TxnRequest,
  nestedCosts?: ReadonlyMap<etcdserverpb.TxnRequest, number>,
): number {
  return Math.max(operationsCost(success, nestedCosts), operationsCost(failure, nestedCosts));
}

function operationsCost(
  operations: readonly etcdserverpb.RequestOp[],
  nestedCosts: ReadonlyMap<etcdserverpb.TxnRequest, number> | undefined,
): number {
  let cost = 0;
  for (const { requestPut, requestTxn } of operations) {
    if (requestPut !== undefined) cost += putCost(requestPut.key.length, requestPut.value.length);
    else if (requestTxn !== undefined) cost += nestedCosts?.get(requestTxn) ?? 0;
  }
  return cost;
}

/**
 * Implements the space quota of the backend. The member checks it before it proposes a request and again when it
 * applies the request.
 */
export class Quota {
  readonly size: () => number;
  /** Infinity means that there is no quota. */
  readonly bytes: number;
  private readonly costMax: number;
  private readonly neededSize: () => number;

  /**
   * @param configuredBytes the value of `--quota-backend-bytes`: 0 means 2 GiB, and a negative number disables the
   * quota
   * @param costShareMax a request counts with at most this share of the quota
   * @param neededSize returns the size without the compacted history, which decides when `size` reaches the quota
   */
  constructor(size: () => number, configuredBytes: number, costShareMax = 1, neededSize = size) {
    this.size = size;
    this.neededSize = neededSize;
    this.bytes = quotaBytesOf(configuredBytes);
    this.costMax = costShareMax * this.bytes;
  }

  get usedShare(): number {
    return this.size() / this.bytes;
  }

  allows(cost: number): boolean {
    if (cost === 0 || this.bytes === Number.POSITIVE_INFINITY) return true;
    const sizeMax = this.bytes - Math.min(cost, this.costMax);
    return this.size() < sizeMax || this.neededSize() < sizeMax;
  }
}
