import { type ErrorSymbol, etcdserverpb } from '@quorate/api';
import { copyBytes } from '@quorate/base';
import { estimateWrite, type MvccStore, readDecidingValues } from '@quorate/state-machine';
import { sentMessageBytesMax, type UnaryCall } from '@quorate/transport';
import { deleteBytesMax } from '../config/memory-budget.ts';
import { failOrThrow } from './damaged-pages.ts';
import type { MemberContext } from './member-context.ts';
import { failCall } from './responses.ts';

const { RequestOp, TxnRequest } = etcdserverpb;

/** Smaller responses are not reserved. */
const smallBytes = 64 * 1024;
/** A response holds this much for each key whose value it will read. */
const listedKeyBytes = 5;
/** Visiting a key takes as long as this many bytes of a request take on their way through the log. */
const bytesPerVisit = 32;
/** Reading a byte takes this share of the time of writing it. */
const readShare = 1 / 16;

export const txnOf = (operation: Partial<etcdserverpb.RequestOp>): etcdserverpb.TxnRequest =>
  TxnRequest.create({ success: [RequestOp.create(operation)] });

/**
 * Returns true if the member has not applied the entry of the caller's token yet. It then calls `serve` again, with a
 * copy of the request.
 */
export function waitsForToken<Source>(
  call: UnaryCall,
  bytes: Uint8Array,
  member: MemberContext,
  source: Source,
  serve: (call: UnaryCall, bytes: Uint8Array, member: MemberContext, source: Source) => void,
): boolean {
  let owned = bytes;
  if (!member.access.waitForToken(call, () => serve(call, owned, member, source))) return false;
  owned = copyBytes(bytes);
  return true;
}

/**
 * Prepares a write that reads or deletes keys: refuses it if it is too expensive or needs a damaged value, lets it
 * count by its cost when the connections take turns, and reserves memory for its response. Call {@link waitsForToken}
 * first.
 * @returns false if the call has failed
 */
export function admitWrite(
  call: UnaryCall,
  request: etcdserverpb.TxnRequest,
  outcome: { extraBytes: number },
  member: MemberContext,
  store: MvccStore,
): boolean {
  const { access } = member;
  const denial = access.authorize(call, (identity) => access.permissions.checkTxn(identity, request));
  // A denied write fails when it is applied, as in etcd, and reads nothing. Its caller must learn no size.
  if (denial !== undefined && denial !== 'ErrGRPCInvalidAuthToken') return true;
  if (denial !== undefined) {
    failCall(call, denial);
    return false;
  }
  const { keys, scans, readBytes, responseBytes, deleteBytes, isExcessive } = estimateWrite(store, request);
  let refusal: ErrorSymbol | undefined;
  if (isExcessive) refusal = 'TxnReadsTooMuch';
  else if (responseBytes > sentMessageBytesMax) refusal = 'ResponseTooLarge';
  else if (deleteBytes > 0 && deleteBytes > deleteBytesMax(member.memory, store.indexBytes)) refusal = 'DeleteTooLarge';
  if (refusal !== undefined) {
    failCall(call, refusal);
    return false;
  }
  try {
    readDecidingValues(store, request);
  } catch (error) {
    failOrThrow(call, member, error);
    return false;
  }
  // The writes that are applied before this one may add keys to its ranges, as the waiters for a lock do.
  const visits = scans === 0 ? keys : keys + scans * member.pendingWrites();
  outcome.extraBytes = Math.floor(visits * bytesPerVisit + readBytes * readShare);
  // The list of keys is created when the entry is applied, and cannot wait then. So later calls wait as if it existed.
  const heldBytes = Math.min(responseBytes, listedKeyBytes * keys);
  if (heldBytes > smallBytes) call.budget?.reserve(heldBytes);
  return true;
}
