import type { Timer } from '@quorate/base';
import type { ByteString } from '../../gateway/bytes.ts';
import type { Gateway } from '../../gateway/gateway.ts';
import { pageClock } from '../../gateway/page-clock.ts';
import { LiveChanges } from './live-changes.ts';

/** The watch of a list continues for this time after the user has left the view. */
const keptMs = 10 * 60_000;

interface Kept {
  readonly changes: LiveChanges;
  readonly controller: AbortController;
}

/** Keeps the last list of the view "Live", so that the user can follow a link and come back. */
export class KeptChanges {
  private readonly gateway: Gateway;
  private kept: Kept | undefined;
  private timer: Timer | undefined;

  constructor(gateway: Gateway) {
    this.gateway = gateway;
    gateway.signal.addEventListener('abort', () => this.drop());
  }

  /** Returns the list of a prefix, which replaces the list of any other prefix. */
  enter(prefix: ByteString): LiveChanges {
    this.timer?.cancel();
    if (this.kept?.changes.prefix === prefix && this.kept.changes.state.peek().status !== 'failed')
      return this.kept.changes;
    this.drop();
    this.kept = { changes: new LiveChanges(this.gateway, prefix), controller: new AbortController() };
    this.kept.changes.run(this.kept.controller.signal);
    return this.kept.changes;
  }

  leave(): void {
    if (this.kept !== undefined) this.timer = pageClock.setTimer(keptMs, () => this.drop());
  }

  private drop(): void {
    this.timer?.cancel();
    this.kept?.controller.abort();
    this.kept = undefined;
  }
}
