/// <reference lib="esnext.disposable" preserve="true" />

import { etcdserverpb, GrpcStatus, type KeyRange } from '@quorate/api';
import { Fifo } from '@quorate/base';
import { choose, isThenable, requireFunction } from '../arguments.ts';
import { withCallerStack } from '../caller-stack.ts';
import { type CancelSignal, whenAborted } from '../cancel-signal.ts';
import { isOutage } from '../connection/failure.ts';
import { ClusterReplacedError, CompactedError, EtcdError, InvalidRequestError, UnavailableError } from '../errors.ts';
import type { KeySelector } from '../key-selector.ts';
import type { KeyValueReader } from '../keys/key-value.ts';
import { RangeQuery } from '../keys/range-query.ts';
import { withJson } from '../with-json.ts';
import { filterTypes, type KeyEvent, readEvent } from './key-event.ts';
import { isFutureRevision, SeenHistory } from './seen-history.ts';
import type { MultiplexedWatch } from './watch-multiplexer.ts';
import type { WatchParts } from './watch-parts.ts';
import { WatchPosition } from './watch-position.ts';

const { WatchCreateRequest } = etcdserverpb;

/** The options of `watch`. */
export interface WatchOptions {
  /** The first revision whose changes are reported. By default the watch begins with the changes after its creation. */
  readonly fromRevision?: number | undefined;
  /** Also reports each key as it was before the change. */
  readonly previous?: boolean | undefined;
  /** Reports only puts or only deletes. */
  readonly only?: 'put' | 'delete' | undefined;
  /**
   * Also reports progress notifications, in which the server confirms that it has sent all changes. `batches` returns a
   * batch without events for such a notification.
   */
  readonly progress?: boolean | undefined;
  /**
   * The watch fails with an UnavailableError if no server has created the watch within this time. By default the client
   * keeps trying.
   */
  readonly timeoutMs?: number | undefined;
  /** Ends the watch. */
  readonly signal?: CancelSignal | undefined;
}

/** The options of a watch that begins with the existing keys. */
export interface SnapshotWatchOptions extends Omit<WatchOptions, 'fromRevision' | 'only'> {
  /**
   * The watch begins with the existing keys: it reports a `reset` event, and then one `put` event for each key. The
   * watch repeats this sequence if a compaction has removed changes that were not reported yet, or if the cluster was
   * restored. Without this option, the watch fails with a CompactedError in these cases.
   */
  readonly snapshot: true;
}

/** After this event, the watch reports all existing keys again. A key that is not reported again no longer exists. */
export interface ResetEvent {
  readonly type: 'reset';
  readonly revision: number;
  /** The cluster was restored or replaced, so earlier revisions cannot be compared with later revisions. */
  readonly isReplaced?: true;
}

/** A group of events. The changes of one revision are never split between batches. */
export interface WatchBatch<Event> {
  readonly events: readonly Event[];
  /** All changes up to this revision have been reported. */
  readonly revision: number;
  /** True if the events describe existing keys at `revision`, and more batches with such keys follow. */
  readonly isPartOfSnapshot: boolean;
  /**
   * Names the member that has sent the events. It is undefined for events that the client has created from a range
   * read.
   */
  readonly header?: etcdserverpb.ResponseHeader | undefined;
}

interface QueuedBatch<Event> extends WatchBatch<Event> {
  readonly size: number;
}

/** When the program has not taken more than this, the watch pauses at the server, which keeps the changes. */
const queuedBytesMax = 1024 * 1024;
const listAgainMs = 100;

const done = { done: true, value: undefined } as const;

/**
 * The changes of keys, in revision order. No change is missing or repeated, even after a lost connection. Iterate over
 * the watch once, or pass a callback to `forEach`.
 */
export class Watch<Event> implements AsyncIterable<Event>, AsyncDisposable, MultiplexedWatch {
  private readonly parts: WatchParts;
  private readonly reader: KeyValueReader<unknown>;
  private readonly selector: KeySelector;
  private readonly range: KeyRange;
  private readonly options: WatchOptions & { readonly snapshot?: boolean };
  private readonly position: WatchPosition;
  private readonly queue = new Fifo<QueuedBatch<Event>>();
  private queuedBytes = 0;
  /** The events of a revision that has arrived only in part. */
  private incomplete: readonly KeyEvent<unknown>[] = [];
  private isAttached = false;
  private isListing = false;
  private end: { readonly error: unknown } | undefined;
  /** It is set while the program waits for the next batch. */
  private onBatch: (() => void) | undefined;
  private onRoom: (() => void) | undefined;
  private onCreation: { resolve: () => void; reject: (error: unknown) => void } | undefined;
  private readonly filters: number[];
  /** These functions run when the server has created the watch, or when it ends before that. */
  private readonly untilCreated: (() => void)[] = [];
  /** These functions run when the program can take nothing more. */
  private readonly untilEnded: (() => void)[] = [];
  private history: SeenHistory;
  /** The connection that has delivered the history; undefined after an interruption. */
  private source: object | undefined;
  private phase: 'new' | 'listed' | 'created' | 'interrupted' = 'new';
  /** The next listing is that of another history. */
  private isReplaced = false;
  /** The batch that the program is taking, and the index of its next event. */
  private batch: WatchBatch<Event> | undefined;
  private eventIndex = 0;
  private takenRevision = 0;
  /** Resolves when the server has created the watch for the first time. */
  readonly created: Promise<void>;

  constructor(
    parts: WatchParts,
    reader: KeyValueReader<unknown>,
    selector: KeySelector,
    options: WatchOptions & { readonly snapshot?: boolean },
  ) {
    this.parts = parts;
    this.reader = reader;
    this.selector = selector;
    const { key, rangeEnd } = reader.namespace.rangeOf(selector);
    // A watch lives long, so it must not keep a shared buffer alive.
    this.range = { key: new Uint8Array(key), rangeEnd: new Uint8Array(rangeEnd) };
    this.options = options;
    this.filters = options.only === undefined ? [] : [choose('only', options.only, filterTypes)];
    const fromRevision = options.snapshot ? 0 : Number(options.fromRevision) || 0;
    if (!Number.isFinite(fromRevision)) throw new InvalidRequestError(`fromRevision must not be ${fromRevision}`);
    this.position = new WatchPosition(fromRevision);
    this.takenRevision = this.position.revision;
    this.history = new SeenHistory(parts.caller, this.range);
    this.created = new Promise((resolve, reject) => {
      this.onCreation = { resolve, reject };
    });
    // A program that does not use this promise gets the error from the iteration.
    this.created.catch(() => {});
    this.untilEnded.push(whenAborted(options.signal, (reason) => this.stop(reason)));
    if (this.end === undefined) this.untilEnded.push(parts.closing.onCancel(() => this.stop(undefined)));
    if (this.end !== undefined) return;
    const { timeoutMs = 0 } = options;
    if (timeoutMs > 0) {
      const timer = parts.clock.setTimer(timeoutMs, () =>
        this.finish(
          new UnavailableError(`the watch was not created within ${timeoutMs} ms: ${parts.watches.describeProblem()}`),
        ),
      );
      this.untilCreated.push(() => timer.cancel());
    }
    if (options.snapshot) {
      this.list();
      return;
    }
    if (fromRevision === 0) this.untilCreated.push(parts.beginnings.add());
    this.attach();
  }

  /** True after the connection has failed or was lost, until the watch resumes. */
  get isInterrupted(): boolean {
    return this.phase === 'interrupted' && this.end === undefined;
  }

  /**
   * True while the watch receives changes. It is false before its creation, during an interruption and after its end.
   */
  get isFollowing(): boolean {
    return (this.phase === 'created' || this.phase === 'listed') && !this.isListing && this.end === undefined;
  }

  /**
   * The program has consumed all changes up to this revision, so a new watch can start at the next revision. A
   * transaction counts as consumed when the program has consumed its last event.
   */
  get revision(): number {
    return this.takenRevision;
  }

  /**
   * Asks the server to confirm that it has sent all changes; see the option `progress`.
   * @returns false if the client cannot send the request now, for example because the watch is not created yet
   */
  requestProgress(): boolean {
    return this.parts.watches.requestProgress();
  }

  /** Ends the watch. The iteration ends without an error. */
  async close(): Promise<void> {
    this.stop(undefined);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  [Symbol.asyncIterator](): AsyncIterator<Event, undefined> {
    return this.iterate(() => this.takeEvent());
  }

  /**
   * Calls `callback` with each event, and waits for the promise that the callback may return. Resolves when the watch
   * was closed. Rejects when the watch or the callback has failed.
   */
  async forEach(callback: (event: Event) => unknown): Promise<void> {
    // The callback never runs before this method returns.
    await undefined;
    try {
      requireFunction('the argument of forEach', callback);
      for (;;) {
        const event = this.takeEvent();
        if (event !== undefined) {
          const result = callback(event);
          if (isThenable(result)) await result;
        } else if (this.hasEnded()) return;
        else await this.nextBatch();
      }
    } finally {
      this.stop(undefined);
    }
  }

  /** Returns the events in batches, so that the changes of a transaction stay together. */
  batches(): AsyncIterableIterator<WatchBatch<Event>, undefined> {
    return this.iterate(() => this.takeBatch());
  }

  private iterate<Item>(take: () => Item | undefined): AsyncIterableIterator<Item, undefined> {
    const waitForItem = async (): Promise<IteratorResult<Item, undefined>> => {
      while (!this.hasEnded()) {
        await this.nextBatch();
        const value = take();
        if (value !== undefined) return { done: false, value };
      }
      return done;
    };
    const iterator: AsyncIterableIterator<Item, undefined> = {
      // Most items are already there, and an async function would allocate its state for each of them.
      next: () => {
        const value = take();
        return value === undefined ? waitForItem() : Promise.resolve({ done: false, value });
      },
      return: async () => {
        this.stop(undefined);
        return done;
      },
      [Symbol.asyncIterator]: () => iterator,
    };
    return iterator;
  }

  private takeEvent(): Event | undefined {
    for (;;) {
      const batch = this.batch ?? this.openBatch();
      if (batch === undefined) return undefined;
      const event = batch.events[this.eventIndex++];
      const next = batch.events[this.eventIndex] as KeyEvent | undefined;
      if (next === undefined) this.closeBatch(batch);
      else if (!batch.isPartOfSnapshot) this.takenRevision = Math.min((event as KeyEvent).revision, next.revision - 1);
      if (event !== undefined) return event;
    }
  }

  private takeBatch(): WatchBatch<Event> | undefined {
    const batch = this.batch ?? this.openBatch();
    if (batch === undefined) return undefined;
    this.closeBatch(batch);
    withJson(batch.header);
    return this.eventIndex === 0 ? batch : { ...batch, events: batch.events.slice(this.eventIndex) };
  }

  private openBatch(): WatchBatch<Event> | undefined {
    const batch = this.queue.shift() ?? this.progress();
    if (batch === undefined) return undefined;
    this.batch = batch;
    this.eventIndex = 0;
    this.queuedBytes -= batch.size;
    if (this.queue.length === 0) this.onEmpty();
    return batch;
  }

  private closeBatch({ isPartOfSnapshot, revision }: WatchBatch<Event>): void {
    this.batch = undefined;
    if (!isPartOfSnapshot) this.takenRevision = revision;
  }

  /** The program has taken everything. @throws the error that has ended the watch */
  private hasEnded(): boolean {
    if (this.end === undefined) return false;
    runAll(this.untilEnded);
    if (this.end.error !== undefined) throw withCallerStack(this.end.error);
    return true;
  }

  private nextBatch(): Promise<void> {
    return new Promise((resolve) => {
      if (this.onBatch !== undefined) throw new Error('the program already waits for the next event of this watch');
      this.onBatch = resolve;
    });
  }

  /**
   * Wakes the program if it waits. If so, its batch leaves the queue at once, so that a large one does not pause the
   * watch.
   */
  private deliver(): void {
    const { onBatch } = this;
    if (onBatch === undefined) return;
    this.onBatch = undefined;
    this.openBatch();
    onBatch();
  }

  /** Returns an empty batch if the server has confirmed a newer revision than that of the last batch. */
  private progress(): QueuedBatch<Event> | undefined {
    const { revision } = this.position;
    if (this.isListing || this.end !== undefined || revision <= this.takenRevision) return undefined;
    return { events: [], revision, isPartOfSnapshot: false, size: 0 };
  }

  private onEmpty(): void {
    this.onRoom?.();
    if (this.end === undefined) this.attach();
  }

  private push(
    events: readonly Event[],
    size: number,
    { isPartOfSnapshot = false, header }: Partial<WatchBatch<Event>> = {},
  ): void {
    const { revision } = this.position;
    this.queue.push({ events, revision, isPartOfSnapshot, size, header });
    this.queuedBytes += size;
    this.deliver();
  }

  private attach(): void {
    if (this.isAttached || this.isListing) return;
    this.isAttached = true;
    this.parts.watches.add(this);
  }

  private detach(): void {
    if (!this.isAttached) return;
    this.isAttached = false;
    this.parts.watches.remove(this);
  }

  /** Ends the watch on behalf of the program, which gets no further event. */
  private stop(error: unknown): void {
    this.queue.clear();
    this.batch = undefined;
    runAll(this.untilEnded);
    this.finish(error);
  }

  /** Ends the watch. The program can still take what is queued. */
  private finish(error: unknown): void {
    if (this.end !== undefined) return;
    this.end = { error };
    this.detach();
    runAll(this.untilCreated);
    if (this.queue.length === 0 && this.batch === undefined) runAll(this.untilEnded);
    this.onCreation?.reject(error ?? new EtcdError('the watch was closed', { code: GrpcStatus.Canceled }));
    this.onRoom?.();
    this.deliver();
  }

  // Implementation of MultiplexedWatch.

  checkHistory(): Promise<boolean> | undefined {
    const { history, position } = this;
    if (history.isEmpty) return undefined;
    const isSameSource = this.source === this.parts.caller.parts.balancer.current;
    if (isSameSource && this.phase === 'listed') return undefined;
    return history.isInCluster().then((isSame) => isSame && (isSameSource || history.hasSameKeys(position.revision)));
  }

  createRequest(): etcdserverpb.WatchCreateRequest {
    const { previous } = this.options;
    return WatchCreateRequest.create({
      ...this.range,
      startRevision: this.position.startRevision,
      prevKv: previous === true,
      filters: this.filters,
      progressNotify: true,
      fragment: true,
    });
  }

  onCreated(revision: number, header?: etcdserverpb.ResponseHeader): void {
    if (this.position.created(revision)) this.takenRevision = revision;
    this.phase = 'created';
    this.source = this.parts.caller.parts.balancer.current;
    this.history.addHeader(header);
    runAll(this.untilCreated);
    this.onCreation?.resolve();
    this.onCreation = undefined;
  }

  onEvents({ header, events, fragment }: etcdserverpb.WatchResponse, size: number): void {
    const received = this.position.add(events, fragment);
    this.history.addHeader(header);
    this.history.addEvents(received, fragment);
    const added = received.map((event) => readEvent(this.reader, event));
    const all = this.incomplete.length === 0 ? added : [...this.incomplete, ...added];
    const last = all.at(-1)?.revision;
    const complete = fragment ? all.findIndex(({ revision }) => revision === last) : all.length;
    this.incomplete = complete === all.length ? [] : all.slice(complete);
    if (complete <= 0) return;
    this.push((complete === all.length ? all : all.slice(0, complete)) as Event[], size, { header });
    if (this.queuedBytes > queuedBytesMax) this.detach();
  }

  onProgress(revision: number): void {
    this.history.addRevision(revision);
    const isNew = this.position.progressed(revision);
    if (this.options.progress === true) this.push([], 0);
    else if (isNew) this.deliver();
  }

  onFailed(error: EtcdError): void {
    this.isAttached = false;
    this.isReplaced = error instanceof ClusterReplacedError;
    if (this.options.snapshot && error instanceof CompactedError) this.list();
    else this.finish(error);
  }

  onInterrupted(): void {
    this.phase = 'interrupted';
    this.source = undefined;
  }

  /** Reports all keys, and then continues with the changes. */
  private list(): void {
    if (this.end !== undefined) return;
    this.isListing = true;
    this.reportSnapshot().then(
      () => {
        this.isListing = false;
        if (this.end === undefined) this.attach();
      },
      (error: unknown) => {
        // Only the first listing fails without a cluster, because the endpoints may be wrong. Later ones wait, as the
        // watch does.
        const canWait = isOutage(error) && this.position.revision > 0;
        // A restore between two pages may remove the revision of the listing.
        const isGone = error instanceof CompactedError || isFutureRevision(error);
        if (this.end !== undefined || !(canWait || isGone)) this.finish(error);
        else this.parts.clock.setTimer(listAgainMs, () => this.list());
      },
    );
  }

  private async reportSnapshot(): Promise<void> {
    const range = new RangeQuery(this.parts.caller, this.reader, this.selector, { signal: this.options.signal });
    let isFirst = true;
    this.history = new SeenHistory(this.parts.caller, this.range);
    for await (const { header, kvs } of range.responses()) {
      if (this.end !== undefined) return;
      if (isFirst) {
        this.source = this.parts.caller.parts.balancer.current;
        this.history.addHeader(header);
      }
      if (this.filters.length === 0) this.history.addPage(kvs);
      const { revision } = range;
      const reset: ResetEvent = { type: 'reset', revision, ...(this.isReplaced && { isReplaced: true }) };
      const events: unknown[] = isFirst ? [reset] : [];
      isFirst = false;
      for (const kv of kvs) {
        const current = this.reader.read(kv);
        const { key, keyBytes, modRevision } = current;
        const event = { type: 'put', key, revision: modRevision, current, previous: undefined } as const;
        events.push((keyBytes === undefined ? event : { ...event, keyBytes }) satisfies KeyEvent<unknown>);
      }
      this.push(events as Event[], 0, { isPartOfSnapshot: true });
      await this.whenTaken();
    }
    if (this.end !== undefined) return;
    this.phase = 'listed';
    this.position.listed(range.revision);
    this.incomplete = [];
    this.push([], 0);
  }

  /** Resolves when the program has taken all batches, or when the watch has ended. */
  private whenTaken(): Promise<void> {
    return new Promise((resolve) => {
      this.onRoom = resolve;
      if (this.queue.length === 0 || this.end !== undefined) resolve();
    });
  }
}

function runAll(functions: (() => void)[]): void {
  for (const run of functions.splice(0)) run();
}
