import { countRevisions, type Descent, revisionBefore } from '@quorate/api';
import { type Clock, MinHeap, type Timer } from '@quorate/base';
import { SharedScan } from './shared-scan.ts';
import type { Watcher } from './watcher.ts';
import type { WatcherStates } from './watcher-states.ts';

export interface ScanPlannerDeps {
  readonly clock: Clock;
  readonly states: WatcherStates;
  readonly descent: () => Descent;
  /** The planner calls it when it has watchers to assign. */
  readonly onWork: () => void;
}

export interface ScanPlannerOptions {
  readonly nearRevisions: number;
}

/**
 * Two distances are similar if they differ by at most this factor. So a watcher waits for at most this multiple of its
 * own history, and the scans of nearer watchers add about a seventh to the longest scan.
 */
const similarFactor = 8;
/** Watchers whose streams have drained start a scan only beside fewer similar scans than this. */
const similarScansMax = 4;
/** New watchers that are far behind wait until no further one has arrived for this time. */
const gatherMs = 5;
/** Neither that wait nor the pause between two rounds is longer. etcd reads the history at this interval. */
const waitMsMax = 100;
/** The pause after a round has one millisecond for this many visits. That is about twenty times their own time. */
const visitsPerPauseMs = 50;

/**
 * Decides which unsynced watchers share a scan of the history. The *distance* of a watcher is the number of revisions
 * that it lacks, without the gaps of restores.
 *
 * A watcher joins a scan that has not reached it yet, unless that scan is much further behind. Otherwise it starts a
 * scan. New watchers do so in *rounds*, because they arrive one after the other when many clients reconnect: they wait
 * for the end of a similar round, and then share the next round.
 */
export class ScanPlanner {
  readonly scans: SharedScan[] = [];
  private readonly deps: ScanPlannerDeps;
  private readonly nearRevisions: number;
  /** Holds the watchers that need a decision, the furthest first. Some may no longer wait. */
  private readonly undecided = new MinHeap<Watcher>(() => 0);
  /** Holds the watchers that have waited for the end of another scan. */
  private readonly delayed = new WeakSet<Watcher>();
  /** Holds the rounds that run, or whose pause lasts. */
  private readonly rounds = new Set<SharedScan>();
  /** Holds the new watchers that wait for further ones. */
  private readonly gathered: Watcher[] = [];
  private lastGatheredMs = 0;
  private readonly timers = new Set<Timer>();

  constructor(deps: ScanPlannerDeps, options: ScanPlannerOptions) {
    this.deps = deps;
    this.nearRevisions = options.nearRevisions;
  }

  get hasUndecided(): boolean {
    return this.undecided.size > 0;
  }

  /** Lets a watcher wait for a scan that begins at or before `nextRevision`. */
  add(watcher: Watcher, nextRevision: number, currentRevision: number): void {
    this.deps.states.becomeWaiting(watcher, nextRevision);
    const distance = this.distanceOf(watcher, currentRevision);
    const isAlone = isNew(watcher) && distance > this.nearRevisions && !this.findScan(watcher, distance);
    if (isAlone) this.gather(watcher);
    else this.release([watcher]);
  }

  /**
   * Decides about the furthest undecided watcher. No scan may read before all are decided, so that they can share it.
   */
  assignNext(currentRevision: number): void {
    const watcher = this.undecided.pop();
    if (watcher.state.kind !== 'waiting') return;
    const distance = this.distanceOf(watcher, currentRevision);
    let scan = this.findScan(watcher, distance);
    if (scan === undefined) {
      // A watcher waits only once. Otherwise shorter and longer scans could delay it in turns for ever.
      const obstacle = this.delayed.has(watcher) ? undefined : this.findObstacle(watcher, distance);
      if (obstacle !== undefined) {
        this.delayed.add(watcher);
        obstacle.successors.push(watcher);
        return;
      }
      scan = new SharedScan(watcher.nextRevision, distance, isNew(watcher));
      this.scans.push(scan);
      if (isNew(watcher)) this.rounds.add(scan);
    }
    this.delayed.delete(watcher);
    this.deps.states.becomeScanning(watcher, scan.groupFor(watcher));
  }

  /** Removes a scan that has no watchers. A second call does nothing. */
  end(scan: SharedScan): void {
    const at = this.scans.indexOf(scan);
    if (at < 0) return;
    this.scans.splice(at, 1);
    const finish = () => {
      this.rounds.delete(scan);
      this.release(scan.successors);
    };
    const pauseMs = this.rounds.has(scan) ? Math.min(Math.floor(scan.visits / visitsPerPauseMs), waitMsMax) : 0;
    if (pauseMs === 0) finish();
    else this.after(pauseMs, finish);
  }

  close(): void {
    for (const timer of this.timers) timer.cancel();
  }

  private distanceOf({ nextRevision }: Watcher, currentRevision: number): number {
    return Math.max(countRevisions(this.deps.descent(), nextRevision - 1, currentRevision), 1);
  }

  /** Returns the nearest scan that the watcher may join. */
  private findScan({ nextRevision }: Watcher, distance: number): SharedScan | undefined {
    let found: SharedScan | undefined;
    const { descent } = this.deps;
    const extraMax = Math.max(this.nearRevisions, (similarFactor - 1) * distance);
    const cursorMin = revisionBefore(descent(), nextRevision, extraMax);
    for (const scan of this.scans)
      if (scan.nextWholeRevision <= nextRevision && scan.cursor >= (found?.cursor ?? cursorMin)) found = scan;
    return found;
  }

  /** Returns the scan for whose end the watcher must wait. */
  private findObstacle(watcher: Watcher, distance: number): SharedScan | undefined {
    const similar = [...(isNew(watcher) ? this.rounds : this.scans)].filter(
      (scan) => scan.distance <= similarFactor * distance && distance <= similarFactor * scan.distance,
    );
    return isNew(watcher) || similar.length >= similarScansMax ? similar[0] : undefined;
  }

  private gather(watcher: Watcher): void {
    this.lastGatheredMs = this.deps.clock.nowMs();
    if (this.gathered.push(watcher) === 1) this.endGathering(this.lastGatheredMs + waitMsMax);
  }

  private endGathering(atLatestMs: number): void {
    const leftMs = Math.min(this.lastGatheredMs + gatherMs, atLatestMs) - this.deps.clock.nowMs();
    if (leftMs >= 1) this.after(leftMs, () => this.endGathering(atLatestMs));
    else this.release(this.gathered.splice(0));
  }

  private after(delayMs: number, action: () => void): void {
    const timer = this.deps.clock.setTimer(delayMs, () => {
      this.timers.delete(timer);
      action();
    });
    this.timers.add(timer);
  }

  private release(watchers: readonly Watcher[]): void {
    for (const watcher of watchers)
      if (watcher.state.kind === 'waiting') this.undecided.push(watcher.nextRevision, watcher);
    if (this.hasUndecided) this.deps.onWork();
  }
}

const isNew = ({ state }: Watcher): boolean => state.kind === 'waiting' && state.isNew;
