import { etcdserverpb, type Init, type mvccpb } from '@quorate/api';
import { Deferred, latin1FromBytes } from '@quorate/base';
import type { Cancellation } from '@quorate/transport';
import type { QueueRange } from './key-queue.ts';
import { cancelledError, type LocalCalls } from './local-calls.ts';

/*
 * A search for the key before a waiter visits the whole queue, because the store orders keys by name. Two facts spare
 * most searches, whoever else uses the queue:
 *
 * - A waiter has to wait for all keys that an older waiter waits for. So only the oldest waiter of this member reads
 *   and watches, and the others sleep until it has left.
 * - No key can join the queue before an existing key. So a list that was read at some revision has all keys that can
 *   ever be ahead of a waiter of that time, and these waiters share the list.
 */

const { SortOrder, SortTarget, FilterType } = etcdserverpb;

/** The list has at most this many keys for each waiter of this member. */
const listedKeysPerWaiter = 8;
/** A waiter reads at most this many listed keys one by one. If more of them are ahead, it searches the queue. */
export const checkedKeysMax = 32;

export interface WaiterDeps {
  readonly calls: Pick<LocalCalls, 'call' | 'read' | 'watch'>;
  readonly cancellation: Cancellation;
  /**
   * Calls `fail` at the events that would end a watch of the range by this caller.
   * @returns a function that ends the guard
   */
  guard(range: QueueRange, fail: (error: Error) => void): () => void;
}

interface Waiter extends WaiterDeps {
  /** The create revision of the waiter's key. */
  readonly revision: number;
  readonly awake: Deferred;
}

/** Lets the Lock and Campaign calls of a member wait until their keys are first. */
export class WaitQueues {
  private readonly queues = new Map<string, WaitQueue>();

  /** Resolves when the queue has no key older than `revision`. @throws GrpcStatusError (as a rejection) */
  async waitForTurn({ calls, cancellation, guard }: WaiterDeps, range: QueueRange, revision: number): Promise<void> {
    const name = latin1FromBytes(range.key);
    const queue = this.queues.getOrInsertComputed(name, () => new WaitQueue(range));
    try {
      await queue.wait({ calls, cancellation, guard, revision, awake: new Deferred() });
    } finally {
      if (queue.isEmpty && this.queues.get(name) === queue) this.queues.delete(name);
    }
  }
}

/** Holds the waiters of this member for one name. */
class WaitQueue {
  private readonly range: QueueRange;
  /** The oldest waiter is first. */
  private readonly waiters: Waiter[] = [];
  /** Has every existing key that was created up to `revision`, oldest first. It may also have deleted keys. */
  private list = { revision: 0, keys: new Set<mvccpb.KeyValue>() };

  constructor(range: QueueRange) {
    this.range = range;
  }

  get isEmpty(): boolean {
    return this.waiters.length === 0;
  }

  async wait(waiter: Waiter): Promise<void> {
    const { waiters } = this;
    const place = waiters.findLastIndex(({ revision }) => revision <= waiter.revision) + 1;
    waiters.splice(place, 0, waiter);
    try {
      if (place > 0) await this.sleep(waiter);
      // The newest of the older keys is usually deleted last, so one watch is usually enough.
      for (let ahead = await this.findAhead(waiter); ahead !== undefined; ahead = await this.findAhead(waiter)) {
        const watched = { ...ahead, filters: [FilterType.NOPUT] };
        // After a compaction the loop must read whether the key still exists.
        await waiter.calls.watch(watched, waiter.cancellation, ({ events, canceled }) => !canceled && !events.length);
      }
      for (const key of this.listedBefore(waiter)) this.list.keys.delete(key);
    } finally {
      waiters.splice(waiters.indexOf(waiter), 1);
      waiters[0]?.awake.resolve();
    }
  }

  private async sleep({ awake, cancellation, guard }: Waiter): Promise<void> {
    const removeListener = cancellation.onCancel(() => awake.resolve());
    const endGuard = guard(this.range, awake.reject);
    try {
      await awake.promise;
    } finally {
      removeListener();
      endGuard();
    }
    if (cancellation.cancelled) throw cancelledError();
  }

  /** Returns the newest key that is older than the waiter's key, with a revision at which that key exists. */
  private async findAhead(waiter: Waiter): Promise<{ key: Uint8Array; startRevision: number } | undefined> {
    const newestAhead = waiter.revision - 1;
    if (this.list.revision < newestAhead && this.waiters.length > 1) await this.readList(waiter);
    const { revision, keys } = this.list;
    const listed = this.listedBefore(waiter)
      .take(checkedKeysMax + 1)
      .toArray();
    const check = async (key: mvccpb.KeyValue) => {
      const { createRevision } = key;
      const response = await read(waiter, { key: key.key });
      if (response.kvs[0]?.createRevision === createRevision) return response;
      keys.delete(key);
      return undefined;
    };
    const found =
      revision >= newestAhead && listed.length <= checkedKeysMax
        ? (await Promise.all(listed.map(check))).findLast((response) => response !== undefined)
        : await read(waiter, { ...this.sorted(SortOrder.DESCEND, 1), maxCreateRevision: newestAhead });
    const key = found?.kvs[0]?.key;
    return key && { key, startRevision: found?.header?.revision ?? 0 };
  }

  private async readList(waiter: Waiter): Promise<void> {
    const limit = listedKeysPerWaiter * this.waiters.length;
    const { header, kvs, more } = await read(waiter, this.sorted(SortOrder.ASCEND, limit));
    // The limit may divide the keys that one transaction has created.
    const revision = more ? (kvs.at(-1)?.createRevision ?? 0) - 1 : (header?.revision ?? 0);
    this.list = { revision, keys: new Set(kvs) };
  }

  private *listedBefore({ revision }: Waiter): Generator<mvccpb.KeyValue> {
    for (const key of this.list.keys) {
      if (key.createRevision >= revision) return;
      yield key;
    }
  }

  private sorted(sortOrder: etcdserverpb.SortOrder, limit: number): Init<etcdserverpb.RangeRequest> {
    return { ...this.range, sortTarget: SortTarget.CREATE, sortOrder, limit };
  }
}

/**
 * Reads keys at a revision that has the waiter's key. An older key that is missing there never returns, so the read
 * needs no leader. Otherwise an outage would fail one waiter after the other.
 */
async function read(
  { calls, cancellation, revision }: Waiter,
  request: Init<etcdserverpb.RangeRequest>,
): Promise<etcdserverpb.RangeResponse> {
  const response = await calls.read({ ...request, keysOnly: true, serializable: true }, cancellation);
  if ((response.header?.revision ?? 0) >= revision) return response;
  return calls.read({ ...request, keysOnly: true }, cancellation);
}
