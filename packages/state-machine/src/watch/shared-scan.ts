import type { History } from '../mvcc/contract.ts';
import { CatchUpGroup, groupName } from './catch-up-group.ts';
import { appendItem, SubscriptionIndex } from './subscription-index.ts';
import type { Watcher } from './watcher.ts';

/** The search of a scan in the index visits at most this many keys and revisions, which takes about one slice. */
const searchVisitsMax = 16_384;

/** Scans the history once for several watchers. */
export class SharedScan {
  /** Holds the first revision that has not been read. */
  cursor: number;
  /**
   * The scan reads a revision with very many changes separately and encodes it while it reads. In state `reading` it is
   * the revision at the cursor. In state `sending` it is the revision before the cursor, and the groups have all of it.
   */
  longRevision: 'none' | 'reading' | 'sending' = 'none';
  /** Holds the position of the first change of the long revision that has not been read. */
  cursorSub = 0;
  /** Some groups have left the long revision for lack of memory. No scan begins until the others have sent it. */
  hasPostponed = false;
  /** Counts the bytes in the batches of all groups. */
  bytes = 0;
  readonly index = new SubscriptionIndex<CatchUpGroup>();
  readonly groups = new Set<CatchUpGroup>();
  /** Holds the groups that further watchers may join, by what their watchers need. */
  private readonly groupsByName = new Map<string, CatchUpGroup>();

  /** The scan had this many revisions before it when it began. */
  readonly distance: number;
  /** Counts the changes that the scan has read. */
  visits = 0;
  /** Holds the watchers that wait for the end of this scan. */
  readonly successors: Watcher[] = [];
  private hasLostGroup = false;
  private isSearchDue: boolean;

  /** @param isNew the scan is for new watchers. Watchers whose stream was full usually lack an event at the cursor. */
  constructor(cursor: number, distance: number, isNew = false) {
    this.isSearchDue = isNew;
    this.cursor = cursor;
    this.distance = distance;
  }

  /** Moves the cursor past the revisions that only groups that have left needed. Call it between revisions. */
  skipUnneeded(): void {
    if (!this.hasLostGroup) return;
    this.hasLostGroup = false;
    let needed = Number.POSITIVE_INFINITY;
    for (const { fromRevision } of this.groups) {
      if (fromRevision <= this.cursor) return;
      needed = Math.min(needed, fromRevision);
    }
    if (this.groups.size > 0) this.cursor = needed;
  }

  /**
   * Moves the cursor to the first change of a watched key, if the index of the keys shows it. The watchers share this
   * search, so it may be longer than that of a single new watcher. It runs once, before the first read.
   */
  skipUnchanged(history: History): void {
    if (!this.isSearchDue) return;
    this.isSearchDue = false;
    const { cursor, index } = this;
    const visitsMax = Math.floor(searchVisitsMax / index.size);
    let first = Math.max(cursor, history.currentRevision + 1);
    index.forEach(({ key, end }) => {
      if (first > cursor) first = Math.min(first, history.findFirstChange?.(key, end, cursor, visitsMax) ?? cursor);
    });
    this.cursor = first;
  }

  /** Returns the first revision that the scan will read from its beginning. */
  get nextWholeRevision(): number {
    return this.cursorSub === 0 ? this.cursor : this.cursor + 1;
  }

  /** Returns the group for a watcher whose next revision is not before {@link nextWholeRevision}. */
  groupFor(watcher: Watcher): CatchUpGroup {
    const name = groupName(watcher);
    let group = this.groupsByName.get(name);
    // When the scan has passed the group's `fromRevision`, the group may have collected or sent events. New watchers
    // must not join it then.
    if (group === undefined || this.cursor > group.fromRevision) {
      group = new CatchUpGroup(this, name, watcher);
      this.groupsByName.set(name, group);
      this.groups.add(group);
      group.subscription = this.index.add(watcher.key, watcher.end);
      appendItem(group.subscription.items, group);
    }
    return group;
  }

  remove(group: CatchUpGroup): void {
    group.clearBatch();
    this.hasLostGroup = true;
    this.groups.delete(group);
    if (this.groupsByName.get(group.name) === group) this.groupsByName.delete(group.name);
    if (group.subscription !== undefined) this.index.remove(group.subscription, group);
    group.subscription = undefined;
  }
}
