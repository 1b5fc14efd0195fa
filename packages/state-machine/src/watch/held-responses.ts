import { Fifo } from '@quorate/base';
import type { Watcher } from './watcher.ts';

/** Counts the events that all streams together hold. */
export interface HeldBudget {
  bytes: number;
  readonly bytesMax: number;
}

/** One response, or all its fragments. */
export interface HeldResponse {
  /** It is undefined for a response without events. */
  readonly watcher: Watcher | undefined;
  readonly parts: readonly (readonly [head: Uint8Array, body: Uint8Array])[];
}

/** A stream can hold this share of the budget only so that its watchers can share a scan. */
const sharingShare = 1 / 16;

const bytesOf = ({ watcher, parts }: HeldResponse): number =>
  watcher === undefined ? 0 : parts.reduce((sum, [head, body]) => sum + head.length + body.length, 0);

/**
 * Holds the responses of a stream while its output is full. They have events in only two cases:
 *
 * - If the stream has several watchers, it holds one response for each. A scan has a response for many of them at once,
 *   and would otherwise read the history again for each few that fit into the output.
 * - In a *rescue*, the stream holds the events that a compaction is about to delete.
 */
export class HeldResponses {
  /** Counts the responses without events. */
  controlCount = 0;
  private readonly budget: HeldBudget;
  private readonly queue = new Fifo<HeldResponse>();
  private bytes = 0;

  constructor(budget: HeldBudget) {
    this.budget = budget;
  }

  /** Tells whether a response of catch-up that begins with this revision may wait here. */
  accepts(watcher: Watcher, revision: number, isShared: boolean): boolean {
    const { bytes, bytesMax } = this.budget;
    if (bytes >= bytesMax) return false;
    if (revision <= watcher.rescuedRevision) return true;
    return isShared && this.bytes < sharingShare * bytesMax && bytes < bytesMax / 2;
  }

  push(response: HeldResponse): void {
    this.queue.push(response);
    this.count(response, 1);
  }

  shift(): HeldResponse | undefined {
    const response = this.queue.shift();
    if (response !== undefined) this.count(response, -1);
    return response;
  }

  /** Frees the events of a watcher that has fallen behind a compaction. Its client must read all keys again anyway. */
  removeEventsOf(watcher: Watcher): void {
    // A progress response promises the events before it, so those stay.
    let laterControls = this.controlCount;
    for (let left = watcher.heldResponses > 0 ? this.queue.length : 0; left > 0; left--) {
      const response = this.shift() as HeldResponse;
      if (response.watcher === undefined) laterControls--;
      if (response.watcher !== watcher || laterControls > 0) this.push(response);
    }
  }

  clear(): void {
    while (this.shift() !== undefined);
  }

  private count(response: HeldResponse, sign: 1 | -1): void {
    const bytes = sign * bytesOf(response);
    this.bytes += bytes;
    this.budget.bytes += bytes;
    if (response.watcher === undefined) this.controlCount += sign;
    else response.watcher.heldResponses += sign;
  }
}
