import type { etcdserverpb } from '@quorate/api';
import { emptyBytes, messageOf, withTimeout } from '@quorate/base';
import { withCallerStack } from '../caller-stack.ts';
import { type CancelSignal, SignalSource, whenAborted } from '../cancel-signal.ts';
import type { ClientParts } from '../client-parts.ts';
import { isOutage } from '../connection/failure.ts';
import { InvalidRequestError, LeaseLostError, LockTimeoutError } from '../errors.ts';
import { bytes } from '../keys/codecs.ts';
import { compare, compareRequests } from '../keys/compare.ts';
import { type KeyValue, KeyValueReader } from '../keys/key-value.ts';
import type { Namespace } from '../keys/namespace.ts';
import { quoteKey } from '../keys/namespace.ts';
import { op, Transaction } from '../keys/transaction.ts';
import type { Lease } from '../leases/lease.ts';
import { encodeLimit, findBlockers, type QueueEntry } from '../queues/holder-limit.ts';
import type { Place, SharedQueue } from '../queues/shared-queue.ts';
import { retryPause } from '../retry-pause.ts';
import { BlockerWatches, keyWatchesMax } from './blocker-watches.ts';
import { guardKey } from './guard-key.ts';
import { readQueue, requireQueueName } from './queue-keys.ts';

/** The options of locks and campaigns. */
export interface QueueOptions {
  /**
   * If the client stops without releasing the lock or the leadership, the next client gets it after this time. The
   * default is 10 seconds.
   */
  readonly ttlSeconds?: number | undefined;
  /** The client leaves the queue after this time. By default it waits without a limit, also through outages. */
  readonly waitMs?: number | undefined;
  /** Cancels the waiting. */
  readonly signal?: CancelSignal | undefined;
}

/** The options of locks. */
export interface LockOptions extends QueueOptions {
  /**
   * This number of clients may hold the lock at the same time. The default is 1. If clients use different limits, the
   * holders never exceed the limit of any holder.
   */
  readonly limit?: number | undefined;
  /**
   * If true, the lock is also mutually exclusive with `lock(name)` of the npm package etcd3. The lock of that package
   * has no queue, and uses the name itself as its key. The limit must be 1.
   */
  readonly etcd3?: boolean | undefined;
}

/** A key of this client that has reached the front of its queue. */
export interface OwnedKey {
  readonly key: string;
  readonly createRevision: number;
  readonly lease: Lease;
  /** They hold as long as the client is the owner. */
  readonly comparisons: readonly etcdserverpb.Compare[];
}

interface Admission {
  readonly limit: number;
  readonly excludesEtcd3: boolean;
}

interface Attempt extends Admission {
  readonly value: Uint8Array;
  readonly signal: CancelSignal;
  readonly isTry: boolean;
}

type Holder = Pick<KeyValue, 'createRevision' | 'lease'>;

const defaultTtlSeconds = 10;
/** A failed call waits this long for the removal of its key. The client goes on trying afterwards. */
const leaveMs = 500;
const alone: Admission = { limit: 1, excludesEtcd3: false };

/**
 * The queue of a lock or an election: keys `<name>/<lease id in hex>` in the order of their create revisions. The first
 * key is the owner, or the first keys if the lock has a limit. etcd's own clients and `etcdctl lock` use the same keys.
 */
export class OwnerQueue {
  private readonly parts: ClientParts;
  private readonly reader: KeyValueReader<Uint8Array>;
  private readonly name: string;
  /** Names the key that the client waits for, for the message of a timeout. */
  private obstacle: string | undefined;
  /** It is set while the call waits through the watch of the whole queue. */
  private followed: SharedQueue | undefined;

  constructor(parts: ClientParts, namespace: Namespace, name: string) {
    requireQueueName(name);
    this.parts = parts;
    this.reader = new KeyValueReader(namespace, bytes);
    this.name = name;
  }

  /** Enters the queue of a lock. */
  async lock(options: LockOptions): Promise<OwnedKey> {
    const { limit = 1 } = options;
    const excludesEtcd3 = Boolean(options.etcd3);
    if (excludesEtcd3 && limit !== 1)
      throw new InvalidRequestError('a lock with the option etcd3 has one holder, so its limit must be 1');
    return await this.enter(encodeLimit(limit), options, { limit, excludesEtcd3 });
  }

  /**
   * Adds a key to the queue, and waits for its turn. A client that loses its place, as in a long outage,
   * goes to the end of the queue. Only an outage at the first request fails the call.
   * @throws LockTimeoutError
   */
  async enter(value: Uint8Array, options: QueueOptions, admission = alone): Promise<OwnedKey> {
    const { signal, waitMs, ttlSeconds = defaultTtlSeconds } = options;
    const { clock, leases, closing } = this.parts;
    const startMs = clock.nowMs();
    const first = await leases.grant(ttlSeconds, { signal });
    const end = new SignalSource();
    const stops = [whenAborted(signal, (reason) => end.abort(reason))];
    // Without any waiting, the first look at the queue decides.
    if (waitMs !== undefined && waitMs > 0) {
      const leftMs = Math.max(0, startMs + waitMs - clock.nowMs());
      const timer = clock.setTimer(leftMs, () => end.abort(this.timeoutError()));
      stops.push(() => timer.cancel());
    }
    const attempt = { ...admission, value, signal: end.signal, isTry: typeof waitMs === 'number' && waitMs <= 0 };
    try {
      for (let failures = 0; ; await retryPause(this.parts, ++failures, end.signal)) {
        try {
          const lease = failures === 0 ? first : await leases.grant(ttlSeconds, { signal: end.signal });
          return await this.enterWith(lease, attempt);
        } catch (error) {
          const isOver = attempt.isTry || end.signal.aborted || closing.cancelled;
          if (isOver || !(isOutage(error) || error instanceof LeaseLostError)) throw withCallerStack(error);
          this.obstacle = messageOf(error);
        }
      }
    } finally {
      for (const stop of stops) stop();
    }
  }

  /** @throws LeaseLostError */
  private async enterWith(lease: Lease, attempt: Attempt): Promise<OwnedKey> {
    const { value, signal, excludesEtcd3 } = attempt;
    const end = new SignalSource();
    const stops = [signal, lease.signal].map((one) => whenAborted(one, (reason) => end.abort(reason)));
    const key = `${this.name}/${lease.id.toString(16)}`;
    const watches = new BlockerWatches(this.parts, this.reader, end.signal);
    const waiting = { ...attempt, signal: end.signal };
    try {
      // No other client uses this lease. So if the key exists, it comes from an earlier attempt of this call.
      const { createRevision } = await this.create(key, value, lease, end.signal);
      const place = { key, createRevision, limit: attempt.limit };
      if (attempt.isTry) await this.readBlockers(place, waiting);
      else
        await this.parts.queues.use(this.parts, this.reader, this.name, (shared) =>
          this.waitForTurn(place, shared, watches, waiting),
        );
      const keys = [{ key, createRevision, lease }];
      if (excludesEtcd3)
        keys.push({ key: this.name, createRevision: await this.takeName(lease, watches, waiting), lease });
      await new Promise((resolve, reject) => {
        whenAborted(end.signal, reject);
        Promise.all(keys.map((one) => guardKey(this.parts, this.reader, one))).then(resolve, reject);
      });
      if (!lease.isAlive) throw lostPlaceError();
      const conditions = keys.map((one) => compare.createRevision(one.key, '=', one.createRevision));
      return { key, createRevision, lease, comparisons: compareRequests(this.reader.namespace, bytes, conditions) };
    } catch (error) {
      // The key must leave the queue, or it would block the others until the lease expires. The program may exit
      // as soon as the call has failed.
      const revoked = this.parts.leases.abandon(lease, 'the client has left the queue');
      await withTimeout(this.parts.clock, leaveMs, revoked, () => {});
      throw error;
    } finally {
      watches.close();
      for (const stop of stops) stop();
    }
  }

  private timeoutError(): LockTimeoutError {
    const holder = this.followed?.firstKey;
    if (holder !== undefined) this.noteObstacle(holder);
    const reason = this.obstacle === undefined ? '' : `: ${this.obstacle}`;
    return new LockTimeoutError(`the client did not get ${JSON.stringify(this.name)} in the given time${reason}`);
  }

  private noteObstacle(key: string): void {
    this.obstacle = `it waited for the key ${quoteKey(this.reader.namespace, key)}`;
  }

  private transaction(): Transaction<Uint8Array> {
    return new Transaction(this.parts, this.reader, [], [], []);
  }

  /** Creates a key if it is missing. @returns the key that exists afterwards */
  private async create(key: string, value: Uint8Array, lease: Lease, signal: CancelSignal): Promise<Holder> {
    const result = await this.transaction()
      .if(compare.missing(key))
      .do(op.put(key, value, { lease }))
      .else(op.get(key))
      .commit({ signal, idempotent: true });
    return result.succeeded ? { createRevision: result.revision, lease: lease.id } : (result.results[0] as Holder);
  }

  /** Takes the key of etcd3's lock. @returns its create revision */
  private async takeName(lease: Lease, watches: BlockerWatches, { signal, isTry }: Attempt): Promise<number> {
    for (;;) {
      const holder = await this.create(this.name, emptyBytes, lease, signal);
      if (holder.lease === lease.id) return holder.createRevision;
      if (holder.lease === 0n) {
        const key = quoteKey(this.reader.namespace, this.name);
        throw new InvalidRequestError(
          `the option etcd3 needs the key ${key}, which is an ordinary key without a lease`,
        );
      }
      this.noteObstacle(this.name);
      if (isTry) throw this.timeoutError();
      await watches.untilDelete([{ key: this.name }]);
    }
  }

  /** The member goes through the whole queue for each read, so many calls of one client share a watch instead. */
  private async waitForTurn(
    place: Place,
    shared: SharedQueue,
    watches: BlockerWatches,
    attempt: Attempt,
  ): Promise<void> {
    for (let mustRead = shared.calls <= keyWatchesMax; ; mustRead = true) {
      if (mustRead) {
        const blockers = await this.readBlockers(place, attempt);
        if (blockers.length === 0) return;
        if (Math.max(blockers.length, shared.calls) <= keyWatchesMax) {
          await watches.untilDelete(blockers);
          continue;
        }
      }
      this.followed = shared;
      const turn = await shared.waitForTurn(place, attempt.signal).finally(() => {
        this.followed = undefined;
      });
      if (turn === 'admitted') return;
      if (turn === 'lost') throw lostPlaceError();
    }
  }

  /** @throws LockTimeoutError if there are blockers, and the call must not wait */
  private async readBlockers(
    { key, createRevision, limit }: Place,
    { signal, isTry }: Attempt,
  ): Promise<readonly QueueEntry[]> {
    const { name, parts, reader } = this;
    const query = { name, ownKey: key, limit, order: 'descending', maxCreateRevision: createRevision - 1 } as const;
    const { own, entries } = await readQueue(parts, reader, query, { signal });
    if (own?.createRevision !== createRevision) throw lostPlaceError();
    const blockers = findBlockers(entries, limit);
    const [previous] = blockers;
    if (previous === undefined) return blockers;
    this.noteObstacle(previous.key);
    if (isTry) throw this.timeoutError();
    return blockers;
  }
}

function lostPlaceError(): LeaseLostError {
  return new LeaseLostError('the lease was lost while the client waited');
}
