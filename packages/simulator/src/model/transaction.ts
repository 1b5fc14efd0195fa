import { type ErrorSymbol, etcdserverpb, type mvccpb } from '@quorate/api';
import { compareBytes, emptyBytes } from '@quorate/base';
import { type Draft, headerOf, refusePut } from './draft.ts';
import { readRange } from './range.ts';
import { type ModelState, type Past, pairsIn } from './state.ts';

const { CompareResult, CompareTarget } = etcdserverpb;

/** A transaction whose compares are evaluated: the operations of the chosen branches, in order. */
interface Plan {
  readonly succeeded: boolean;
  readonly steps: readonly Step[];
}

/** An operation, with the plan of its nested transaction. */
type Step = etcdserverpb.RequestOp & { readonly nested: Plan | undefined };

/** Evaluates all compares on the chosen path, on the state before the transaction. */
export function planTransaction(state: ModelState, request: etcdserverpb.TxnRequest): Plan {
  const succeeded = request.compare.every((compare) => holds(state, compare));
  const steps = (succeeded ? request.success : request.failure).map((operation) => ({
    ...operation,
    nested: operation.requestTxn && planTransaction(state, operation.requestTxn),
  }));
  return { succeeded, steps };
}

/** Returns the error of an operation on the chosen path that is impossible in the state before the transaction. */
export function refusePlan(state: ModelState, plan: Plan): ErrorSymbol | undefined {
  for (const { requestRange, requestPut, nested } of plan.steps) {
    const error =
      (requestRange && refuseRangeInTransaction(state, requestRange.revision)) ??
      (requestPut && refusePut(state, requestPut)) ??
      (nested && refusePlan(state, nested));
    if (error !== undefined) return error;
  }
  return undefined;
}

/** Differs from a range outside a transaction: a negative revision counts as compacted after the first compaction. */
function refuseRangeInTransaction(state: ModelState, revision: number): ErrorSymbol | undefined {
  if (revision === 0) return undefined;
  if (revision > state.revision) return 'ErrGRPCFutureRev';
  return revision < state.compactRevision ? 'ErrGRPCCompacted' : undefined;
}

/** Executes the operations in order; each sees the writes of those before it. */
export function runPlan(draft: Draft, plan: Plan, past: Past): etcdserverpb.TxnResponse {
  const responses = plan.steps.map((step) => runStep(draft, step, past));
  return etcdserverpb.TxnResponse.create({ header: headerOf(0), succeeded: plan.succeeded, responses });
}

function runStep(draft: Draft, { requestRange, requestPut, requestDeleteRange, nested }: Step, past: Past) {
  const read = (request: etcdserverpb.RangeRequest) => {
    const keys = request.revision > 0 ? past(request.revision) : draft.keys;
    return { ...readRange(keys ?? draft.keys, request), header: headerOf(draft.revision) };
  };
  return etcdserverpb.ResponseOp.create({
    responseRange: requestRange && read(requestRange),
    responsePut: requestPut && draft.put(requestPut),
    responseDeleteRange: requestDeleteRange && draft.deleteRange(requestDeleteRange),
    responseTxn: nested && runPlan(draft, nested, past),
  });
}

/**
 * Returns whether a compare holds for every key of its interval. For an empty interval it compares with zeros, and a
 * compare of values fails.
 */
function holds({ keys }: ModelState, compare: etcdserverpb.Compare): boolean {
  const pairs = pairsIn(keys, compare);
  return pairs.length === 0 ? holdsFor(undefined, compare) : pairs.every((pair) => holdsFor(pair, compare));
}

function holdsFor(keyValue: mvccpb.KeyValue | undefined, compare: etcdserverpb.Compare): boolean {
  switch (compare.target) {
    case CompareTarget.VERSION:
      return matches(compare.result, (keyValue?.version ?? 0) - (compare.version ?? 0));
    case CompareTarget.CREATE:
      return matches(compare.result, (keyValue?.createRevision ?? 0) - (compare.createRevision ?? 0));
    case CompareTarget.MOD:
      return matches(compare.result, (keyValue?.modRevision ?? 0) - (compare.modRevision ?? 0));
    case CompareTarget.VALUE:
      if (keyValue === undefined) return false;
      return matches(compare.result, compareBytes(keyValue.value, compare.value ?? emptyBytes));
    case CompareTarget.LEASE: {
      const difference = (keyValue?.lease ?? 0n) - (compare.lease ?? 0n);
      return matches(compare.result, difference === 0n ? 0 : difference > 0n ? 1 : -1);
    }
    default:
      return matches(compare.result, 0);
  }
}

function matches(result: etcdserverpb.CompareResult, order: number): boolean {
  switch (result) {
    case CompareResult.EQUAL:
      return order === 0;
    case CompareResult.NOT_EQUAL:
      return order !== 0;
    case CompareResult.GREATER:
      return order > 0;
    case CompareResult.LESS:
      return order < 0;
    default:
      return true;
  }
}
