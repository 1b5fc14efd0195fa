import { assert, latin1ToBytes } from '@quorate/base';
import type { ClientParts } from '../client-parts.ts';
import type { CallOptions } from '../connection/call-types.ts';
import { UnknownOutcomeError } from '../errors.ts';
import { bytes } from '../keys/codecs.ts';
import { compare } from '../keys/compare.ts';
import { KeyValueReader } from '../keys/key-value.ts';
import { rootNamespace } from '../keys/namespace.ts';
import { op, Transaction } from '../keys/transaction.ts';
import type { ReadSet } from './read-set.ts';
import type { KeyId, WriteSet } from './write-set.ts';

/** The revisions of a key when it was read, and at the commit. */
export interface KeyRevisions {
  readonly id: KeyId;
  readonly expected: number;
  readonly actual: number;
}

const reader = new KeyValueReader(rootNamespace, bytes);

/**
 * Applies the writes if no key that was read has changed.
 * @returns a key that has changed, if the writes are not applied and never will be
 * @throws UnknownOutcomeError
 */
export async function commitWrites(
  parts: ClientParts,
  reads: ReadSet,
  writes: WriteSet,
  options: CallOptions,
): Promise<KeyRevisions | undefined> {
  const leases = new Map<number | undefined, bigint>();
  for (const { ttlSeconds } of writes.puts.values()) {
    if (ttlSeconds !== undefined && !leases.has(ttlSeconds))
      leases.set(ttlSeconds, await parts.leases.grantOnce(ttlSeconds, options));
  }
  const { modRevisions } = reads;
  const conditions = modRevisions.map(([id, revision]) => compare.modRevision(latin1ToBytes(id), '=', revision));
  const puts = Array.from(writes.puts, ([id, { value, lease, keepLease, ttlSeconds }]) =>
    op.put(latin1ToBytes(id), value, { lease: leases.get(ttlSeconds) ?? lease, keepLease }),
  );
  const operations = [...writes.deletes.map((selector) => op.delete(selector)), ...puts];
  const checks = conditions.map(({ selector }) => op.range(selector, { keysOnly: true }));
  // A key that existed never gets its revision back. So a commit that writes such a key cannot succeed twice. A key
  // that was missing gives no such proof, because another client may delete it again.
  const provesCommit = (id: KeyId, revision: number) => revision > 0 && writes.find(id) !== undefined;
  const idempotent = modRevisions.some(([id, revision]) => provesCommit(id, revision));
  let isRepeated = false;
  const onRepeat = () => {
    isRepeated = true;
  };
  const transaction = new Transaction(parts, reader, conditions, operations, checks);
  const result = await transaction.commit({ ...options, idempotent, onRepeat });
  if (result.succeeded) return undefined;
  const keys = modRevisions.map(([id, expected], i) => {
    return { id, expected, actual: result.results[i]?.entries[0]?.modRevision ?? 0 };
  });
  const changed = keys.filter(({ expected, actual }) => expected !== actual);
  if (isRepeated) {
    const isNotApplied = keys.some(({ id, expected, actual }) => expected === actual && provesCommit(id, expected));
    // The first request may still be on its way.
    const failsForever = changed.some(({ expected }) => expected > 0);
    if (!isNotApplied || !failsForever)
      throw new UnknownOutcomeError('keys of the transaction have changed after a lost response');
  }
  for (const lease of leases.values()) parts.leases.cleanUp(lease);
  const [first] = changed;
  assert(first !== undefined, 'a commit fails only if a key has changed');
  return first;
}
