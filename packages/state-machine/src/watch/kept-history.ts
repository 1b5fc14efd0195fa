import type { Clock, Timer } from '@quorate/base';
import type { History } from '../mvcc/contract.ts';
import type { Pin, PinOwner, Urgency } from '../mvcc/pins.ts';
import type { Watcher } from './watcher.ts';

/** Describes the part of the hub that {@link KeptHistory} uses. */
export interface KeptHistoryHost {
  readonly clock: Clock;
  readonly history: History;
  /** Returns the oldest revision that catch-up has still to send, or Infinity. */
  oldestInCatchUp(): number;
  blockedWatchers(): Iterable<Watcher>;
  unblock(watcher: Watcher): void;
  becomeCompacted(watcher: Watcher): void;
  /** Cancels all watchers that need the history below the revision. */
  cancelBelow(revision: number): void;
}

const checkIntervalMs: Readonly<Record<Urgency, number>> = { none: 100, caller: 20, room: 100 };
/** While a caller waits, a watcher is rescued when it has been blocked for this time. */
export const rescueAfterMs = 100;
/** A watcher may keep compacted history while its stream is full for this time in total. */
export const blockedMsMax: Readonly<Record<Urgency, number>> = { none: 10_000, caller: 2000, room: 500 };

/**
 * Keeps compacted history for the watchers that were admitted before the compaction. Only the time in which a client
 * does not read counts against its watcher. The time that the member needs for the catch-up does not.
 *
 * A caller does not wait for a slow client. The stream of that client holds the compacted events instead, if they fit
 * (see `HeldResponses`).
 */
export class KeptHistory implements PinOwner {
  private readonly host: KeptHistoryHost;
  private pin: Pin | undefined;
  private timer: Timer | undefined;
  private checkedMs = 0;
  private urgency: Urgency = 'none';
  /** The time for which each watcher was blocked before it reached the revision. */
  private readonly blocked = new WeakMap<Watcher, { readonly revision: number; ms: number }>();

  constructor(host: KeptHistoryHost) {
    this.host = host;
  }

  /** Call it before a compaction deletes anything. The history is complete from `previousRevision` on. */
  compacted(previousRevision: number): void {
    this.urgency = 'none';
    if (this.pin !== undefined) return;
    this.pin = this.host.history.pins.addForWatchers(previousRevision, this);
    this.checkedMs = this.host.clock.nowMs();
    this.check(this.pin);
  }

  onInWay(urgency: Urgency): void {
    const hasChanged = urgency !== this.urgency;
    this.urgency = urgency;
    if (hasChanged && this.pin !== undefined) this.check(this.pin);
  }

  onBroken(): void {
    this.release();
  }

  /** Gives up the compacted history, and cancels the watchers that still need it. */
  release(): void {
    const { history } = this.host;
    if (this.pin !== undefined) history.pins.release(this.pin);
    this.pin = undefined;
    this.timer?.cancel();
    this.host.cancelBelow(history.compactRevision);
  }

  private check(pin: Pin): void {
    const { host } = this;
    this.timer?.cancel();
    // A pause of this member does not count against the clients.
    const nowMs = host.clock.nowMs();
    const elapsedMs = Math.min(nowMs - this.checkedMs, checkIntervalMs.none);
    this.checkedMs = nowMs;
    const { compactRevision } = host.history;
    let needed = Number.POSITIVE_INFINITY;
    for (const watcher of host.blockedWatchers()) {
      if (watcher.nextRevision > compactRevision) continue;
      // The compaction waits for a large revision anyway, as long as the client reads it.
      const isSendingLarge = watcher.stream.pinnedRevision < watcher.nextRevision;
      const blockedMs = isSendingLarge ? 0 : this.blockedMsOf(watcher, elapsedMs);
      const mayBeRescued = this.urgency === 'caller' && watcher.rescuedRevision < compactRevision;
      if (mayBeRescued && blockedMs >= rescueAfterMs) this.rescue(watcher);
      else if (blockedMs < blockedMsMax[this.urgency]) needed = Math.min(needed, watcher.nextRevision);
      // A watcher at the compacted revision loses only the previous key-values of that revision.
      else if (watcher.nextRevision < compactRevision) this.endWait(watcher);
    }
    // The previous key-values are one revision older.
    pin.revision = Math.max(pin.revision, Math.min(needed, host.oldestInCatchUp()) - 1);
    pin.isUsed = true;
    if (pin.revision >= compactRevision) {
      this.release();
      return;
    }
    // No watcher is below the pin, but the cursor of a scan may be.
    host.cancelBelow(pin.revision);
    this.timer = host.clock.setTimer(checkIntervalMs[this.urgency], () => this.check(pin));
  }

  /** Returns for how long the watcher has been blocked. A caller also counts the time before the compaction. */
  private blockedMsOf(watcher: Watcher, elapsedMs: number): number {
    let blocked = this.blocked.get(watcher);
    if (blocked === undefined || watcher.nextRevision > blocked.revision) {
      blocked = { revision: this.host.history.compactRevision, ms: 0 };
      this.blocked.set(watcher, blocked);
    }
    blocked.ms += elapsedMs;
    return this.urgency === 'caller' ? Math.max(blocked.ms, this.checkedMs - watcher.stream.fullSinceMs) : blocked.ms;
  }

  private rescue(watcher: Watcher): void {
    watcher.rescuedRevision = this.host.history.compactRevision;
    this.host.unblock(watcher);
  }

  /** Catch-up moves a watcher to its next event, which may be after the compaction. */
  private endWait(watcher: Watcher): void {
    if (watcher.state.kind === 'blocked' && watcher.state.lacksEvent) this.host.becomeCompacted(watcher);
    else this.host.unblock(watcher);
  }
}
