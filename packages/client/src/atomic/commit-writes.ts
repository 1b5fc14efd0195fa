import { etcdserverpb, services } from '@quorate/api';
import { assert, latin1FromBytes, latin1ToBytes } from '@quorate/base';
import type { ClientParts } from '../client-parts.ts';
import type { RepeatableCallOptions } from '../connection/call-types.ts';
import { callPolicies } from '../connection/caller.ts';
import { ConditionError, EtcdError, UnknownOutcomeError } from '../errors.ts';
import { partOf, revisionOf } from '../keys/operations.ts';
import { isFutureRevision } from '../watch/seen-history.ts';
import type { Attempt } from './attempt.ts';
import { CommitRequest, writeOperations } from './commit-request.ts';
import type { KeyId } from './interval.ts';

const { Txn } = services.KV.methods;

/** The revisions of a key when it was read, and at the commit. */
export interface KeyRevisions {
  readonly id: KeyId;
  readonly expected: number;
  readonly actual: number;
}

/** If a key has changed, the writes are not applied and never will be. */
export type Commit =
  { readonly isApplied: true; readonly revision: number } | { readonly isApplied: false; readonly key: KeyRevisions };

/**
 * Applies the writes if no read of the attempt has changed, and its conditions are true.
 * @param check throws if the commit must not be sent any more
 * @throws ConditionError
 * @throws UnknownOutcomeError
 */
export async function commitWrites(
  parts: ClientParts,
  attempt: Attempt,
  options: RepeatableCallOptions,
  check: () => void,
): Promise<Commit> {
  const { reads, writes, conditions } = attempt;
  const leases = new Map<number | undefined, bigint>();
  const expiring = [...writes.puts].flatMap(([id, { ttlSeconds }]) => (ttlSeconds ? [{ id, ttlSeconds }] : []));
  // If a condition fails, the present value of the key must not live longer.
  const reusesLease = expiring.length === 1 && conditions.length === 0;
  const revokeLeases = () => {
    if (!reusesLease) for (const lease of leases.values()) parts.leases.cleanUp(lease);
  };
  try {
    const limits = { timeoutMs: options.timeoutMs, signal: options.signal };
    for (const { id, ttlSeconds } of expiring) {
      if (reusesLease)
        leases.set(ttlSeconds, await parts.leases.ofKeys.leaseFor(latin1ToBytes(id), ttlSeconds, limits));
      else if (!leases.has(ttlSeconds)) leases.set(ttlSeconds, await parts.leases.grantOnce(ttlSeconds, limits));
    }
    if (leases.size > 0) check();
  } catch (error) {
    revokeLeases();
    throw error;
  }
  // A key that existed never gets its revision back. So a commit that writes such a key cannot succeed twice. A key
  // that was missing gives no such proof, because another client may delete it again.
  const provesCommit = (id: KeyId, revision: number) => revision > 0 && writes.find(id) !== undefined;
  const idempotent = [...reads.modRevisions].some(([id, revision]) => provesCommit(id, revision));
  let isRepeated = false;
  const onRepeat = () => {
    isRepeated = true;
  };
  const policy = writes.isEmpty ? callPolicies.read : idempotent ? callPolicies.repeatableWrite : callPolicies.write;
  const request = new CommitRequest(reads, conditions, writeOperations(writes, leases));
  const response = await send(request, {
    commit: (txn) => parts.caller.call(Txn, txn, policy, { ...options, onRepeat }),
    read: (txn) => parts.caller.call(Txn, txn, callPolicies.read, { ...options, sendByMs: undefined }),
  });
  if (response.succeeded) return { isApplied: true, revision: revisionOf(response) };
  const keys = compareRevisions(reads.modRevisions, response);
  const changed = keys.filter(({ expected, actual }) => expected !== actual);
  if (isRepeated && !writes.isEmpty) {
    const isNotApplied = keys.some(({ id, expected, actual }) => expected === actual && provesCommit(id, expected));
    // The first request may still be on its way.
    const failsForever = changed.some(({ expected }) => expected > 0);
    if (!isNotApplied || !failsForever)
      throw new UnknownOutcomeError('keys of the transaction have changed after a lost response');
  }
  revokeLeases();
  const [key] = changed;
  if (key !== undefined) return { isApplied: false, key };
  assert(conditions.length > 0, 'a commit without conditions fails only if a key has changed');
  throw new ConditionError();
}

type SendTxn = (request: etcdserverpb.TxnRequest) => Promise<etcdserverpb.TxnResponse>;

/** A response without success has the results of the checks. */
async function send(
  request: CommitRequest,
  calls: { readonly commit: SendTxn; readonly read: SendTxn },
  usesGuard = request.needsGuard,
): Promise<etcdserverpb.TxnResponse> {
  try {
    return await calls.commit(request.build(usesGuard));
  } catch (error) {
    // The guard has found a missing key, but its error does not name that key.
    if (usesGuard && isFutureRevision(error))
      return { ...(await calls.read(etcdserverpb.TxnRequest.create({ success: request.checks }))), succeeded: false };
    // The cluster may have a lower `--max-txn-ops` than the default.
    const isTooWide = error instanceof EtcdError && error.symbol === 'ErrGRPCTooManyOps';
    if (isTooWide && !usesGuard && request.canUseGuard) return await send(request, calls, true);
    throw error;
  }
}

/** Returns the keys that were read, and the keys that are new in a range. */
function compareRevisions(read: ReadonlyMap<KeyId, number>, { responses }: etcdserverpb.TxnResponse): KeyRevisions[] {
  const entries = responses.flatMap(({ responseRange }) => partOf(responseRange).kvs);
  const now = new Map(entries.map(({ key, modRevision }) => [latin1FromBytes(key), modRevision]));
  const ids = new Set([...read.keys(), ...now.keys()]);
  return Array.from(ids, (id) => ({ id, expected: read.get(id) ?? 0, actual: now.get(id) ?? 0 }));
}
