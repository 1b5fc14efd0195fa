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
    if (this.waiting === undefined) this.refuseAll(new Set([watcher]));
    else this.waiting.add(watcher);
  }

  close(): void {
    this.timer?.cancel();
    this.waiting = undefined;
  }

  private refuseAll(watchers: ReadonlySet<Watcher>): void {
    this.waiting = undefined;
    const refused = [...watchers].filter(({ state }) => state.kind === 'refused');
    if (refused.length === 0) return;
    const next = new Set<Watcher>();
    this.waiting = next;
    this.timer = this.clock.setTimer(intervalMs, () => this.refuseAll(next));
    for (const watcher of refused) this.refuse(watcher);
  }
}
