/// <reference lib="esnext.disposable" preserve="true" />

import { services } from '@quorate/api';
import { latin1FromBytes } from '@quorate/base';
import type { Cancellation } from '@quorate/transport';
import { requireFunction, requireRevision } from '../arguments.ts';
import { type CancelSignal, SignalSource, whenAborted } from '../cancel-signal.ts';
import { checkOptions } from '../check-options.ts';
import type { ClientParts } from '../client-parts.ts';
import type { CallOptions } from '../connection/call-types.ts';
import { callPolicies } from '../connection/caller.ts';
import { UnavailableError } from '../errors.ts';
import { interruptible, untilEnd } from '../interruptible.ts';
import type { Key, KeySelector } from '../key-selector.ts';
import type { KeyValue, KeyValueReader } from '../keys/key-value.ts';
import { bytesOf, type KeyName, rootNamespace } from '../keys/namespace.ts';
import { rangeRequest, revisionOf } from '../keys/operations.ts';
import { SortedEntries, sortableRevision } from '../keys/sorted-entries.ts';
import { knownOptions } from '../known-options.ts';
import type { KeyEvent } from '../watch/key-event.ts';
import { type ResetEvent, Watch, type WatchBatch } from '../watch/watch.ts';
import { type MirroredValues, mirroredValues } from './mirrored-values.ts';

/** The options of `mirror`. */
export interface MirrorOptions {
  /** Ends the mirror. */
  readonly signal?: CancelSignal | undefined;
  /** Each read and each subscriber gets its own copy of a value, and may change it. By default the value is frozen. */
  readonly copyValues?: boolean | undefined;
}

/**
 * Receives changes in their order. `changes` contains all changes of a revision together. If the listener throws or
 * rejects, the client reports a warning. The mirror continues, and the listener gets the next changes.
 */
export type ChangeListener<Value> = (changes: readonly KeyEvent<Value>[], revision: number) => void;

const waitMsDefault = 10_000;
/** The time that an awaited change gets to arrive before the mirror asks for the current revision. */
const confirmMs = 50;
/** While the server confirms nothing, the mirror reads its range once in this number of such pauses. */
const roundsPerRead = 10;

type MirrorEvent = KeyEvent<unknown> | ResetEvent;

// biome-ignore lint/suspicious/noControlCharactersInRegex: these are the characters that UTF-8 encodes in one byte.
const ascii = /^[\x00-\x7f]*$/;

/** Entries are sorted by the bytes of their keys, as in etcd. One character stands for one byte. */
function orderOf(key: Key): string {
  if (typeof key !== 'string') return latin1FromBytes(bytesOf(key));
  return ascii.test(key) ? key : latin1FromBytes(bytesOf(key));
}

/**
 * A copy of keys in memory, which follows the changes in the cluster. Reads are synchronous. An iteration over the
 * mirror returns the keys in sorted order. After the mirror has ended or failed, every read throws.
 */
export class Mirror<Value> implements Iterable<KeyValue<Value>>, AsyncDisposable {
  private readonly parts: ClientParts;
  private readonly reader: KeyValueReader<Value>;
  private readonly selector: KeySelector;
  private readonly values: MirroredValues<Value>;
  private readonly watch: Watch<MirrorEvent>;
  /** Tells for each listener whether it reads the changes. */
  private readonly listeners = new Map<ChangeListener<Value>, boolean>();
  private readonly source = new SignalSource();
  private readonly entries = new SortedEntries<KeyValue<unknown>>();
  /** The entries of a snapshot that is not complete. */
  private loading: SortedEntries<KeyValue<unknown>> | undefined;
  private appliedRevision = 0;
  /** The snapshot comes from a restored or new cluster. */
  private isReplaced = false;
  /** An error has ended the mirror, and not the program. */
  private hasFailed = false;
  /** The number of iterations of `updates` that wait for a change. They receive a failure. */
  private waitingIterations = 0;
  /** Wakes the calls of `waitFor`. A key is the awaited revision and a serial number. */
  private readonly revisionWaiters = new SortedEntries<() => void>();
  private waits = 0;
  /** Resolves when the mirror has all keys for the first time. */
  readonly ready: Promise<void>;

  constructor(
    parts: ClientParts,
    reader: KeyValueReader<Value>,
    selector: KeySelector,
    { signal, copyValues = false }: MirrorOptions = {},
  ) {
    this.parts = parts;
    this.reader = reader;
    this.selector = selector;
    this.values = mirroredValues(reader, copyValues);
    this.watch = new Watch(parts, this.values.reader, selector, { snapshot: true, signal: this.signal });
    const stops = [
      whenAborted(signal, (reason) => this.source.abort(reason)),
      parts.closing.onCancel(() => void this.close()),
    ];
    whenAborted(this.signal, () => {
      for (const stop of stops) stop();
    });
    this.ready = new Promise((resolve, reject) => {
      this.follow(resolve).then(
        () => reject(this.signal.reason),
        (error: Error) => {
          this.hasFailed = !this.signal.aborted;
          // A failure before the first complete copy goes to the caller that waits for `ready`.
          const isUnnoticed = this.hasFailed && this.appliedRevision > 0 && this.waitingIterations === 0;
          this.source.abort(error);
          if (isUnnoticed) parts.warnings.report(`a mirror has failed, and no longer follows the changes: ${error}`);
          reject(error);
        },
      );
    });
    // A program that does not wait for the mirror learns of the end from `signal`.
    this.ready.catch(() => {});
  }

  private async follow(onReady: () => void): Promise<void> {
    for await (const batch of this.watch.batches()) {
      if (this.signal.aborted) return;
      this.apply(batch);
      if (this.loading === undefined) onReady();
    }
  }

  /** The mirror contains all changes up to this revision. The value is 0 before the mirror is ready. */
  get revision(): number {
    return this.appliedRevision;
  }

  /** The number of keys. */
  get size(): number {
    return this.readable().size;
  }

  /**
   * True while the mirror receives the changes. It is false during an outage, while the mirror reads all keys again,
   * and after its end.
   */
  get isFollowing(): boolean {
    return !this.signal.aborted && this.watch.isFollowing && this.loading === undefined;
  }

  /** Returns the entries for a read of the program, which must not take an ended mirror for a current one. */
  private readable(): SortedEntries<KeyValue<unknown>> {
    if (this.signal.aborted) throw this.signal.reason;
    return this.entries;
  }

  /**
   * This signal is aborted when the mirror stops following the changes. That happens after `close`, or when the mirror
   * fails. After a failure, the reason of the signal is the error.
   */
  get signal(): CancelSignal {
    return this.source.signal;
  }

  get(key: Key): KeyValue<Value> | undefined {
    const entry = this.readable().get(orderOf(key));
    return entry && this.values.read(entry);
  }

  has(key: Key): boolean {
    return this.readable().get(orderOf(key)) !== undefined;
  }

  [Symbol.iterator](): IterableIterator<KeyValue<Value>> {
    return this.between();
  }

  /** Returns the keys of a range in sorted order. After a change, an iteration continues after its last key. */
  range(selector: KeySelector): IterableIterator<KeyValue<Value>> {
    const { key, rangeEnd } = rootNamespace.rangeOf(selector);
    const from = latin1FromBytes(key);
    if (rangeEnd.length === 0) return this.between(from, `${from}\0`);
    const end = latin1FromBytes(rangeEnd);
    return this.between(from === '\0' ? '' : from, end === '\0' ? undefined : end);
  }

  private between(from?: string, end?: string): IterableIterator<KeyValue<Value>> {
    return this.readEach(this.readable().range(from, end));
  }

  private *readEach(entries: Iterable<KeyValue<unknown>>): Generator<KeyValue<Value>, void, undefined> {
    for (const entry of entries) {
      this.readable();
      yield this.values.read(entry);
    }
  }

  /** Calls `listener` after each change of the mirror. @returns a function that removes the listener */
  subscribe(listener: ChangeListener<Value>): () => void {
    requireFunction('the argument of subscribe', listener);
    this.readable();
    return this.listen(listener, true);
  }

  private listen(listener: ChangeListener<Value>, readsChanges: boolean): () => void {
    this.listeners.set(listener, readsChanges);
    return () => this.listeners.delete(listener);
  }

  /**
   * Yields the revision of the mirror at once and after changes. If several changes happen while the loop body runs,
   * the iterator yields only once for them. The iteration ends when the program ends the mirror, and throws if the
   * mirror fails.
   *
   * ```ts
   * for await (const _revision of mirror.updates()) configure(mirror);
   * ```
   */
  updates(): AsyncGenerator<number, void, undefined> {
    return interruptible((ending) => this.revisions(ending));
  }

  private async *revisions(ending: Cancellation): AsyncGenerator<number, void, undefined> {
    await untilEnd(this.ready, ending);
    let isChanged = true;
    let wake = () => {};
    const notify = () => {
      isChanged = true;
      wake();
    };
    const stops = [this.listen(notify, false), whenAborted(this.signal, notify), ending.onCancel(notify)];
    try {
      while (!this.signal.aborted && !ending.cancelled) {
        if (isChanged) {
          isChanged = false;
          yield this.appliedRevision;
        } else {
          this.waitingIterations++;
          await new Promise<void>((resolve) => {
            wake = resolve;
          });
          this.waitingIterations--;
        }
      }
      if (this.hasFailed) throw this.signal.reason;
    } finally {
      for (const stop of stops) stop();
    }
  }

  /**
   * Resolves when the mirror contains all changes up to a revision, for example the revision of a put. The program can
   * then read its own write from the mirror.
   * @throws UnavailableError if the mirror does not reach the revision before the timeout
   */
  async waitFor(revision: number, options: CallOptions = {}): Promise<void> {
    checkOptions('waitFor', options, knownOptions.call);
    requireRevision('waitFor', revision);
    this.readable();
    const { clock } = this.parts;
    const { signal } = options;
    const timeoutMs = options.timeoutMs ?? waitMsDefault;
    const endMs = clock.nowMs() + timeoutMs;
    let idleRounds = 0;
    while (this.appliedRevision < revision || this.isRevisionUnverified()) {
      const leftMs = endMs - clock.nowMs();
      if (leftMs <= 0) {
        if (this.appliedRevision >= revision) return;
        throw new UnavailableError(`the mirror has not reached revision ${revision} within ${timeoutMs} ms`);
      }
      const before = this.appliedRevision;
      await this.untilRevision(revision, Math.min(confirmMs, leftMs), signal);
      if (signal?.aborted) throw signal.reason;
      if (this.signal.aborted) throw this.signal.reason;
      if (this.appliedRevision >= revision || this.loading !== undefined || this.watch.isInterrupted) continue;
      idleRounds = this.appliedRevision === before ? idleRounds + 1 : 0;
      // A server ignores the request while any watch of the stream lags, or starts after the current revision.
      const isIgnored = idleRounds % roundsPerRead === 2;
      if (!this.parts.watches.requestProgress() || isIgnored) await this.confirm({ timeoutMs: leftMs, signal });
    }
  }

  /**
   * The client has a new connection and the watch has not continued yet, so a revision may be one of a restored
   * cluster.
   */
  private isRevisionUnverified(): boolean {
    return this.loading === undefined
      ? this.watch.isInterrupted && this.parts.caller.parts.balancer.current !== undefined
      : this.isReplaced;
  }

  /** Resolves after the next batch that reaches the revision, and at the latest after `timeoutMs`. */
  private async untilRevision(revision: number, timeoutMs: number, signal: CancelSignal | undefined): Promise<void> {
    const key = `${sortableRevision(revision)} ${this.waits++}`;
    const stops: (() => void)[] = [];
    await new Promise<void>((resolve) => {
      const timer = this.parts.clock.setTimer(timeoutMs, resolve);
      this.revisionWaiters.set(key, resolve);
      stops.push(
        () => timer.cancel(),
        () => this.revisionWaiters.delete(key),
        whenAborted(signal, () => resolve()),
        whenAborted(this.signal, () => resolve()),
      );
    });
    for (const stop of stops) stop();
  }

  /** Finds out whether the mirror already has everything, because the awaited revision may belong to other keys. */
  private async confirm(options: CallOptions): Promise<void> {
    // If no key is newer than the newest keys here, and the number of keys is the same, nothing is missing. The newest
    // keys must still exist, because a restore may have lost them.
    const { appliedRevision } = this;
    const { size } = this.entries;
    const newest = newestOf(this.entries.range());
    const request = rangeRequest(this.reader.namespace, this.selector, {
      keysOnly: true,
      limit: newest.count + 1,
      minModRevision: newest.revision,
    });
    const response = await this.parts.caller.call(services.KV.methods.Range, request, callPolicies.read, options);
    const { kvs, count } = response;
    const hasSameNewest = kvs.length === newest.count && kvs.every((kv) => kv.modRevision === newest.revision);
    if (!hasSameNewest || count !== size || appliedRevision !== this.appliedRevision) return;
    if (!this.watch.isInterrupted) this.appliedRevision = revisionOf(response);
  }

  async close(): Promise<void> {
    this.source.abort(new UnavailableError('the mirror was closed'));
    await this.watch.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private apply({ events, revision, isPartOfSnapshot }: WatchBatch<MirrorEvent>): void {
    let changes: KeyEvent<unknown>[] = [];
    for (const event of events) {
      if (event.type === 'reset') {
        this.loading = new SortedEntries();
        this.isReplaced = event.isReplaced === true;
      } else if (this.loading !== undefined && event.type === 'put')
        this.loading.set(orderOfName(event), event.current);
      else changes.push(this.change(event));
    }
    if (isPartOfSnapshot) return;
    if (this.loading !== undefined) {
      if (this.listeners.size > 0) changes = differences(this.entries, this.loading, revision, this.isReplaced);
      this.entries.replaceWith(this.loading);
      this.loading = undefined;
      this.appliedRevision = revision;
    }
    this.appliedRevision = Math.max(this.appliedRevision, revision);
    for (const wake of this.revisionWaiters.range('', sortableRevision(this.appliedRevision + 1))) wake();
    if (changes.length === 0) return;
    for (const [listener, readsChanges] of [...this.listeners]) {
      if (this.signal.aborted || !this.listeners.has(listener)) continue;
      const own = readsChanges ? changes.map((change) => this.readChange(change)) : [];
      this.parts.warnings.runCallback('a subscriber of a mirror', () => listener(own, revision));
    }
  }

  private readChange(change: KeyEvent<unknown>): KeyEvent<Value> {
    const { current, previous, keyBytes } = change;
    const { read } = this.values;
    const own = { current: current && read(current), previous: previous && read(previous) };
    return { ...change, ...own, ...(keyBytes && { keyBytes: keyBytes.slice() }) } as KeyEvent<Value>;
  }

  private change(event: KeyEvent<unknown>): KeyEvent<unknown> {
    const order = orderOfName(event);
    const previous = event.type === 'put' ? this.entries.set(order, event.current) : this.entries.delete(order);
    return { ...event, previous };
  }
}

/** Returns the highest mod revision of the entries, and how many of them have it. */
function newestOf(entries: Iterable<KeyValue<unknown>>): { readonly revision: number; readonly count: number } {
  let [revision, count] = [0, 0];
  for (const { modRevision } of entries) {
    if (modRevision > revision) [revision, count] = [modRevision, 0];
    if (modRevision === revision) count++;
  }
  return { revision, count };
}

function orderOfName({ key, keyBytes }: KeyName): string {
  return orderOf(keyBytes ?? key);
}

/** Returns the changes that lead from one set of keys to another one, in the order of their revisions. */
function differences<Value>(
  before: SortedEntries<KeyValue<Value>>,
  after: SortedEntries<KeyValue<Value>>,
  revision: number,
  isReplaced: boolean,
): KeyEvent<Value>[] {
  const changes: KeyEvent<Value>[] = [];
  for (const previous of before.range()) {
    if (after.get(orderOfName(previous)) !== undefined) continue;
    const { key, keyBytes } = previous;
    changes.push({ type: 'delete', key, revision, current: undefined, previous, ...(keyBytes && { keyBytes }) });
  }
  for (const current of after.range()) {
    const previous = before.get(orderOfName(current));
    if (!isReplaced && previous?.modRevision === current.modRevision) continue;
    const { key, keyBytes, modRevision } = current;
    changes.push({ type: 'put', key, revision: modRevision, current, previous, ...(keyBytes && { keyBytes }) });
  }
  return changes.sort((a, b) => a.revision - b.revision);
}
