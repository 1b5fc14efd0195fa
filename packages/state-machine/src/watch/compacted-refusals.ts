import type { Clock, Timer } from '@quorate/base';
import type { Watcher } from './watcher.ts';

/** etcd refuses such watchers at this interval. */
const intervalMs = 100;

/**
 * Refuses new watchers whose start is compacted. Some clients repeat such a watch without a pause, so the refusals that
 * follow another refusal wait for the end of an interval.
 */
export class CompactedRefusals {
  private readonly clock: Clock;
  private readonly refuse: (watcher: Watcher) => void;
  /** It is undefined unless an interval lasts. */
  private waiting: Set<Watcher> | undefined = undefined;
  private timer: Timer | undefined = undefined;

  constructor(clock: Clock, refuse: (watcher: Watcher) => void) {
    this.clock = clock;
    this.refuse = refuse;
  }

  add(watcher: Watcher): void {
    watcher.state = 'refused';
    if (this.waiting === undefined) this.refuseAll(new Set([watcher]));
    else this.waiting.add(watcher);
  }

  remove(watcher: Watcher): void {
    this.waiting?.delete(watcher);
  }

  close(): void {
    this.timer?.cancel();
    this.waiting = undefined;
  }

  private refuseAll(watchers: ReadonlySet<Watcher>): void {
    this.waiting = undefined;
    if (watchers.size === 0) return;
    const next = new Set<Watcher>();
    this.waiting = next;
    this.timer = this.clock.setTimer(intervalMs, () => this.refuseAll(next));
    for (const watcher of watchers) this.refuse(watcher);
  }
}
