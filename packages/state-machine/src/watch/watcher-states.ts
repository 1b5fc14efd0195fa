import type { Gauge, Metrics } from '@quorate/base';
import { appendItem, removeItem, SubscriptionIndex } from './subscription-index.ts';
import type { Watcher, WatcherGroup, WatcherState } from './watcher.ts';

/**
 * Changes the states of all watchers. A watcher is always in the one list that belongs to its state.
 *
 *     new ──► synced ──► blocked ──► waiting ──► scanning ──► synced or blocked
 *      ├────► waiting
 *      └────► refused ──► canceled
 *
 * A long transaction and a snapshot move synced watchers to `waiting`. A compaction cancels unsynced watchers.
 */
export class WatcherStates {
  readonly synced = new SubscriptionIndex<Watcher>();
  readonly waiting = new Set<Watcher>();
  private unsyncedCount = 0;
  private readonly slowGauge: Gauge;

  constructor(metrics: Metrics) {
    this.slowGauge = metrics.gauge('etcd_debugging_mvcc_slow_watcher_total', 'Watchers that are behind');
  }

  becomeSynced(watcher: Watcher): void {
    this.change(watcher, { kind: 'synced', subscription: this.synced.add(watcher.key, watcher.end) });
  }

  /** @param nextRevision the watcher has received everything before this revision */
  becomeWaiting(watcher: Watcher, nextRevision: number): void {
    watcher.nextRevision = Math.max(watcher.nextRevision, nextRevision);
    this.change(watcher, { kind: 'waiting', isNew: watcher.state.kind === 'closed' });
  }

  becomeScanning(watcher: Watcher, group: WatcherGroup): void {
    this.change(watcher, { kind: 'scanning', group });
  }

  /** @param lacksEvent `nextRevision` has an event for the watcher */
  becomeBlocked(watcher: Watcher, nextRevision: number, lacksEvent: boolean): void {
    watcher.nextRevision = Math.max(watcher.nextRevision, nextRevision);
    this.change(watcher, { kind: 'blocked', lacksEvent });
  }

  /** Ends the events of a watcher. */
  end(watcher: Watcher, kind: 'refused' | 'canceled' | 'closed'): void {
    this.change(watcher, { kind });
  }

  private change(watcher: Watcher, next: WatcherState): void {
    this.leave(watcher, watcher.state);
    this.unsyncedCount += Number(isUnsynced(next)) - Number(isUnsynced(watcher.state));
    this.slowGauge.set(this.unsyncedCount);
    watcher.state = next;
    this.enter(watcher, next);
  }

  private leave(watcher: Watcher, state: WatcherState): void {
    if (state.kind === 'synced') {
      this.synced.remove(state.subscription, watcher);
      watcher.stream.syncedCount--;
    } else if (state.kind === 'scanning') {
      removeItem(state.group.watchers, watcher);
      if (state.group.watchers.length === 0) state.group.close();
    } else if (state.kind === 'waiting') this.waiting.delete(watcher);
    else if (state.kind === 'blocked') watcher.stream.blocked.delete(watcher);
  }

  private enter(watcher: Watcher, state: WatcherState): void {
    if (state.kind === 'synced') {
      appendItem(state.subscription.items, watcher);
      watcher.stream.syncedCount++;
    } else if (state.kind === 'scanning') appendItem(state.group.watchers, watcher);
    else if (state.kind === 'waiting') this.waiting.add(watcher);
    else if (state.kind === 'blocked') watcher.stream.blocked.add(watcher);
  }
}

const isUnsynced = ({ kind }: WatcherState): boolean => kind !== 'synced' && kind !== 'canceled' && kind !== 'closed';
