import { type ErrorSymbol, etcdserverpb, isReadInGap, varintLength, writeVarint } from '@quorate/api';
import { assert, type BytePart, compareBytes, emptyBytes, finishSteps, type Steps } from '@quorate/base';
import { type Encoded, encodeField } from './encoded.ts';
import { intervalEnd } from './interval.ts';
import type { KeyEnd } from './key-index/index.ts';
import { finishRange, KeyValueList } from './key-value-list.ts';
import { isNestedTxn } from './nested-txns.ts';
import type { Pin } from './pins.ts';
import { isPlainGet, keysWorth, RangeReader } from './range-reader.ts';
import { discardedDraft, newDraft, type ResponseDraft } from './response-draft.ts';
import type { MvccStore } from './store.ts';
import type { KeyMetadata } from './store-state.ts';

const { CompareResult, CompareTarget } = etcdserverpb;

/**
 * Describes the result of a transaction. The responses of the operations have their headers. The caller adds the header
 * of the whole response.
 */
export interface TxnResult {
  readonly succeeded: boolean;
  /**
   * Holds one encoded etcdserverpb.ResponseOp per operation of the executed branch. It is incomplete if the response is
   * discarded.
   */
  readonly responses: Encoded[];
}

/** A long transaction can pause after it has visited this many keys. An operation counts as several keys. */
const keysPerStep = 256;
const keysPerOperation = 4;

/** Holds the state of one running transaction, which all its nested transactions share. */
interface TxnRun {
  readonly store: MvccStore;
  /** The compares read at this revision, and so do the ranges of a read-only transaction. */
  readonly revision: number;
  readonly isReadOnly: boolean;
  /** If the response is discarded, the transaction skips the ranges. */
  readonly draft: ResponseDraft;
  /** The work of the current step, in keys. */
  work: number;
  /** It is set when a range of a read-only transaction fails because a compaction has broken its pin. */
  error: ErrorSymbol | undefined;
  pin: Pin | undefined;
}

/** Describes the branch that the compares of a transaction have chosen. */
interface Branch {
  readonly succeeded: boolean;
  readonly operations: readonly etcdserverpb.RequestOp[];
}

/** Describes all that a transaction executes. */
interface Path {
  /** The chosen branches of the transaction and of its nested transactions, in the order in which they begin. */
  readonly branches: readonly Branch[];
  /** The operations of these branches in the order of their execution. A nested transaction precedes its operations. */
  readonly operations: readonly etcdserverpb.RequestOp[];
}

/** Describes a branch whose operations are being executed. */
interface OpenBranch extends TxnResult {
  operationsLeft: number;
}

/**
 * Executes a transaction of a log entry, which {@link checkTxnRequest} has accepted.
 *
 * It first evaluates the compares and checks every operation on the chosen path against the state before the
 * transaction. After that nothing can fail, and the operations run in order at one revision.
 */
export function* writeTxn(
  store: MvccStore,
  request: etcdserverpb.TxnRequest,
  draft: ResponseDraft,
): Steps<TxnResult | ErrorSymbol> {
  const run = startRun(store, false, draft);
  const path = yield* choosePath(run, request);
  const error = yield* precheck(run, path.operations);
  if (error !== undefined) return error;
  store.begin();
  const result = yield* execute(run, path);
  assert(run.error === undefined, 'a range of a transaction that writes is refused after its check');
  const remainingSteps = store.end();
  countTxn(store, request, result);
  if (remainingSteps !== undefined) yield* remainingSteps;
  return result;
}

/**
 * Executes a read-only transaction. All of it reads the revision at which it began, even if entries are applied between
 * its steps. The caller releases the pin of `draft`, also after an error.
 */
export function* readTxn(
  store: MvccStore,
  request: etcdserverpb.TxnRequest,
  draft = newDraft(),
): Steps<TxnResult | ErrorSymbol> {
  const run = startRun(store, true, draft);
  const pin = store.pins.add(run.revision);
  run.pin = pin;
  try {
    const path = yield* choosePath(run, request);
    const error = yield* precheck(run, path.operations);
    if (error !== undefined) return error;
    const result = yield* execute(run, path);
    if (pin.isBroken) return 'ResponseAborted';
    if (run.error !== undefined) return run.error;
    if (draft.size.isDiscarded) return 'ResponseTooLarge';
    countTxn(store, request, result);
    return result;
  } finally {
    store.pins.release(pin);
  }
}

/**
 * Executes any transaction that {@link checkTxnRequest} accepts, in one synchronous call, no matter how long it takes.
 */
export function runTxn(
  store: MvccStore,
  request: etcdserverpb.TxnRequest,
  wantsResponses = true,
): TxnResult | ErrorSymbol {
  return finishSteps(writeTxn(store, request, wantsResponses ? newDraft() : discardedDraft()));
}

function startRun(store: MvccStore, isReadOnly: boolean, draft: ResponseDraft): TxnRun {
  return {
    store,
    revision: store.currentRevision,
    isReadOnly,
    draft,
    work: 0,
    error: undefined,
    pin: undefined,
  };
}

function countTxn(store: MvccStore, request: etcdserverpb.TxnRequest, { succeeded }: TxnResult): void {
  if ((succeeded ? request.success : request.failure).length > 1) store.metrics.txns.add(1);
}

/** Counts an operation and returns whether the step is over. */
function isStepDone(run: TxnRun): boolean {
  run.work += keysPerOperation;
  if (run.work < keysPerStep) return false;
  run.work = 0;
  if (run.pin !== undefined) run.pin.isUsed = true;
  return true;
}

/**
 * Returns the keys that a transaction writes on a member that skips its outermost ranges, and whether one of these
 * ranges fails here. It changes nothing.
 */
export function* writesIgnoringReads(
  store: MvccStore,
  request: etcdserverpb.TxnRequest,
): Steps<{ readonly keys: Uint8Array[]; readonly hasFailedRead: boolean }> {
  const run = startRun(store, false, discardedDraft());
  const { branches, operations } = yield* choosePath(run, request);
  const reads = new Set(branches[0]?.operations.filter(({ requestRange }) => requestRange !== undefined));
  const others = operations.filter((operation) => !reads.has(operation));
  const writes = (yield* precheck(run, others)) === undefined ? others : [];
  return {
    keys: writes.flatMap(({ requestPut, requestDeleteRange }) => (requestPut ?? requestDeleteRange)?.key ?? []),
    hasFailedRead: (yield* precheck(run, [...reads])) !== undefined,
  };
}

/** Evaluates the compares of a transaction and of the nested transactions on the chosen path. */
function* choosePath(run: TxnRun, request: etcdserverpb.TxnRequest): Steps<Path> {
  const first = yield* chooseBranch(run, request);
  const branches = [first];
  if (!first.operations.some(isNestedTxn)) return { branches, operations: first.operations };
  const operations: etcdserverpb.RequestOp[] = [];
  const pending = [...first.operations].reverse();
  for (let operation = pending.pop(); operation !== undefined; operation = pending.pop()) {
    operations.push(operation);
    if (operation.requestTxn === undefined) continue;
    if (isStepDone(run)) yield;
    const branch = yield* chooseBranch(run, operation.requestTxn);
    branches.push(branch);
    for (const inner of [...branch.operations].reverse()) pending.push(inner);
  }
  return { branches, operations };
}

function* chooseBranch(run: TxnRun, request: etcdserverpb.TxnRequest): Steps<Branch> {
  let succeeded = true;
  for (let i = 0; i < request.compare.length && succeeded; i++) {
    const compare = request.compare[i] as etcdserverpb.Compare;
    if (isStepDone(run)) yield;
    succeeded = compare.rangeEnd.length === 0 ? holdsForKey(run, compare) : yield* holdsForAll(run, compare);
  }
  return { succeeded, operations: succeeded ? request.success : request.failure };
}

function* precheck(run: TxnRun, operations: readonly etcdserverpb.RequestOp[]): Steps<ErrorSymbol | undefined> {
  for (const { requestRange, requestPut } of operations) {
    let error: ErrorSymbol | undefined;
    if (isStepDone(run)) yield;
    if (requestRange !== undefined) error = precheckRange(run, requestRange.revision);
    else if (requestPut !== undefined) error = run.store.checkPutRequest(requestPut);
    if (error !== undefined) return error;
  }
  return undefined;
}

/**
 * Checks a negative revision too, as etcd does in transactions. A plain range request reads the current revision
 * instead.
 */
function precheckRange({ store, pin, isReadOnly }: TxnRun, revision: number): ErrorSymbol | undefined {
  if (revision === 0) return undefined;
  if (revision > store.currentRevision) return 'ErrGRPCFutureRev';
  if (revision < store.compactRevision) return 'ErrGRPCCompacted';
  // An etcd member knows no gaps, so a gap must not change the effect of a log entry. See `readsInGap`.
  if (isReadOnly && isReadInGap(store.descent, revision)) return 'ErrGRPCCompacted';
  if (pin !== undefined && revision > 0) pin.revision = Math.min(pin.revision, revision);
  return undefined;
}

function* execute(run: TxnRun, { branches, operations }: Path): Steps<TxnResult> {
  let branchCount = 1;
  let current = openBranch(branches[0] as Branch);
  const outer: OpenBranch[] = [];
  for (const { requestRange, requestPut, requestDeleteRange, requestTxn } of operations) {
    let response: Encoded | undefined;
    if (isStepDone(run)) yield;
    current.operationsLeft -= 1;
    if (requestPut !== undefined) response = executePut(run, requestPut);
    else if (requestRange !== undefined) {
      try {
        response = run.draft.size.isDiscarded ? undefined : yield* executeRange(run, requestRange);
      } catch (error) {
        if (run.isReadOnly) throw error;
        run.store.skipDamagedResponse(error);
      }
    } else if (requestDeleteRange !== undefined) response = yield* executeDeleteRange(run, requestDeleteRange);
    else if (requestTxn !== undefined) {
      outer.push(current);
      current = openBranch(branches[branchCount++] as Branch);
    }
    if (response !== undefined) current.responses.push(response);
    while (current.operationsLeft === 0 && outer.length > 0) {
      const nested = current;
      current = outer.pop() as OpenBranch;
      if (!run.draft.size.isDiscarded) current.responses.push(encodeNested(nested));
    }
  }
  return { succeeded: current.succeeded, responses: current.responses };
}

function openBranch({ succeeded, operations }: Branch): OpenBranch {
  return { succeeded, responses: [], operationsLeft: operations.length };
}

function* executeRange(run: TxnRun, request: etcdserverpb.RangeRequest): Steps<Encoded | undefined> {
  const { store, isReadOnly, revision, draft } = run;
  // A read-only transaction must not see what was written after it began.
  const needsPastRevision = isReadOnly && request.revision <= 0 && store.currentRevision !== revision;
  const header = encodeHeader(isReadOnly ? revision : store.readRevision);
  const record =
    !needsPastRevision && isPlainGet(request) ? store.getShort(request.key, draft.size.inlineBytesLeft) : 'long';
  if (record !== 'long') {
    store.metrics.ranges.add(1);
    countRecord(run, record);
    const kvs = record === undefined ? [] : [record];
    return encodeField(1, [etcdserverpb.RangeResponseRaw.encode({ header, kvs, more: false, count: kvs.length })]);
  }
  const fixed = needsPastRevision ? { ...request, revision } : request;
  const keyValues = new KeyValueList(store, 2, draft, fixed);
  if (run.pin?.isBroken) return undefined;
  // The precheck has admitted the revision, and the pin protects it from a later compaction.
  const reader = new RangeReader(store, fixed, store.pins, keyValues);
  store.metrics.ranges.add(1);
  yield* finishRange(reader, draft.size);
  run.error ??= reader.error;
  run.work += reader.result.count + keysWorth(keyValues.bytes);
  const { more, count } = reader.result;
  const tail = etcdserverpb.RangeResponseRaw.encode({ header: undefined, kvs: [], more, count });
  return encodeField(1, [encodeField(1, [header]), keyValues.finish(), tail]);
}

function countRecord(run: TxnRun, record: Uint8Array | undefined): void {
  if (record === undefined) return;
  run.draft.size.bytes += record.length;
  run.draft.size.heldBytes += record.length;
  run.work += keysWorth(record.length);
}

/** Returns the encoded field `prev_kv` of the response to a put. Call it in the open transaction, before the put. */
export function previousOf(store: MvccStore, key: Uint8Array, draft: ResponseDraft): BytePart {
  const list = new KeyValueList(store, 2, draft);
  const id = store.liveId(key, 0, key.length);
  if (id !== 0) store.addPrevious(id, list);
  return list.finish();
}

function executePut(run: TxnRun, request: etcdserverpb.PutRequest): Encoded | undefined {
  const { store, draft } = run;
  const previous = request.prevKv ? previousOf(store, request.key, draft) : undefined;
  store.putRequest(request.prevKv ? { ...request, prevKv: false } : request);
  return draft.size.isDiscarded ? undefined : encodePutResponse(store.readRevision, previous);
}

/** Encodes the ResponseOp of a put. */
export function encodePutResponse(revision: number, previous?: Encoded): Encoded {
  const head = etcdserverpb.PutResponseRaw.encode({ header: encodeHeader(revision), prevKv: undefined });
  return encodeField(2, previous === undefined ? [head] : [head, previous]);
}

function* executeDeleteRange(run: TxnRun, request: etcdserverpb.DeleteRangeRequest): Steps<Encoded | undefined> {
  const { store, draft } = run;
  const previous = request.prevKv ? new KeyValueList(store, 3, draft) : undefined;
  const deleted = yield* store.deleteRangeInSteps(request.key, request.rangeEnd, previous);
  run.work += deleted + keysWorth(previous?.bytes ?? 0);
  if (draft.size.isDiscarded) return undefined;
  const raw = { header: encodeHeader(store.readRevision), deleted, prevKvs: [] };
  return encodeField(3, [etcdserverpb.DeleteRangeResponseRaw.encode(raw), previous?.finish() ?? emptyBytes]);
}

function encodeNested({ succeeded, responses }: TxnResult): Encoded {
  // As in etcd, a nested transaction has an empty header.
  const head = etcdserverpb.TxnResponseRaw.encode({ header: emptyBytes, succeeded, responses: [] });
  return encodeField(4, [head, ...responses.map((response) => encodeField(3, [response]))]);
}

/** Encodes a ResponseHeader that has only the revision. */
function encodeHeader(revision: number): Uint8Array {
  const bytes = new Uint8Array(1 + varintLength(revision));
  bytes[0] = 0x18;
  writeVarint(revision, bytes, 1);
  return bytes;
}

/** Returns whether the compare holds for every key of its interval. */
function* holdsForAll(run: TxnRun, compare: etcdserverpb.Compare): Steps<boolean> {
  const { index } = run.store;
  const end = intervalEnd(compare.rangeEnd) as KeyEnd;
  let found = false;
  let all = true;
  for (let from: Uint8Array | undefined = compare.key; from !== undefined && all;) {
    const start = from;
    from = undefined;
    index.scan(start, end, (id) => {
      if (run.work >= keysPerStep) from = index.keyBytes(id);
      else if (index.findAt(id, run.revision)) {
        found = true;
        all = holdsFor(run, compare, id);
      }
      run.work += 1;
      return all && from === undefined;
    });
    if (from === undefined) break;
    run.work = 0;
    yield;
  }
  if (!all) return false;
  return found || holdsFor(run, compare, 0);
}

function holdsForKey(run: TxnRun, compare: etcdserverpb.Compare): boolean {
  const { index } = run.store;
  const id = index.find(compare.key);
  return holdsFor(run, compare, id !== 0 && index.findAt(id, run.revision) ? id : 0);
}

/**
 * Evaluates a compare for the key that the index found last, or for a missing key when `id` is 0. Create revision, mod
 * revision, version and lease of a missing key are 0. A compare of its value always fails.
 */
function holdsFor(run: TxnRun, compare: etcdserverpb.Compare, id: number): boolean {
  const { store } = run;
  const { index } = store;
  const { result, target } = compare;
  if (target === CompareTarget.VALUE) {
    if (id === 0) return false;
    const record = store.record(index.foundMain, index.foundSub);
    run.work += keysWorth(record.length);
    const { valueStart, valueEnd } = store.fields.read(record);
    return isSatisfied(result, compareBytes(record.subarray(valueStart, valueEnd), compare.value ?? emptyBytes));
  }
  if (target === CompareTarget.LEASE) {
    const lease = id === 0 ? 0n : store.leaseOfFound(id);
    const other = compare.lease ?? 0n;
    return isSatisfied(result, lease === other ? 0 : lease > other ? 1 : -1);
  }
  const { create, version } = id === 0 ? missingKey : store.metadataOf(id, index.foundMain, index.foundSub);
  switch (target) {
    case CompareTarget.VERSION:
      return isSatisfied(result, version - (compare.version ?? 0));
    case CompareTarget.CREATE:
      return isSatisfied(result, create - (compare.createRevision ?? 0));
    case CompareTarget.MOD:
      return isSatisfied(result, (id === 0 ? 0 : index.foundMain) - (compare.modRevision ?? 0));
    default:
      return isSatisfied(result, 0);
  }
}

const missingKey: KeyMetadata = { create: 0, version: 0 };

function isSatisfied(result: number, order: number): boolean {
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
