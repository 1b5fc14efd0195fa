import { latin1FromBytes } from '@quorate/base';
import { type CancelSignal, whenAborted } from '../cancel-signal.ts';
import type { KeyValueReader } from '../keys/key-value.ts';
import type { KeyEvent } from '../watch/key-event.ts';
import { type ResetEvent, Watch, type WatchBatch } from '../watch/watch.ts';
import type { WatchParts } from '../watch/watch-parts.ts';
import { placesAtFront } from './holder-limit.ts';
import { QueueOrder } from './queue-order.ts';

/** A key of this client in a queue. */
export interface Place {
  readonly key: string;
  readonly createRevision: number;
  /** The number of holders that the caller accepts. */
  readonly limit: number;
}

/** With `unknown`, only a read of the queue can tell whether the key still has its place. */
export type Turn = 'admitted' | 'lost' | 'unknown';

interface Waiter extends Place {
  readonly resolve: (turn: Turn) => void;
  readonly reject: (error: unknown) => void;
}

type QueueEvent = KeyEvent<Uint8Array> | ResetEvent;

/**
 * Follows a whole queue with one watch, for all calls of a client that wait in it. The work for a change does not
 * depend on the length of the queue. The watch begins when the first call needs it.
 */
export class SharedQueue {
  private readonly parts: WatchParts;
  private readonly reader: KeyValueReader<Uint8Array>;
  private readonly name: string;
  private readonly waiters = new Map<string, Waiter>();
  private watch: Watch<QueueEvent> | undefined;
  private order: QueueOrder<Uint8Array>;
  /** The order has all changes up to this revision. It is undefined until a snapshot is complete. */
  private revision: number | undefined;
  /** The number of calls that are in the queue, including those that watch single keys. */
  calls = 0;

  constructor(parts: WatchParts, reader: KeyValueReader<Uint8Array>, name: string) {
    this.parts = parts;
    this.reader = reader;
    this.name = name;
    this.order = new QueueOrder(name);
  }

  /** The key of the oldest holder, if the watch has reported one. */
  get firstKey(): string | undefined {
    return this.order.first?.key;
  }

  async waitForTurn(place: Place, signal: CancelSignal): Promise<Turn> {
    const { promise, resolve, reject } = Promise.withResolvers<Turn>();
    const forget = whenAborted(signal, reject);
    this.waiters.set(place.key, { ...place, resolve, reject });
    if (this.watch === undefined) void this.follow();
    else if (this.revision !== undefined && this.revision >= place.createRevision) {
      if (this.has(place)) this.admit();
      else resolve('lost');
    }
    try {
      return await promise;
    } finally {
      forget();
      this.waiters.delete(place.key);
    }
  }

  close(): void {
    void this.watch?.close();
  }

  private async follow(): Promise<void> {
    const watch = new Watch<QueueEvent>(this.parts, this.reader, { prefix: `${this.name}/` }, { snapshot: true });
    this.watch = watch;
    try {
      for await (const batch of watch.batches()) this.apply(batch);
      for (const { resolve } of this.waiters.values()) resolve('unknown');
    } catch (error) {
      for (const { reject } of this.waiters.values()) reject(error);
    }
    this.watch = undefined;
    this.revision = undefined;
  }

  private apply({ events, revision, isPartOfSnapshot }: WatchBatch<QueueEvent>): void {
    for (const event of events) {
      if (event.type === 'reset') {
        this.order = new QueueOrder(this.name);
        this.revision = undefined;
        continue;
      }
      this.order.apply(event);
      const waiter = this.waiters.get(event.key);
      if (waiter !== undefined && !this.has(waiter)) waiter.resolve('unknown');
    }
    if (isPartOfSnapshot) return;
    // A key that the snapshot lacks may be newer than the snapshot. But a restore may also have removed it.
    if (this.revision === undefined)
      for (const waiter of this.waiters.values()) if (!this.has(waiter)) waiter.resolve('unknown');
    this.revision = revision;
    this.admit();
  }

  private has({ key, createRevision }: Place): boolean {
    return this.order.get(key)?.createRevision === createRevision;
  }

  private admit(): void {
    if (this.waiters.size === 0) return;
    for (const [earlierKeys, { key, createRevision }] of placesAtFront(this.order)) {
      const waiter = this.waiters.get(key);
      if (waiter?.createRevision === createRevision && earlierKeys < waiter.limit) waiter.resolve('admitted');
    }
  }
}

/** Holds a {@link SharedQueue} for each lock and election in which calls of a client wait. */
export class SharedQueues {
  private readonly queues = new Map<string, SharedQueue>();

  /** Runs the waiting of one call. */
  async use(
    parts: WatchParts,
    reader: KeyValueReader<Uint8Array>,
    name: string,
    wait: (queue: SharedQueue) => Promise<void>,
  ): Promise<void> {
    const id = JSON.stringify([latin1FromBytes(reader.namespace.prefix), name]);
    const queue = this.queues.getOrInsertComputed(id, () => new SharedQueue(parts, reader, name));
    queue.calls++;
    try {
      await wait(queue);
    } finally {
      if (--queue.calls === 0) {
        this.queues.delete(id);
        queue.close();
      }
    }
  }
}
