import { type Descent, type ErrorSymbol, etcdserverpb, isReadInGap } from '@quorate/api';
import { withNestedTxns } from './nested-txns.ts';
import { hasRevisionFilter } from './range-reader.ts';
import { hasOverlap } from './txn-overlap.ts';

const { SortOrder, SortTarget } = etcdserverpb;

/** Checks a range request without the state of the store. */
export function checkRangeRequest(request: etcdserverpb.RangeRequest): ErrorSymbol | undefined {
  if (request.key.length === 0) return 'ErrGRPCEmptyKey';
  if (!isKnown(request.sortOrder, SortOrder.DESCEND) || !isKnown(request.sortTarget, SortTarget.VALUE)) {
    return 'ErrGRPCInvalidSortOption';
  }
  return undefined;
}

/** Checks a RangeStream request, which supports fewer options than Range. */
export function checkRangeStreamRequest(request: etcdserverpb.RangeRequest): ErrorSymbol | undefined {
  const error = checkRangeRequest(request);
  if (error !== undefined) return error;
  const isDefaultOrder =
    request.sortOrder === SortOrder.NONE ||
    (request.sortOrder === SortOrder.ASCEND && request.sortTarget === SortTarget.KEY);
  if (!isDefaultOrder) return 'RangeStreamSortOrder';
  return hasRevisionFilter(request) ? 'RangeStreamRevisionFilter' : undefined;
}

export function checkPutRequest(request: etcdserverpb.PutRequest): ErrorSymbol | undefined {
  if (request.key.length === 0) return 'ErrGRPCEmptyKey';
  if (request.ignoreValue && request.value.length > 0) return 'ErrGRPCValueProvided';
  if (request.ignoreLease && request.lease !== 0n) return 'ErrGRPCLeaseProvided';
  return undefined;
}

export function checkDeleteRangeRequest(request: etcdserverpb.DeleteRangeRequest): ErrorSymbol | undefined {
  return request.key.length === 0 ? 'ErrGRPCEmptyKey' : undefined;
}

/**
 * Checks a transaction without the state of the store: the number of operations and every part of both branches,
 * including nested transactions. As in etcd, only a valid transaction is then checked for keys that change twice.
 */
export function checkTxnRequest(request: etcdserverpb.TxnRequest, operationsMax: number): ErrorSymbol | undefined {
  const error = checkTxnParts(request, operationsMax);
  if (error !== undefined) return error;
  return hasOverlap(request.success) || hasOverlap(request.failure) ? 'ErrGRPCDuplicateKey' : undefined;
}

function checkTxnParts(request: etcdserverpb.TxnRequest, operationsMax: number): ErrorSymbol | undefined {
  const operations = Math.max(request.compare.length, request.success.length, request.failure.length);
  if (operations > operationsMax) return 'ErrGRPCTooManyOps';
  for (const compare of request.compare) if (compare.key.length === 0) return 'ErrGRPCEmptyKey';
  return (
    checkOperations(request.success, operationsMax - operations) ??
    checkOperations(request.failure, operationsMax - operations)
  );
}

function checkOperations(operations: readonly etcdserverpb.RequestOp[], nestedMax: number): ErrorSymbol | undefined {
  for (const operation of operations) {
    const error = checkOperation(operation, nestedMax);
    if (error !== undefined) return error;
  }
  return undefined;
}

function checkOperation(operation: etcdserverpb.RequestOp, nestedMax: number): ErrorSymbol | undefined {
  if (operation.requestRange !== undefined) return checkRangeRequest(operation.requestRange);
  if (operation.requestPut !== undefined) return checkPutRequest(operation.requestPut);
  if (operation.requestDeleteRange !== undefined) return checkDeleteRangeRequest(operation.requestDeleteRange);
  if (operation.requestTxn !== undefined) return checkTxnParts(operation.requestTxn, nestedMax);
  return 'ErrGRPCKeyNotFound';
}

/**
 * Returns whether the transaction needs no log entry, because both branches have only ranges. A nested transaction
 * always needs one.
 */
export function isReadOnlyTxn(request: etcdserverpb.TxnRequest): boolean {
  const isRange = (operation: etcdserverpb.RequestOp) => operation.requestRange !== undefined;
  return request.success.every(isRange) && request.failure.every(isRange);
}

/**
 * Returns whether any branch of a transaction reads in the gap of a restore. A member must not propose such a
 * transaction, because all members would execute it.
 */
export function readsInGap(request: etcdserverpb.TxnRequest, descent: Descent): boolean {
  if (descent.length === 0) return false;
  const isInGap = ({ requestRange }: etcdserverpb.RequestOp) => isReadInGap(descent, requestRange?.revision ?? 0);
  return withNestedTxns(request).some(({ success, failure }) => success.some(isInGap) || failure.some(isInGap));
}

/** Returns whether all ranges of a read-only transaction may be served from local state. */
export function isSerializableTxn(request: etcdserverpb.TxnRequest): boolean {
  const isSerializable = (operation: etcdserverpb.RequestOp) => operation.requestRange?.serializable === true;
  return request.success.every(isSerializable) && request.failure.every(isSerializable);
}

function isKnown(value: number, last: number): boolean {
  return value >= 0 && value <= last;
}
