import { type ErrorSymbol, etcdserverpb, type FieldTable } from '@quorate/api';
import {
  type AuthStore,
  estimateWrite,
  type Identity,
  type MvccStore,
  readDecidingValues,
} from '@quorate/state-machine';
import { type Call, sentMessageBytesMax } from '@quorate/transport';
import { type DamagedMember, failOrThrow } from '../calls/damaged-pages.ts';
import { failCall } from '../calls/responses.ts';
import { deleteBytesMax, type MemoryBudget } from '../config/memory-budget.ts';

const { RequestOp, TxnRequest } = etcdserverpb;

/** Smaller responses are not reserved. */
const smallBytes = 64 * 1024;
/** A response holds this much for each key whose value it will read. */
const listedKeyBytes = 5;
/** Visiting a key takes as long as this many bytes of a request take on their way through the log. */
const bytesPerVisit = 32;
/** Reading a byte takes this share of the time of writing it. */
const readShare = 1 / 16;

/** A field `reads` if the write reads a value or visits several keys when the field is set. */
type FieldCosts<Request> = FieldTable<Request, 'reads' | 'free'>;

/** Returns a function that gives a write as a transaction, or undefined if the write needs no {@link checkCost}. */
function readsOf<Request>(operation: 'requestPut' | 'requestDeleteRange', costs: FieldCosts<Request>) {
  const names = (Object.keys(costs) as (keyof typeof costs)[]).filter((name) => costs[name] === 'reads');
  const isSet = (value: unknown) => (ArrayBuffer.isView(value) ? value.byteLength > 0 : Boolean(value));
  return (request: Request): etcdserverpb.TxnRequest | undefined =>
    names.some((name) => isSet(request[name]))
      ? TxnRequest.create({ success: [RequestOp.create({ [operation]: request })] })
      : undefined;
}

export const readsOfPut = readsOf<etcdserverpb.PutRequest>('requestPut', {
  key: 'free',
  value: 'free',
  lease: 'free',
  ignoreLease: 'free',
  prevKv: 'reads',
  ignoreValue: 'reads',
});

export const readsOfDelete = readsOf<etcdserverpb.DeleteRangeRequest>('requestDeleteRange', {
  key: 'free',
  rangeEnd: 'reads',
  prevKv: 'reads',
});

export interface WriteCostDeps extends DamagedMember {
  readonly auth: Pick<AuthStore, 'permissions'>;
  /** A snapshot from the leader replaces the store. */
  readonly store: () => MvccStore;
  readonly budget: MemoryBudget;
  readonly replica: { readonly pendingProposals: number };
}

/**
 * Protects the event loop and the memory from a write that reads or deletes keys. Refuses the write if it is too
 * expensive or needs a damaged value. Otherwise the write counts by its cost when the connections take turns, and gets
 * memory for its response.
 * @returns false if the call has failed
 */
export function checkCost(
  deps: WriteCostDeps,
  call: Call,
  request: etcdserverpb.TxnRequest,
  outcome: { extraBytes?: number },
  identity: Identity | undefined,
): boolean {
  // A denied write fails when it is applied, as in etcd, and reads nothing. Its caller must learn no size.
  if (identity !== undefined && deps.auth.permissions.checkTxn(identity, request) !== undefined) return true;
  const store = deps.store();
  const { keys, scans, readBytes, responseBytes, deleteBytes, isExcessive } = estimateWrite(store, request);
  let refusal: ErrorSymbol | undefined;
  if (isExcessive) refusal = 'TxnReadsTooMuch';
  else if (responseBytes > sentMessageBytesMax) refusal = 'ResponseTooLarge';
  else if (deleteBytes > 0 && deleteBytes > deleteBytesMax(deps.budget, store.indexBytes)) refusal = 'DeleteTooLarge';
  if (refusal !== undefined) {
    failCall(call, refusal);
    return false;
  }
  try {
    readDecidingValues(store, request);
  } catch (error) {
    failOrThrow(call, deps, error);
    return false;
  }
  // The writes that are applied before this one may add keys to its ranges, as the waiters for a lock do.
  const visits = scans === 0 ? keys : keys + scans * deps.replica.pendingProposals;
  outcome.extraBytes = Math.floor(visits * bytesPerVisit + readBytes * readShare);
  // The list of keys is created when the entry is applied, and cannot wait then. So later calls wait as if it existed.
  const heldBytes = Math.min(responseBytes, listedKeyBytes * keys);
  if (heldBytes > smallBytes) call.budget?.reserve(heldBytes);
  return true;
}
