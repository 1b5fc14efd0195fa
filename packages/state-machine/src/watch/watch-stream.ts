import type { WatchId } from '@quorate/api';
import {
  assert,
  type Clock,
  latin1FromBytes,
  latin1ToBytes,
  openEnd,
  type Random,
  type SliceScheduler,
  type Steps,
  type Timer,
} from '@quorate/base';
import { isDamagedPage } from '@quorate/storage';
import type { History } from '../mvcc/contract.ts';
import { clientKeysFrom } from '../mvcc/interval.ts';
import { brokenPinError } from '../mvcc/pins.ts';
import { type EventBatch, WatchFlags } from './event-batch.ts';
import { type HeldBudget, type HeldResponse, HeldResponses } from './held-responses.ts';
import { LargeRevision } from './large-revision.ts';
import { type ControlFields, type ResponseEncoder, splitBody } from './response-encoder.ts';
import type { SendTimes } from './send-times.ts';
import type { WatchHubOptions } from './watch-hub-options.ts';
import type { LongOutput, WatchOutput } from './watch-output.ts';
import { bytesOfWatcher, Watcher } from './watcher.ts';

/** Describes the part of the hub that its streams use. */
export interface StreamHost {
  readonly clock: Clock;
  readonly random: Random;
  readonly slices: SliceScheduler;
  readonly encoder: ResponseEncoder;
  readonly history: History;
  readonly options: Required<WatchHubOptions>;
  readonly sendTimes: SendTimes;
  readonly isMarkingUnsynced: boolean;
  readonly watcherBytes: number;
  readonly heldBudget: HeldBudget;
  register(watcher: Watcher): void;
  unregister(watcher: Watcher): void;
  unblock(watcher: Watcher): void;
  removeStream(stream: WatchStream): void;
}

/** Lists the fields of an etcdserverpb.WatchCreateRequest. */
export interface WatchCreate {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  readonly startRevision: number;
  readonly progressNotify: boolean;
  /** 0 is NOPUT and 1 is NODELETE. Other values are ignored. */
  readonly filters: readonly number[];
  readonly prevKv: boolean;
  /** With 0 the stream chooses the id. */
  readonly watchId: WatchId;
  readonly fragment: boolean;
}

export interface StreamOptions {
  /**
   * Checks the permission for key and range end as the client sent them. A returned text rejects the watch with that
   * reason.
   */
  readonly authorize?: (key: Uint8Array, rangeEnd: Uint8Array) => string | undefined;
  /** Receives each watch that was created for the client. */
  readonly onCreated?: (watchId: WatchId, request: WatchCreate) => void;
  /**
   * The hub calls it when a watcher needs a damaged page. If it returns true, the watcher gets no more responses, and
   * the caller must close the stream in a later turn. Otherwise the watcher is canceled.
   */
  readonly endsAtDamage?: () => boolean;
  /** The stream calls it when it may no longer be backlogged, although the output has not drained. */
  readonly onResume?: () => void;
  /** The stream calls it when it rejects a watch for lack of memory. */
  readonly onNoMemory?: () => void;
}

export const watchCancelReason = {
  compacted: 'etcdserver: mvcc: required revision has been compacted',
  emptyRange: 'mvcc: watcher range is empty',
  duplicateId: 'mvcc: duplicate watch ID provided on the WatchStream',
  noMemory: 'etcdserver: the member has no memory for more watches',
  damaged: 'etcdserver: the events need a damaged page of the database of this member',
} as const;

/**
 * A response that belongs to no watcher has this watch id: a rejected create request or the response to a progress
 * request.
 */
export const noWatchId = -1;

/** When this many responses without events are queued, the server stops reading requests of the stream. */
const queuedControlMax = 128;

/** A stream can always have watchers of this estimated memory, whatever the other streams use. */
const ownWatcherBytes = 4096;

/** A stream may queue events of this size even when the memory for slow clients is used up. */
const ownEventBytes = 128 * 1024;

/** A stream that has drained can always resume this many blocked watchers at once. */
export const resumedWatchersMin = 256;

interface KeyInterval {
  readonly key: string;
  readonly end: string;
}

/** Returns `undefined` when the interval is empty. A range end of `\0` means that there is no end. */
function intervalOf(key: Uint8Array, rangeEnd: Uint8Array): KeyInterval | undefined {
  const from = latin1FromBytes(key);
  if (rangeEnd.length === 0) return { key: from, end: '' };
  if (rangeEnd.length === 1 && rangeEnd[0] === 0) return { key: from, end: openEnd };
  const end = latin1FromBytes(rangeEnd);
  return end <= from ? undefined : { key: from, end };
}

function watchFlagsOf(request: WatchCreate): number {
  let flags = request.prevKv ? WatchFlags.previous : 0;
  for (const filter of request.filters) {
    if (filter === 0) flags |= WatchFlags.noPut;
    else if (filter === 1) flags |= WatchFlags.noDelete;
  }
  return flags;
}

/**
 * Manages the watchers of one client stream. Its request methods must be called in the order of the client's requests.
 *
 * A request method returns false when too many responses are queued because the output is full. The caller must then
 * stop reading requests until {@link isBacklogged} is false, which the drain of the output causes.
 */
export class WatchStream {
  /** Counts the watchers in state `synced`. `WatcherStates` updates it. */
  syncedCount = 0;
  /** Holds the watchers in state `blocked`. `WatcherStates` updates the set. */
  readonly blocked = new Set<Watcher>();
  private readonly hub: StreamHost;
  private readonly output: WatchOutput;
  readonly endsAtDamage: StreamOptions['endsAtDamage'];
  private readonly options: StreamOptions;
  private readonly watchers = new Map<WatchId, Watcher>();
  private nextAutoId = 0;
  /** No watcher starts after this revision. */
  private startRevisionMax = 0;
  /** It is true when the output was full at the last check. */
  isFull = false;
  /** The output has not drained since this time. It is Infinity unless the output is full. */
  fullSinceMs = Number.POSITIVE_INFINITY;
  /** The output counts as full until the last fragment of a large revision is sent. */
  private isSendingLarge = false;
  pinnedRevision = Number.POSITIVE_INFINITY;
  private isClosed = false;
  /** It is empty unless the output is full. */
  private readonly held: HeldResponses;
  /** Counts the responses with events since the last drain. */
  private servedCount = 0;
  /** Counts how often the output has been full. */
  private fullCount = 0;
  private progressTimer: Timer | undefined = undefined;
  private progressIntervalMs = 0;

  constructor(hub: StreamHost, output: WatchOutput, options: StreamOptions) {
    this.hub = hub;
    this.output = output;
    this.endsAtDamage = options.endsAtDamage;
    this.options = options;
    this.held = new HeldResponses(hub.heldBudget);
    output.onDrain(() => this.handleDrain());
  }

  /**
   * Checks the output again. It can be full although this stream sent little, because all streams together have a limit
   * too.
   */
  hasCapacity(): boolean {
    if (!this.isFull && !this.output.hasCapacity()) this.markFull();
    return !this.isFull;
  }

  get isBacklogged(): boolean {
    return this.held.controlCount >= queuedControlMax;
  }

  get watcherCount(): number {
    return this.watchers.size;
  }

  create(request: WatchCreate): boolean {
    const current = this.hub.history.currentRevision;
    if (request.startRevision < 0) return this.rejectCreate(watchCancelReason.compacted);
    const key = clientKeysFrom(request.key);
    const denial = this.options.authorize?.(key, request.rangeEnd);
    if (denial !== undefined) return this.rejectCreate(denial);
    const interval = intervalOf(key, request.rangeEnd);
    if (interval === undefined) return this.rejectCreate(watchCancelReason.emptyRange);
    if (request.watchId !== 0 && this.watchers.has(request.watchId))
      return this.rejectCreate(watchCancelReason.duplicateId);
    const isOwnShare = (this.watchers.size + 1) * bytesOfWatcher(interval) <= ownWatcherBytes;
    if (!isOwnShare && this.hub.watcherBytes > this.hub.options.watcherBytesMax) {
      this.options.onNoMemory?.();
      return this.rejectCreate(watchCancelReason.noMemory);
    }
    const id = request.watchId === 0 ? this.nextWatchId() : request.watchId;
    const watcher = new Watcher(this, id, interval, {
      flags: watchFlagsOf(request),
      fragment: request.fragment,
      progressNotify: request.progressNotify,
      startRevision: request.startRevision,
      nextRevision: request.startRevision === 0 ? current + 1 : request.startRevision,
    });
    this.watchers.set(id, watcher);
    this.startRevisionMax = Math.max(this.startRevisionMax, request.startRevision);
    this.options.onCreated?.(id, request);
    this.control(current, id, { created: true });
    this.hub.register(watcher);
    if (request.progressNotify) this.startProgressTimer();
    return !this.isBacklogged;
  }

  /** @param cancelReason is empty if the client has asked for the cancellation */
  cancel(watchId: WatchId, cancelReason = '', compactRevision = 0): boolean {
    const watcher = this.watchers.get(watchId);
    if (watcher === undefined) return !this.isBacklogged;
    this.watchers.delete(watchId);
    this.hub.unregister(watcher);
    this.control(this.hub.history.currentRevision, watchId, { canceled: true, cancelReason, compactRevision });
    return !this.isBacklogged;
  }

  /** Cancels each watcher for whose keys `authorize` returns a reason. */
  *cancelUnauthorized(authorize: NonNullable<StreamOptions['authorize']>): Steps<void> {
    for (const { id, key, end, state } of this.watchers.values()) {
      const rangeEnd = latin1ToBytes(end === openEnd ? '\0' : end);
      const reason = state.kind === 'canceled' ? undefined : authorize(latin1ToBytes(key), rangeEnd);
      if (reason !== undefined) this.cancel(id, reason);
      yield;
    }
  }

  /**
   * Sends a progress response only if every watcher is synced. As in etcd, the client must otherwise request it again.
   */
  requestProgress(): boolean {
    const current = this.hub.history.currentRevision;
    const isSynced = this.syncedCount === this.watchers.size && !this.hub.isMarkingUnsynced;
    if (this.watchers.size === 0 || !isSynced) return !this.isBacklogged;
    if (this.startRevisionMax > current) {
      // The watcher with that start may have been canceled.
      for (const watcher of this.watchers.values()) if (watcher.startRevision > current) return !this.isBacklogged;
      this.startRevisionMax = current;
    }
    this.control(current, noWatchId, {});
    return !this.isBacklogged;
  }

  /** Closes all watchers without a response. It may be called twice. */
  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    for (const watcher of this.watchers.values()) this.hub.unregister(watcher);
    this.watchers.clear();
    this.held.clear();
    this.progressTimer?.cancel();
    this.progressTimer = undefined;
    this.hub.removeStream(this);
  }

  /**
   * Sends or holds a response of catch-up, whose events begin with this revision.
   * @returns false if the stream has no room for the response
   */
  sendHistory(watcher: Watcher, batch: EventBatch, revision: number): boolean {
    if (this.hasCapacity()) {
      this.sendEvents(watcher, batch);
      return true;
    }
    if (!this.mayHold(watcher, revision, watcher.heldResponses === 0)) return false;
    batch.prepare(watcher.flags, watcher.id);
    const whole = [[batch.head, batch.tail]] as const;
    this.held.push({ watcher, parts: this.needsFragments(watcher, batch) ? this.fragmentsOf(watcher, batch) : whole });
    this.countEvents(watcher, batch);
    return true;
  }

  /** Tells whether a scan should go on reading for a watcher. The output may drain before the next response. */
  mayTakeHistory(watcher: Watcher, revision: number): boolean {
    return !this.isFull || this.mayHold(watcher, revision, true);
  }

  private mayHold(watcher: Watcher, revision: number, isFirst: boolean): boolean {
    if (this.output.long?.lacksMemory() === true) return false;
    return this.held.accepts(watcher, revision, isFirst && this.watchers.size > 1);
  }

  private markFull(): void {
    if (!this.isFull) this.fullSinceMs = this.hub.clock.nowMs();
    this.isFull = true;
    this.fullCount++;
  }

  /**
   * Sends the events of the batch to the watcher. Only the hub calls it, when the output is not full and the batch has
   * events for this watcher.
   */
  sendEvents(watcher: Watcher, batch: EventBatch): void {
    batch.prepare(watcher.flags, watcher.id);
    if (batch.tail.length > ownEventBytes && this.sendsLarge && this.output.long?.lacksMemory() === true) {
      const revision = batch.onlyRevision;
      const { pins, compactRevision } = this.hub.history;
      if (revision !== undefined && revision > pins.oldestForWatchers(compactRevision)) {
        this.sendLarge(watcher, revision);
        return;
      }
    }
    if (this.needsFragments(watcher, batch)) this.sendParts({ watcher, parts: this.fragmentsOf(watcher, batch) });
    else if (!this.sendResponse(watcher, batch)) this.markFull();
    this.countEvents(watcher, batch);
  }

  /** The batch must be prepared for the watcher. */
  private needsFragments({ fragment, flags }: Watcher, batch: EventBatch): boolean {
    const bytes = batch.head.length + batch.tail.length;
    return fragment && batch.eventCount(flags) > 1 && bytes >= this.hub.options.fragmentBytes;
  }

  private countEvents(watcher: Watcher, batch: EventBatch): void {
    watcher.isIdle = false;
    this.servedCount++;
    this.hub.sendTimes.sent(batch.eventCount(watcher.flags));
  }

  private sendResponse({ key }: Watcher, batch: EventBatch): boolean {
    const transient = batch.transientResponse();
    if (transient === undefined) return this.output.send(batch.head, batch.tail, key);
    assert(this.output.sendCopy !== undefined, 'the output of a transient response sends copies');
    return this.output.sendCopy(transient, key);
  }

  get sendsCopies(): boolean {
    return this.output.sendCopy !== undefined;
  }

  get sendsLarge(): boolean {
    return this.output.long !== undefined && this.hub.history.records !== undefined;
  }

  /**
   * Sends the events of a revision as fast as the client reads them. Only the hub calls it, if the output is not full.
   */
  sendLarge(watcher: Watcher, revision: number): void {
    const [{ records }, { long }] = [this.hub.history, this.output];
    assert(records !== undefined && long !== undefined, 'the stream sends large revisions');
    const large = new LargeRevision(records, watcher, revision);
    this.pinnedRevision = large.pin.revision;
    large.pin.onBroken = () => long.fail(brokenPinError());
    this.markFull();
    [this.isSendingLarge, watcher.isIdle] = [true, false];
    void this.sendLargeFragments(watcher, large, long)
      .catch((error: unknown) => this.failLarge(watcher, error, long))
      .then((isOpen) => {
        large.pin.release();
        this.pinnedRevision = Number.POSITIVE_INFINITY;
        // No later response may follow missing events.
        this.isSendingLarge = !isOpen;
        if (this.output.hasCapacity()) this.handleDrain();
        this.options.onResume?.();
      });
  }

  private async sendLargeFragments(watcher: Watcher, large: LargeRevision, output: LongOutput): Promise<boolean> {
    const { encoder, options, slices, sendTimes } = this.hub;
    const head = (isLast: boolean) => encoder.eventResponse(large.revision, watcher.id, !isLast, emptyTail);
    const bytesMax = watcher.fragment ? options.fragmentBytes - head(false).length : Number.POSITIVE_INFINITY;
    const fragments = await slices.finishSteps(large.measure(bytesMax), 'watch');
    large.pin.followsClient = true;
    for (const fragment of watcher.state.kind === 'closed' ? [] : fragments) {
      sendTimes.sentSlowly(fragment.count);
      if (!(await output.send(large.response(head(fragment === fragments.at(-1)), fragment), watcher.key)))
        return false;
    }
    return true;
  }

  /** Handles an error from before the first fragment. @returns whether the stream continues */
  private failLarge(watcher: Watcher, error: unknown, output: LongOutput): boolean {
    if (!isDamagedPage(error)) output.fail(error);
    else if (this.endsAtDamage?.() !== true) {
      if (watcher.state.kind !== 'closed')
        this.cancel(watcher.id, watchCancelReason.damaged, this.hub.history.currentRevision + 1);
      return true;
    }
    return false;
  }

  /** Tells the client that the watcher is canceled because its next revision is compacted. Only the hub calls it. */
  sendCompacted(watcher: Watcher, compactRevision: number): void {
    this.held.removeEventsOf(watcher);
    this.control(0, watcher.id, { canceled: true, compactRevision });
  }

  private fragmentsOf(watcher: Watcher, batch: EventBatch): HeldResponse['parts'] {
    const headBytes = batch.fragmentHead(watcher.id, false).length;
    const bodies = splitBody(batch.body(watcher.flags), this.hub.options.fragmentBytes - headBytes);
    return bodies.map((body, i) => [batch.fragmentHead(watcher.id, i === bodies.length - 1), body]);
  }

  private sendParts({ watcher, parts }: HeldResponse): void {
    for (const [head, body] of parts) if (!this.output.send(head, body, watcher?.key)) this.markFull();
  }

  /**
   * Returns a free id. The counter never goes back, so a new watcher does not get the id that was assigned to a
   * canceled one.
   */
  private nextWatchId(): number {
    while (this.watchers.has(this.nextAutoId)) this.nextAutoId++;
    return this.nextAutoId++;
  }

  private rejectCreate(cancelReason: string): boolean {
    this.control(this.hub.history.currentRevision, noWatchId, { created: true, canceled: true, cancelReason });
    return !this.isBacklogged;
  }

  private control(revision: number, watchId: WatchId, fields: ControlFields): void {
    if (this.isClosed) return;
    this.hub.sendTimes.control(() => {
      const response = this.hub.encoder.control(revision, watchId, fields);
      if (this.isFull) this.held.push({ watcher: undefined, parts: [[response, emptyTail]] });
      else if (!this.output.send(response, emptyTail)) this.markFull();
    });
  }

  private handleDrain(): void {
    if (this.isClosed || this.isSendingLarge) return;
    this.isFull = false;
    this.fullSinceMs = Number.POSITIVE_INFINITY;
    for (let next = this.held.shift(); next !== undefined; next = this.isFull ? undefined : this.held.shift())
      this.sendParts(next);
    if (this.isFull) return;
    const count = resumedWatchersMin + 2 * this.servedCount;
    this.servedCount = 0;
    this.resumeBlocked(count);
  }

  /**
   * Resumes the watchers that have been blocked longest. More watchers than the stream can serve would only be blocked
   * again, after each drain. Until the output is full, twice as many follow in each turn.
   */
  private resumeBlocked(count: number): void {
    const { blocked, fullCount } = this;
    for (const watcher of blocked.values().take(count)) this.hub.unblock(watcher);
    if (blocked.size === 0) return;
    this.hub.slices.defer(() => {
      if (this.fullCount === fullCount) this.resumeBlocked(2 * count);
    }, 'watch');
  }

  private startProgressTimer(): void {
    if (this.progressTimer !== undefined || this.isClosed) return;
    if (this.progressIntervalMs === 0) {
      const jitter = this.hub.random.nextUint32() / 0x1_0000_0000;
      this.progressIntervalMs = this.hub.options.progressIntervalMs * (1 + jitter / 10);
    }
    this.progressTimer = this.hub.clock.setTimer(this.progressIntervalMs, () => {
      this.hub.sendTimes.progressRound(() => this.progressTick());
    });
  }

  /**
   * Sends the current revision to the synced watchers that requested progress notifications and had no events since the
   * last tick.
   */
  private progressTick(): void {
    this.progressTimer = undefined;
    const current = this.hub.history.currentRevision;
    let isTimerNeeded = false;
    for (const watcher of this.watchers.values()) {
      if (!watcher.progressNotify) continue;
      isTimerNeeded = true;
      const isDue = watcher.isIdle && watcher.state.kind === 'synced' && current >= watcher.startRevision;
      watcher.isIdle = true;
      if (isDue && !this.isFull && !this.hub.isMarkingUnsynced) this.control(current, watcher.id, {});
    }
    if (isTimerNeeded) this.startProgressTimer();
  }
}

const emptyTail = new Uint8Array(0);
