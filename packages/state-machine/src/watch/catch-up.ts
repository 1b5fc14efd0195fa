import { isReadInGap } from '@quorate/api';
import { type Clock, clearArray, type Slice, type SliceScheduler } from '@quorate/base';
import { isDamagedPage } from '@quorate/storage';
import type { History, StoreEvent } from '../mvcc/contract.ts';
import type { BatchPart, CatchUpGroup } from './catch-up-group.ts';
import { EventBatch, WatchFlags } from './event-batch.ts';
import type { ResponseEncoder } from './response-encoder.ts';
import { ScanPlanner, type ScanPlannerOptions } from './scan-planner.ts';
import type { SendTimes } from './send-times.ts';
import type { SharedScan } from './shared-scan.ts';
import type { Subscription } from './subscription-index.ts';
import type { Watcher } from './watcher.ts';
import type { WatcherStates } from './watcher-states.ts';

/** Describes the part of the hub that catch-up uses. */
export interface CatchUpHost {
  readonly clock: Clock;
  readonly history: History;
  readonly states: WatcherStates;
  /** The next revision of the watcher is compacted. */
  becomeCompacted(watcher: Watcher): void;
  /** The events of the revision are too large for the memory, so the host sends them. */
  becomeLarge(watcher: Watcher, revision: number): void;
  /** The events or their previous key-values lie in a damaged page. */
  becomeDamaged(watcher: Watcher): void;
}

export interface CatchUpOptions extends ScanPlannerOptions {
  readonly revisionsPerBatchMax: number;
  readonly batchBytesMax: number;
  readonly changesPerSliceMax: number;
  readonly changesPerStepMax: number;
  readonly revisionBytesMax: number;
}

/**
 * There are this many visits between two checks of the clock. It must be a power of two. Reading a change and adding it
 * to a group are one visit each.
 */
const visitsPerClockCheck = 64;
/** A step of a long revision also ends after this size of key-values, including the previous ones. */
const bytesPerStep = 4 * 1024 * 1024;
/** Limits the size of all batches of a scan. When they exceed it, the scan sends them early. */
const scanBytesMax = 8 * 1024 * 1024;

/**
 * Reads the history for unsynced watchers until they have caught up, in slices of a few milliseconds.
 *
 * {@link ScanPlanner} decides which watchers share a scan. The scans run in turns, so that a long scan does not delay a
 * short one.
 */
export class CatchUp {
  private readonly slices: SliceScheduler;
  private readonly host: CatchUpHost;
  private readonly encoder: ResponseEncoder;
  private readonly batch: EventBatch;
  private readonly options: CatchUpOptions;
  private readonly planner: ScanPlanner;
  private scanIndex = 0;
  private isScheduled = false;
  private slice: Slice | undefined;
  private visitsLeft = 0;
  private isSliceOver = false;
  private readonly fullGroups = new Set<CatchUpGroup>();
  private readonly matches: Subscription<CatchUpGroup>[] = [];

  constructor(
    slices: SliceScheduler,
    host: CatchUpHost,
    encoder: ResponseEncoder,
    times: SendTimes,
    options: CatchUpOptions,
  ) {
    this.slices = slices;
    this.host = host;
    this.encoder = encoder;
    this.batch = new EventBatch(encoder, times);
    this.options = options;
    this.planner = new ScanPlanner(
      { clock: host.clock, states: host.states, descent: () => host.history.descent, onWork: () => this.schedule() },
      options,
    );
  }

  /** Lets a watcher read the history. It has received everything before `nextRevision`. */
  add(watcher: Watcher, nextRevision = watcher.nextRevision): void {
    this.planner.add(watcher, nextRevision, this.host.history.currentRevision);
  }

  /** Ends the scans whose watchers have all left. */
  endEmptyScans(): void {
    for (const scan of this.planner.scans.filter(({ groups }) => groups.size === 0)) this.planner.end(scan);
  }

  /** Returns the oldest revision that a watcher has not received, or Infinity. */
  oldestUnsent(): number {
    let oldest = Number.POSITIVE_INFINITY;
    for (const { nextRevision } of this.host.states.waiting) oldest = Math.min(oldest, nextRevision);
    for (const { groups } of this.planner.scans)
      for (const group of groups) oldest = Math.min(oldest, group.unsentRevision);
    return oldest;
  }

  /** Cancels the watchers that still need the history below `revision`, which is compacted. */
  compacted(revision: number): void {
    const { host } = this;
    for (const watcher of host.states.waiting) if (watcher.nextRevision < revision) host.becomeCompacted(watcher);
    for (const scan of this.planner.scans) {
      for (const group of scan.groups)
        if (group.unreadRevision < revision)
          for (const watcher of group.watchers.toReversed()) host.becomeCompacted(watcher);
      if (scan.cursor < revision) {
        scan.cursorSub = 0;
        scan.longRevision = 'none';
        scan.hasPostponed = false;
      }
      scan.cursor = Math.max(scan.cursor, revision);
    }
    this.endEmptyScans();
  }

  /** Starts again with a new history. Events that were read from the old one but not sent are read again. */
  restart(): void {
    for (const scan of [...this.planner.scans]) {
      for (const group of scan.groups) {
        const next = group.unsentRevision;
        for (const watcher of group.watchers.toReversed()) this.add(watcher, next);
      }
      this.planner.end(scan);
    }
  }

  close(): void {
    this.planner.close();
  }

  private schedule(): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    this.slices.defer((slice) => {
      this.isScheduled = false;
      this.runSlice(slice);
      if (this.planner.scans.length > 0 || this.planner.hasUndecided) this.schedule();
    }, 'watch');
  }

  private runSlice(slice: Slice): void {
    this.slice = slice;
    this.visitsLeft = this.options.changesPerSliceMax;
    this.isSliceOver = false;
    this.assignWaiting();
    while (this.planner.scans.length > 0 && !this.isSliceOver) {
      this.scanIndex = (this.scanIndex + 1) % this.planner.scans.length;
      const scan = this.planner.scans[this.scanIndex] as SharedScan;
      try {
        this.advance(scan);
      } catch (error) {
        if (!isDamagedPage(error)) throw error;
        this.abort(scan);
      }
    }
  }

  /** Ends a scan at a damaged page. Watchers that it has not reached may begin after that page, so they try again. */
  private abort(scan: SharedScan): void {
    this.fullGroups.clear();
    for (const group of [...scan.groups]) {
      for (const watcher of [...group.watchers]) {
        if (group.fromRevision <= scan.cursor) this.host.becomeDamaged(watcher);
        else this.add(watcher);
      }
    }
    this.planner.end(scan);
  }

  private assignWaiting(): void {
    const { planner, host } = this;
    if (planner.scans.some((scan) => scan.hasPostponed)) return;
    while (planner.hasUndecided && !this.isSliceOver) {
      this.countVisit();
      planner.assignNext(host.history.currentRevision);
    }
  }

  /** Reads and sends until the slice is over or the scan is finished. */
  private advance(scan: SharedScan): void {
    while (scan.groups.size > 0) {
      if (scan.longRevision === 'none') this.advanceWholeRevisions(scan);
      else if (scan.longRevision === 'reading') this.readLongRevision(scan);
      else this.sendLongRevision(scan);
      if (this.isSliceOver) break;
    }
    if (scan.groups.size === 0) this.planner.end(scan);
  }

  private advanceWholeRevisions(scan: SharedScan): void {
    const current = this.host.history.currentRevision;
    scan.skipUnneeded();
    scan.skipUnchanged(this.host.history);
    if (scan.cursor <= current) this.read(scan, current);
    for (const group of this.fullGroups) this.flush(group, false);
    this.fullGroups.clear();
    if (scan.cursor > current) this.finishScan(scan);
    else if (scan.bytes > scanBytesMax || scan.longRevision !== 'none') {
      for (const group of scan.groups) this.flush(group, false);
    }
  }

  /**
   * Reads whole revisions until a batch is full, the slice is over or a long revision begins. The caller sends the
   * batches afterwards, because sending also reads the history, for previous key-values.
   */
  private read(scan: SharedScan, to: number): void {
    let reading = scan.cursor - 1;
    let changes = 0;
    let bytes = 0;
    let stoppedAt = 0;
    this.host.history.readChanges(scan.cursor, to, (revision, event) => {
      if (revision !== reading) {
        if (this.isSliceOver || this.fullGroups.size > 0 || scan.bytes > scanBytesMax) {
          stoppedAt = revision;
          return false;
        }
        reading = revision;
        changes = 0;
        bytes = 0;
      }
      if (++changes > this.options.changesPerStepMax || bytes > bytesPerStep) {
        stoppedAt = revision;
        scan.longRevision = 'reading';
        return false;
      }
      bytes += this.dispatch(scan, revision, event);
      return true;
    });
    scan.cursor = stoppedAt === 0 ? to + 1 : stoppedAt;
    if (scan.longRevision === 'reading') for (const group of scan.groups) group.removeFrom(stoppedAt);
  }

  /**
   * Adds the change to the groups that watch its key.
   * @returns the size of the change, with the previous key-value if a group needs it
   */
  private dispatch(scan: SharedScan, revision: number, event: StoreEvent): number {
    let needsPrevious = false;
    scan.visits++;
    this.countVisit();
    clearArray(this.matches);
    scan.index.collect(event.key, this.matches);
    for (const subscription of this.matches) {
      for (const group of subscription.items) {
        this.countVisit();
        group.append(revision, event);
        needsPrevious ||= (group.flags & WatchFlags.previous) !== 0;
        if (group.distinctRevisions >= this.options.revisionsPerBatchMax || group.bytes >= this.options.batchBytesMax)
          this.fullGroups.add(group);
      }
    }
    const previous =
      needsPrevious && !event.isCreate ? this.host.history.keyValueAt(event.key, revision - 1) : undefined;
    return event.keyValue.length + (previous?.length ?? 0);
  }

  /** Reads and encodes the next part of a long revision. */
  private readLongRevision(scan: SharedScan): void {
    const { history } = this.host;
    let changes = 0;
    let bytes = 0;
    let next = 0;
    const visit = (revision: number, event: StoreEvent, sub: number) => {
      if (changes++ === this.options.changesPerStepMax || bytes > bytesPerStep) {
        next = sub;
        return false;
      }
      bytes += this.dispatch(scan, revision, event);
      return true;
    };
    history.readChanges(scan.cursor, scan.cursor, visit, scan.cursorSub);
    this.fullGroups.clear();
    let scanBytes = 0;
    for (const group of scan.groups) {
      group.encodeLongRevision(history, this.encoder);
      // Each group has a copy of its own, so the limit is for all groups together.
      if (scanBytes + group.longBytes <= this.options.revisionBytesMax) scanBytes += group.longBytes;
      else if (group.longBytes > this.options.revisionBytesMax) {
        for (const watcher of [...group.watchers])
          if (watcher.stream.sendsLarge) this.host.becomeLarge(watcher, scan.cursor);
      } else this.postpone(scan, group);
    }
    this.checkClock();
    scan.cursorSub = next;
    if (next > 0) return;
    scan.longRevision = 'sending';
    scan.cursor += 1;
  }

  /** Lets the watchers of a group read the current revision of their scan again, in a later scan. */
  private postpone(scan: SharedScan, group: CatchUpGroup): void {
    scan.hasPostponed = true;
    for (const watcher of [...group.watchers]) this.add(watcher, scan.cursor);
  }

  /** Sends a long revision to at least one group and to as many as the slice allows. */
  private sendLongRevision(scan: SharedScan): void {
    for (const group of scan.groups) {
      const long = group.drainLongRevision();
      if (long === undefined) continue;
      this.batch.beginEncoded(group.flags, long.body, long.count, scan.cursor - 1);
      for (let i = group.watchers.length - 1; i >= 0; i--) {
        const watcher = group.watchers[i] as Watcher;
        const isSent = watcher.stream.sendHistory(watcher, this.batch, scan.cursor - 1);
        if (isSent && (!watcher.stream.isFull || scan.cursor <= watcher.rescuedRevision)) continue;
        this.host.states.becomeBlocked(watcher, isSent ? scan.cursor : scan.cursor - 1, !isSent);
      }
      this.batch.end();
      this.checkClock();
      if (this.isSliceOver) return;
    }
    scan.longRevision = 'none';
    scan.hasPostponed = false;
  }

  private countVisit(): void {
    this.visitsLeft--;
    if (this.visitsLeft <= 0) this.isSliceOver = true;
    else if ((this.visitsLeft & (visitsPerClockCheck - 1)) === 0) this.checkClock();
  }

  private checkClock(): void {
    if (this.slice?.isOver()) this.isSliceOver = true;
  }

  /** Makes the watchers of a finished scan synced: at least one group, and as many as the slice allows. */
  private finishScan(scan: SharedScan): void {
    for (const group of scan.groups) {
      this.flush(group, true);
      const next = group.unreadRevision;
      for (const watcher of group.watchers.toReversed()) {
        watcher.nextRevision = Math.max(watcher.nextRevision, next);
        this.host.states.becomeSynced(watcher);
      }
      this.checkClock();
      if (this.isSliceOver) return;
    }
  }

  /** Sends the batch of a group, in one or more responses. */
  private flush(group: CatchUpGroup, isLast: boolean): void {
    const history = this.host.history;
    const end = group.unreadRevision;
    for (const part of group.parts(history, this.options.batchBytesMax)) {
      // Some clients resume after the header, so it must not cover the events of a later response.
      const covered = part.nextRevision - 1;
      // Others read at the header, so it avoids the gap of a restore.
      const header = isReadInGap(history.descent, covered) ? (part.revisions.at(-1) as number) : covered;
      this.batch.begin(history, part.events, part.revisions, header, part.previous);
      this.send(group, part, isLast && part.nextRevision === end);
      this.batch.end();
      if (group.watchers.length === 0) break;
    }
    group.clearBatch();
  }

  /**
   * Sends one part to the watchers of a group. A watcher leaves the scan if its stream refuses the part, or will
   * refuse the next part.
   */
  private send(group: CatchUpGroup, part: BatchPart, isLast: boolean): void {
    const firstRevision = part.revisions[0] as number;
    for (let i = group.watchers.length - 1; i >= 0; i--) {
      const watcher = group.watchers[i] as Watcher;
      const isSent = watcher.stream.sendHistory(watcher, this.batch, firstRevision);
      if (isSent && (isLast || watcher.stream.mayTakeHistory(watcher, part.nextRevision))) continue;
      this.host.states.becomeBlocked(watcher, isSent ? part.nextRevision : firstRevision, !isSent);
    }
  }
}
