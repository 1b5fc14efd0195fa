import { isWatchInGap, skipGaps } from '@quorate/api';
import {
  assert,
  type Clock,
  clearArray,
  type Gauge,
  type Metrics,
  noMetrics,
  type Random,
  SliceScheduler,
  type Steps,
} from '@quorate/base';
import { isDamagedPage } from '@quorate/storage';
import type { ChangeObserver, ChangeVisitor, History, StoreEvent } from '../mvcc/contract.ts';
import { CatchUp, type CatchUpHost } from './catch-up.ts';
import { CompactedRefusals } from './compacted-refusals.ts';
import { EventBatch } from './event-batch.ts';
import type { HeldBudget } from './held-responses.ts';
import { KeptHistory, type KeptHistoryHost } from './kept-history.ts';
import { ResponseEncoder } from './response-encoder.ts';
import type { HeaderWriter } from './response-header.ts';
import { SendTimes } from './send-times.ts';
import type { Subscription } from './subscription-index.ts';
import type { WatchHubOptions } from './watch-hub-options.ts';
import type { WatchOutput } from './watch-output.ts';
import { type StreamOptions, WatchStream, watchCancelReason } from './watch-stream.ts';
import { bytesOfWatcher, type Watcher } from './watcher.ts';
import { WatcherStates } from './watcher-states.ts';

export interface WatchHubDeps {
  readonly history: History;
  readonly clock: Clock;
  /** Adds a random part to the progress interval of each stream, so that the timers do not expire together. */
  readonly random: Random;
  readonly writeHeader: HeaderWriter;
  readonly metrics?: Metrics;
  /** Divides the event loop among all long work of the member. By default the hub has a scheduler of its own. */
  readonly slices?: SliceScheduler;
}

/** A long transaction can pause after it has moved this many watchers to catch-up. */
const watchersPerStep = 256;

const defaults: Required<WatchHubOptions> = {
  fragmentBytes: 2 * 1024 * 1024,
  progressIntervalMs: 10 * 60 * 1000,
  changesPerSliceMax: 8192,
  changesPerStepMax: 1024,
  revisionsPerBatchMax: 1000,
  batchBytesMax: 64 * 1024,
  nearRevisions: 1000,
  heldBytesMax: 0,
  revisionBytesMax: Number.POSITIVE_INFINITY,
  watcherBytesMax: Number.POSITIVE_INFINITY,
};

/**
 * Manages all watchers of a member. It sends the events of each write transaction to the synced watchers at once.
 * Unsynced watchers read the history until they have caught up.
 *
 * A watcher whose stream is full becomes unsynced and reads the history later, so a slow client loses no events. It
 * needs no memory here, except for {@link HeldBudget}.
 */
export class WatchHub implements ChangeObserver, CatchUpHost, KeptHistoryHost {
  readonly clock: Clock;
  readonly random: Random;
  readonly slices: SliceScheduler;
  readonly encoder: ResponseEncoder;
  readonly sendTimes: SendTimes;
  readonly options: Required<WatchHubOptions>;
  readonly heldBudget: HeldBudget;
  private currentHistory: History;
  /**
   * Holds the revision of the last transaction that the store has reported. Watchers that were synced then have all
   * events up to it.
   */
  private notifiedRevision: number;
  readonly states: WatcherStates;
  private readonly batch: EventBatch;
  private readonly catchUp: CatchUp;
  private readonly refusals: CompactedRefusals;
  private readonly kept: KeptHistory = new KeptHistory(this);
  private readonly streams = new Set<WatchStream>();
  /** {@link changed} reuses these lists. */
  private readonly matches: Subscription<Watcher>[] = [];
  private readonly found: Subscription<Watcher>[] = [];

  /**
   * It is true while a long transaction moves synced watchers to catch-up. Some watchers that count as synced then lack
   * its revision.
   */
  isMarkingUnsynced = false;
  /** The estimated memory of all watchers. */
  watcherBytes = 0;
  private watcherCount = 0;
  private readonly streamGauge: Gauge;
  private readonly watcherGauge: Gauge;

  constructor(deps: WatchHubDeps, options: WatchHubOptions = {}) {
    this.clock = deps.clock;
    this.random = deps.random;
    this.options = { ...defaults, ...options };
    this.heldBudget = { bytes: 0, bytesMax: this.options.heldBytesMax };
    this.refusals = new CompactedRefusals(deps.clock, (watcher) => this.becomeCompacted(watcher));
    this.currentHistory = deps.history;
    this.notifiedRevision = deps.history.currentRevision;
    this.encoder = new ResponseEncoder(deps.writeHeader);
    const metrics = deps.metrics ?? noMetrics;
    this.states = new WatcherStates(metrics);
    this.sendTimes = new SendTimes(deps.clock, metrics);
    this.batch = new EventBatch(this.encoder, this.sendTimes);
    this.slices = deps.slices ?? new SliceScheduler(deps.clock);
    this.catchUp = new CatchUp(this.slices, this, this.encoder, this.sendTimes, this.options);
    this.streamGauge = metrics.gauge('etcd_debugging_mvcc_watch_stream_total', 'Open watch streams');
    this.watcherGauge = metrics.gauge('etcd_debugging_mvcc_watcher_total', 'Watchers');
  }

  get history(): History {
    return this.currentHistory;
  }

  /** Returns whether the store must report changes. Unsynced watchers read them from the history. */
  get hasWatchers(): boolean {
    return this.states.synced.size > 0;
  }

  /** Opens a stream without watchers. The caller must close it when the call ends. */
  openStream(output: WatchOutput, options: StreamOptions = {}): WatchStream {
    const stream = new WatchStream(this, output, options);
    this.streams.add(stream);
    this.streamGauge.set(this.streams.size);
    return stream;
  }

  /** Closes every stream. The RPC layer must end their calls. */
  close(): void {
    for (const stream of this.streams) stream.close();
    this.kept.release();
    this.refusals.close();
    this.catchUp.close();
  }

  changed(revision: number, events: readonly StoreEvent[]): void {
    assert(revision > this.notifiedRevision, 'the store tells of revisions in ascending order');
    this.notifiedRevision = revision;
    const matches = this.matches;
    if (events.length === 1) {
      this.states.synced.collect((events[0] as StoreEvent).key, matches);
      if (matches.length === 0) return;
      for (const subscription of matches) this.deliver(subscription, revision, events);
    } else {
      this.groupEvents(events);
      for (const subscription of matches) {
        this.deliver(subscription, revision, subscription.events);
        subscription.events = [];
      }
    }
    clearArray(matches);
  }

  /**
   * Moves the synced watchers of the changed keys to catch-up, which reads the revision from the history in slices.
   * Neither many changes nor many watchers then block the event loop, and the watchers of other keys cost nothing.
   */
  *changedWithoutEvents(revision: number): Steps<void> {
    assert(revision > this.notifiedRevision, 'the store tells of revisions in ascending order');
    this.notifiedRevision = revision;
    this.isMarkingUnsynced = true;
    let visits = 0;
    for (let sub: number | undefined = 0; sub !== undefined && this.hasWatchers;) {
      const subscriptions = new Set<Subscription<Watcher>>();
      sub = this.collectChanged(revision, sub, subscriptions);
      for (const watcher of subscriptions.values().flatMap(({ items }) => items.slice())) {
        if (++visits % watchersPerStep === 0) yield;
        if (watcher.state.kind === 'synced' && watcher.nextRevision <= revision) this.catchUp.add(watcher, revision);
      }
      if (sub !== undefined) yield;
    }
    this.isMarkingUnsynced = false;
  }

  /**
   * Collects the subscriptions that cover the next changes of a revision.
   * @returns the position of the first change that is left, or undefined after the last change
   */
  private collectChanged(revision: number, fromSub: number, into: Set<Subscription<Watcher>>): number | undefined {
    const { found } = this;
    let visits = 0;
    let nextSub: number | undefined;
    const visit: ChangeVisitor = (_, { key }, sub) => {
      if (visits >= this.options.changesPerStepMax) {
        nextSub = sub;
        return false;
      }
      clearArray(found);
      this.states.synced.collect(key, found);
      for (const subscription of found) into.add(subscription);
      visits += 1 + found.length;
      return true;
    };
    try {
      this.currentHistory.readChanges(revision, revision, visit, fromSub);
    } catch (error) {
      if (!isDamagedPage(error)) throw error;
      // Any key may have changed. Catch-up reports the damage to the watchers.
      this.states.synced.forEach((subscription) => void into.add(subscription));
    }
    return nextSub;
  }

  compacted(previousRevision: number): void {
    this.kept.compacted(previousRevision);
  }

  cancelBelow(revision: number): void {
    this.catchUp.compacted(revision);
    for (const watcher of this.blockedWatchers()) if (watcher.nextRevision < revision) this.becomeCompacted(watcher);
  }

  oldestInCatchUp(): number {
    return this.catchUp.oldestUnsent();
  }

  *blockedWatchers(): Iterable<Watcher> {
    for (const stream of this.streams) yield* stream.blocked;
  }

  /**
   * Replaces the history when a leader's snapshot has replaced the store. The watchers remain and read the events that
   * they missed from the new history. Those whose next revision is compacted there are canceled.
   */
  restore(history: History): void {
    this.kept.release();
    this.currentHistory = history;
    const previousRevision = this.notifiedRevision;
    this.notifiedRevision = history.currentRevision;
    const synced: Watcher[] = [];
    this.states.synced.forEach((subscription) => {
      for (const watcher of subscription.items) synced.push(watcher);
    });
    this.catchUp.restart();
    for (const watcher of synced) {
      watcher.nextRevision = Math.max(watcher.nextRevision, previousRevision + 1);
      // The start of such a watcher was a future revision in the old history.
      if (isWatchInGap(history.descent, watcher.startRevision)) this.becomeCompacted(watcher);
      else if (watcher.nextRevision <= history.currentRevision) this.catchUp.add(watcher);
    }
    this.cancelBelow(history.compactRevision);
  }

  /**
   * Adds a new watcher of a stream, whose created response has been sent. It receives all events from `nextRevision`
   * on.
   */
  register(watcher: Watcher): void {
    this.watcherCount++;
    this.watcherBytes += bytesOfWatcher(watcher);
    this.watcherGauge.set(this.watcherCount);
    const history = this.currentHistory;
    const isInGap = isWatchInGap(history.descent, watcher.startRevision);
    if (!isInGap && watcher.nextRevision <= history.currentRevision && history.findFirstChange)
      watcher.nextRevision = history.findFirstChange(watcher.key, watcher.end, watcher.nextRevision);
    if (watcher.nextRevision > history.currentRevision) {
      this.states.becomeSynced(watcher);
    } else if (isInGap || watcher.nextRevision < history.compactRevision) {
      this.states.end(watcher, 'refused');
      this.refusals.add(watcher);
    } else this.catchUp.add(watcher);
  }

  /** Removes a watcher that the client canceled or whose stream is closed. */
  unregister(watcher: Watcher): void {
    this.states.end(watcher, 'closed');
    this.catchUp.endEmptyScans();
    this.watcherCount--;
    this.watcherBytes -= bytesOfWatcher(watcher);
    this.watcherGauge.set(this.watcherCount);
  }

  /** Resumes a watcher whose stream has capacity again. */
  unblock(watcher: Watcher): void {
    const { currentRevision, compactRevision, pins } = this.currentHistory;
    if (watcher.nextRevision > currentRevision) this.states.becomeSynced(watcher);
    else if (watcher.nextRevision < pins.oldestForWatchers(compactRevision)) this.becomeCompacted(watcher);
    else this.catchUp.add(watcher);
  }

  removeStream(stream: WatchStream): void {
    this.streams.delete(stream);
    this.streamGauge.set(this.streams.size);
  }

  becomeCompacted(watcher: Watcher): void {
    this.states.end(watcher, 'canceled');
    const { descent, compactRevision } = this.currentHistory;
    // Clients resume at the reported revision, so it must lie in no gap.
    watcher.stream.sendCompacted(watcher, skipGaps(descent, Math.max(compactRevision, watcher.startRevision)));
  }

  becomeLarge(watcher: Watcher, revision: number): void {
    const hasCapacity = watcher.stream.hasCapacity();
    if (hasCapacity) watcher.stream.sendLarge(watcher, revision);
    this.states.becomeBlocked(watcher, hasCapacity ? revision + 1 : revision, !hasCapacity);
  }

  becomeDamaged(watcher: Watcher): void {
    // In a stream that ends, the watcher stays unsynced, so that no progress response skips its events.
    if (watcher.stream.endsAtDamage?.() === true) this.states.end(watcher, 'canceled');
    else watcher.stream.cancel(watcher.id, watchCancelReason.damaged, this.currentHistory.currentRevision + 1);
  }

  /**
   * Assigns the events of the revision to the subscriptions that cover their keys, and collects those subscriptions.
   */
  private groupEvents(events: readonly StoreEvent[]): void {
    const { matches, found } = this;
    for (const event of events) {
      clearArray(found);
      this.states.synced.collect(event.key, found);
      for (const subscription of found) {
        if (subscription.events.length === 0) matches.push(subscription);
        subscription.events.push(event);
      }
    }
  }

  private deliver(subscription: Subscription<Watcher>, revision: number, events: readonly StoreEvent[]): void {
    const batch = this.batch;
    const watchers = subscription.items;
    batch.begin(this.currentHistory, events, undefined, revision);
    if (events.length === 1 && watchers.length === 1 && watchers[0]?.stream.sendsCopies) batch.useScratch();
    for (let i = watchers.length - 1; i >= 0; i--) {
      const watcher = watchers[i] as Watcher;
      if (watcher.nextRevision > revision) continue;
      let body: Uint8Array;
      try {
        body = batch.body(watcher.flags);
      } catch (error) {
        if (!isDamagedPage(error)) throw error;
        this.becomeDamaged(watcher);
        continue;
      }
      if (body.length > 0) {
        if (watcher.stream.isFull) {
          this.states.becomeBlocked(watcher, revision, true);
          continue;
        }
        watcher.stream.sendEvents(watcher, batch);
      }
      watcher.nextRevision = revision + 1;
    }
    batch.end();
  }
}
