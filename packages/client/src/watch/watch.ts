/// <reference lib="esnext.disposable" preserve="true" />
import { etcdserverpb, type KeyRange } from '@quorate/api';
import { Fifo } from '@quorate/base';
import { type CancelSignal, whenAborted } from '../cancel-signal.ts';
import type { ClientParts } from '../client-parts.ts';
import { CompactedError, type EtcdError, UnavailableError } from '../errors.ts';
import type { KeyValueReader } from '../keys/key-value.ts';
import type { KeySelector } from '../keys/namespace.ts';
import { RangeQuery } from '../keys/range-query.ts';
import { filterTypes, type KeyEvent, readEvent } from './key-event.ts';
import type { MultiplexedWatch } from './watch-multiplexer.ts';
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
  /** Also reports when the server confirms that there are no further changes: `batches` then returns a batch without events. */
  readonly progress?: boolean | undefined;
  /** Ends the watch. */
  readonly signal?: CancelSignal | undefined;
}

/** The options of a watch that begins with the existing keys. */
export interface SnapshotWatchOptions extends Omit<WatchOptions, 'fromRevision' | 'only'> {
  /**
   * The watch begins with the keys that exist: an event `reset`, and one `put` for each key. It does so again if a compaction has removed
   * changes that it has not reported yet, instead of failing with a CompactedError.
   */
  readonly snapshot: true;
}

/** All keys are reported anew after this event. Keys that do not follow no longer exist. */
export interface ResetEvent {
  readonly type: 'reset';
  readonly revision: number;
}

/** Events that belong together: a batch contains complete revisions. */
export interface WatchBatch<Event> {
  readonly events: readonly Event[];
  /** All changes up to this revision have been reported. */
  readonly revision: number;
  /** The events are keys that exist at `revision`, and this batch is not the last one of them. */
  readonly isPartOfSnapshot: boolean;
  /** Names the member that has sent the events; undefined for those that the client has read itself. */
  readonly header?: etcdserverpb.ResponseHeader | undefined;
}

interface QueuedBatch<Event> extends WatchBatch<Event> {
  readonly size: number;
}

/** When the program has not taken more than this, the watch pauses at the server, which keeps the changes. */
const queuedBytesMax = 1024 * 1024;
const listAgainMs = 100;

/** The program waits for the next batch. */
interface Iteration<Event> {
  readonly resolve: (result: IteratorResult<WatchBatch<Event>, undefined>) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * The changes of keys, in their order and without gaps or repetitions, also across lost connections. Iterate over it once, or pass a callback
 * to `forEach`.
 */
export class Watch<Event> implements AsyncIterable<Event>, AsyncDisposable, MultiplexedWatch {
  private readonly parts: ClientParts;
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
  private iteration: Iteration<Event> | undefined;
  private onRoom: (() => void) | undefined;
  private onCreation: { resolve: () => void; reject: (error: unknown) => void } | undefined;
  private removeAbort = () => {};
  private takenRevision = 0;
  /** Resolves when the server has created the watch for the first time. */
  readonly created: Promise<void>;

  constructor(
    parts: ClientParts,
    reader: KeyValueReader<unknown>,
    selector: KeySelector,
    options: WatchOptions & { readonly snapshot?: boolean },
  ) {
    this.parts = parts;
    this.reader = reader;
    this.selector = selector;
    this.range = reader.namespace.rangeOf(selector);
    this.options = options;
    this.position = new WatchPosition(options.fromRevision ?? 0);
    this.created = new Promise((resolve, reject) => {
      this.onCreation = { resolve, reject };
    });
    // A program that does not use this promise gets the error from the iteration.
    this.created.catch(() => {});
    this.removeAbort = whenAborted(options.signal, (reason) => this.finish({ error: reason }));
    if (this.end !== undefined) return;
    if (options.snapshot) {
      this.list();
      return;
    }
    if (options.fromRevision === undefined) parts.beginnings.add(this.created);
    this.attach();
  }

  /** All changes up to this revision have been taken from the watch. A new watch can continue after it. */
  get revision(): number {
    return this.takenRevision;
  }

  /**
   * Asks the server to confirm that it has sent all changes; see the option `progress`.
   * @returns false if that is not possible now, for example because the watch is not created yet
   */
  requestProgress(): boolean {
    return this.parts.watches.requestProgress();
  }

  /** Ends the watch. The iteration ends without an error. */
  async close(): Promise<void> {
    this.finish(undefined);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  [Symbol.asyncIterator](): AsyncIterator<Event, undefined> {
    const batches = this.batches();
    let events: readonly Event[] = [];
    let at = 0;
    return {
      async next() {
        while (at === events.length) {
          const result = await batches.next();
          if (result.done) return { done: true, value: undefined };
          events = result.value.events;
          at = 0;
        }
        return { done: false, value: events[at++] as Event };
      },
      async return() {
        await batches.return?.();
        return { done: true, value: undefined };
      },
    };
  }

  /**
   * Calls `callback` with each event, and waits for the promise that it may return. Resolves when the watch was closed. Rejects when the
   * watch or the callback has failed.
   */
  async forEach(callback: (event: Event) => unknown): Promise<void> {
    for await (const { events } of this.batches()) {
      for (const event of events) {
        const result = callback(event);
        if (result instanceof Promise) await result;
      }
    }
  }

  /** Returns the events in batches, so that the changes of a transaction stay together. */
  batches(): AsyncIterableIterator<WatchBatch<Event>, undefined> {
    const iterator: AsyncIterableIterator<WatchBatch<Event>, undefined> = {
      next: () => this.take(),
      return: async () => {
        this.finish(undefined);
        return { done: true, value: undefined };
      },
      [Symbol.asyncIterator]: () => iterator,
    };
    return iterator;
  }

  private take(): Promise<IteratorResult<WatchBatch<Event>, undefined>> {
    return new Promise((resolve, reject) => {
      if (this.iteration !== undefined) throw new Error('the program already waits for the next event of this watch');
      this.iteration = { resolve, reject };
      this.deliver();
    });
  }

  /** Passes the next batch, or the end, to the program if it waits for one. */
  private deliver(): void {
    const { iteration } = this;
    if (iteration === undefined) return;
    const batch = this.queue.shift() ?? this.progress();
    if (batch !== undefined) {
      this.iteration = undefined;
      this.queuedBytes -= batch.size;
      if (!batch.isPartOfSnapshot) this.takenRevision = batch.revision;
      if (this.queue.length === 0) this.onEmpty();
      iteration.resolve({ done: false, value: batch });
    } else if (this.end !== undefined) {
      this.iteration = undefined;
      const { error } = this.end;
      if (error === undefined) iteration.resolve({ done: true, value: undefined });
      else iteration.reject(error);
    }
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

  /** Ends the watch. What is queued can still be taken, unless the program has ended the watch itself. */
  private finish(end: { readonly error: unknown } | undefined): void {
    if (this.end !== undefined) return;
    this.end = end ?? { error: undefined };
    this.detach();
    this.removeAbort();
    if (end === undefined) this.queue.clear();
    this.onCreation?.reject(end?.error ?? new Error('the watch was closed'));
    this.onRoom?.();
    this.deliver();
  }

  // Implementation of MultiplexedWatch.

  createRequest(): etcdserverpb.WatchCreateRequest {
    const { previous, only } = this.options;
    return WatchCreateRequest.create({
      ...this.range,
      startRevision: this.position.startRevision,
      prevKv: previous === true,
      filters: only === undefined ? [] : [filterTypes[only]],
      progressNotify: true,
      fragment: true,
    });
  }

  onCreated(revision: number): void {
    this.position.created(revision);
    if (this.takenRevision === 0) this.takenRevision = this.position.revision;
    this.onCreation?.resolve();
    this.onCreation = undefined;
  }

  onEvents({ header, events, fragment }: etcdserverpb.WatchResponse, size: number): void {
    const added = this.position.add(events, fragment).map((event) => readEvent(this.reader, event));
    const all = this.incomplete.length === 0 ? added : [...this.incomplete, ...added];
    const last = all.at(-1)?.revision;
    const complete = fragment ? all.findIndex(({ revision }) => revision === last) : all.length;
    this.incomplete = complete === all.length ? [] : all.slice(complete);
    if (complete <= 0) return;
    this.push((complete === all.length ? all : all.slice(0, complete)) as Event[], size, { header });
    if (this.queuedBytes > queuedBytesMax) this.detach();
  }

  onProgress(revision: number): void {
    const isNew = this.position.progressed(revision);
    if (this.options.progress === true) this.push([], 0);
    else if (isNew) this.deliver();
  }

  onFailed(error: EtcdError): void {
    this.isAttached = false;
    if (this.options.snapshot && error instanceof CompactedError) this.list();
    else this.finish({ error });
  }

  onClosed(): void {
    this.isAttached = false;
    this.finish(undefined);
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
        // Only the first listing fails without a cluster, because the endpoints may be wrong. Later ones wait, as the watch does.
        const isOutage = error instanceof UnavailableError && this.position.revision > 0;
        if (this.end !== undefined || !(isOutage || error instanceof CompactedError)) this.finish({ error });
        else this.parts.clock.setTimer(listAgainMs, () => this.list());
      },
    );
  }

  private async reportSnapshot(): Promise<void> {
    const range = new RangeQuery(this.parts.caller, this.reader, this.selector, { signal: this.options.signal });
    let isFirst = true;
    for await (const entries of range.pages()) {
      if (this.end !== undefined) return;
      const { revision } = range;
      const events: unknown[] = isFirst ? [{ type: 'reset', revision } satisfies ResetEvent] : [];
      isFirst = false;
      for (const current of entries) {
        const { key, keyBytes, modRevision } = current;
        const event = { type: 'put', key, revision: modRevision, current, previous: undefined } as const;
        events.push((keyBytes === undefined ? event : { ...event, keyBytes }) satisfies KeyEvent<unknown>);
      }
      this.push(events as Event[], 0, { isPartOfSnapshot: true });
      await this.whenTaken();
    }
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
