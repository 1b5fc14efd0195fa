import { apiError, etcdserverpb, type mvccpb, services } from '@quorate/api';
import { emptyBytes, equalBytes } from '@quorate/base';
import { hasCreateRevision, hasNoOlderKey, keyOf, oldestKeyRequest, rangeOf } from './key-queue.ts';
import type { KeyRemover } from './key-remover.ts';
import { cancelledError } from './local-calls.ts';
import type { WaiterDeps, WaitQueues } from './wait-queues.ts';

/*
 * Calls with the same name and lease share one key, on any member. The removal after a failed call can commit at any
 * later time. These rules ensure that it never deletes the key of a holder:
 *
 * 1. A removal names one write of the failed call, and has no effect after a later write of the key.
 * 2. That write has created the key, or has found an older key in the queue. So nobody held the lock with the key.
 * 3. A call succeeds only if the key is first and has the call's own write as its last write.
 *
 * After a success, rule 1 protects the key from the earlier writers, and rule 2 from the later writers. A call that
 * knows of such a success therefore needs no write.
 */

const { PutRequest, RangeRequest, RequestOp } = etcdserverpb;
type Header = etcdserverpb.ResponseHeader | undefined;

/**
 * A call fails after this number of writes. A write is repeated only if the key has come or gone, or once if the queue
 * has moved.
 */
const writesMax = 16;

export interface AcquireDeps extends WaiterDeps {
  readonly queues: WaitQueues;
  readonly remover: Pick<KeyRemover, 'mark' | 'remove' | 'noteHeld' | 'isHeld'>;
}

interface Candidate {
  readonly name: Uint8Array;
  readonly lease: bigint;
  /** Only a candidate of an election has a value. */
  readonly value?: Uint8Array | undefined;
}

interface Acquired {
  readonly key: Uint8Array;
  readonly createRevision: number;
  /** The header of the request that has added or found the key. */
  readonly firstHeader: Header;
  /** The header of the request that has shown the key to be first. */
  readonly header: Header;
}

/** Describes the caller's key at one revision. */
interface Position {
  readonly header: Header;
  readonly own: Pick<mvccpb.KeyValue, 'createRevision' | 'modRevision' | 'value'> | undefined;
  readonly isFirst: boolean;
  /** An older key of the queue. Only a call that has found an existing key reads it. */
  readonly ahead?: mvccpb.KeyValue | undefined;
}

/** Adds the caller's key to a queue, and resolves when the key exists and is first. A failure removes the key. */
export async function acquire(deps: AcquireDeps, candidate: Candidate): Promise<Acquired> {
  const { calls, remover, cancellation } = deps;
  const key = keyOf(candidate.name, candidate.lease);
  const range = rangeOf(candidate.name);
  let { value } = candidate;
  let position: Position = { header: undefined, own: undefined, isFirst: false };
  let firstHeader: Header;
  let hasWaited = false;
  let written: { readonly revision: number; readonly isRemovable: boolean } | undefined;
  try {
    for (let writes = 0; ;) {
      if (cancellation.cancelled) throw cancelledError();
      const { own, ahead, header } = position;
      const isHeld = own && remover.isHeld(own.createRevision) && equalBytes(own.value, value ?? own.value);
      if (own === undefined || (own.modRevision !== written?.revision && !isHeld)) {
        if (++writes > writesMax) throw apiError('ErrGRPCRequestTooManyRequests');
        // The first key of a busy queue changes all the time, so only one attempt depends on that key.
        const result = await writeKey(deps, { ...candidate, value }, { own, ahead: writes > 2 ? undefined : ahead });
        // Another call with this lease may have got the lock and released it. Its key must not return.
        if (hasWaited && result.written === undefined) throw apiError('MutexSessionExpired');
        position = result.position;
        written = result.written ?? written;
        if (position.own?.createRevision !== own?.createRevision) firstHeader = position.header;
      } else if (position.isFirst) {
        if (own.createRevision === written?.revision) remover.noteHeld(own.createRevision);
        return { key, createRevision: own.createRevision, firstHeader, header };
      } else {
        await deps.queues.waitForTurn(deps, range, own.createRevision);
        const found = await calls.read({ key }, cancellation);
        if (found.kvs[0]?.createRevision !== own.createRevision) throw apiError('MutexSessionExpired');
        position = { header: found.header, own: found.kvs[0], isFirst: true };
        // A later Campaign may have replaced the value, and this call must not restore the old value.
        value = undefined;
        hasWaited = true;
      }
    }
  } catch (error) {
    const isRemovedBesideEtcd = candidate.value === undefined || cancellation.cancelled;
    const isFirst = isRemovedBesideEtcd && position.own ? hasNoOlderKey(range, position.own.createRevision) : undefined;
    if (written?.isRemovable) await remover.remove({ key, revision: written.revision, isFirst });
    throw error;
  }
}

/**
 * Writes the key if its position is still the given one. Without a value, an existing key keeps its value. A
 * cancellation must not hide the outcome of the write.
 */
async function writeKey(
  { calls, remover }: AcquireDeps,
  { name, lease, value }: Candidate,
  { own, ahead }: Pick<Position, 'own' | 'ahead'>,
) {
  const key = keyOf(name, lease);
  const compare = [hasCreateRevision(key, own?.createRevision ?? 0)];
  if (own !== undefined && ahead !== undefined) compare.push(hasCreateRevision(ahead.key, ahead.createRevision));
  if (own === undefined || ahead !== undefined) compare.push(remover.mark(key));
  const ignoreValue = own !== undefined && value === undefined;
  const readOldest = RequestOp.create({ requestRange: oldestKeyRequest(rangeOf(name)) });
  // A new key is the newest, so it is first only if it is alone. A count is cheap, but a sort visits the whole queue.
  const readCount = RequestOp.create({ requestRange: RangeRequest.create({ ...rangeOf(name), countOnly: true }) });
  const readOwn = RequestOp.create({ requestRange: RangeRequest.create({ key }) });
  const { succeeded, header, responses } = await calls.call(services.KV.methods.Txn, {
    compare,
    success: [
      RequestOp.create({ requestPut: PutRequest.create({ key, value: value ?? emptyBytes, lease, ignoreValue }) }),
      own === undefined ? readCount : readOldest,
    ],
    failure: [readOwn, readOldest],
  });
  const revision = header?.revision ?? 0;
  const [found, oldest] = responses.map(({ responseRange }) => responseRange?.kvs[0]);
  const current = succeeded
    ? { createRevision: own?.createRevision ?? revision, modRevision: revision, value: value ?? emptyBytes }
    : found;
  const isCreated = succeeded && own === undefined;
  const isFirst = isCreated
    ? responses[1]?.responseRange?.count === 1
    : oldest?.createRevision === current?.createRevision;
  return {
    position: { header, own: current, isFirst, ahead: isFirst ? undefined : oldest },
    written: succeeded ? { revision, isRemovable: own === undefined || !isFirst } : undefined,
  };
}
