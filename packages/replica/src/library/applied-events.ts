import { attempt, copyBytes } from '@quorate/base';
import type { Applied, Codec } from './api.ts';
import type { Item } from './format/items.ts';
import { decodeValue, loadResult, type StoredResult } from './format/values.ts';
import { checkType } from './settings.ts';

type Listener = (applied: Applied) => void;

/** Tells the user's listeners of each change of the machine. Each listener gets copies of its own. */
export class AppliedEvents {
  private readonly codec: Codec;
  private readonly subscriptions = new Set<{ readonly listener: Listener }>();

  constructor(codec: Codec) {
    this.codec = codec;
  }

  on(listener: Listener): () => void {
    checkType('a listener', listener, 'function');
    const subscription = { listener };
    this.subscriptions.add(subscription);
    return () => void this.subscriptions.delete(subscription);
  }

  applied({ tag, bytes }: Item, position: number, stored: StoredResult): void {
    if (this.subscriptions.size === 0) return;
    const item = { tag, bytes: copyBytes(bytes) };
    this.emit(() => ({
      kind: 'command',
      position,
      command: decodeValue(this.codec, item, 'command'),
      result: this.resultOf(stored),
    }));
  }

  restored(position: number): void {
    this.emit(() => ({ kind: 'snapshot', position }));
  }

  /** Only the caller of `propose` gets the error of a result that cannot be copied. */
  private resultOf(stored: StoredResult): unknown {
    return attempt(() => loadResult(this.codec, stored));
  }

  /** A listener may throw or call the replica, so it does not run inside the loop. */
  private emit(describe: () => Applied): void {
    for (const subscription of this.subscriptions) {
      void Promise.resolve().then(() => this.subscriptions.has(subscription) && subscription.listener(describe()));
    }
  }
}
