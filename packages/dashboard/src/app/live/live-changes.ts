import { type Signal, signal } from '@preact/signals';
import type { ByteString } from '../../gateway/bytes.ts';
import type { Gateway } from '../../gateway/gateway.ts';
import { type KeyChange, watch } from '../../gateway/watch.ts';
import { keepNewest } from '../shell/newest.ts';

export interface TimedChange extends KeyChange {
  readonly id: number;
  readonly time: Date;
}

export type WatchState =
  | { readonly status: 'connecting' | 'watching' | 'interrupted' }
  | { readonly status: 'failed'; readonly error: unknown };

const bytesOf = ({ current, previous }: KeyChange): number =>
  current.key.length + current.value.length + (previous?.value.length ?? 0);

/** The latest changes under a prefix, the newest first. */
export class LiveChanges {
  readonly state: Signal<WatchState> = signal({ status: 'connecting' });
  readonly changes: Signal<readonly TimedChange[]> = signal([]);
  /** While the list is paused, new changes wait here and are only counted. */
  readonly waiting: Signal<readonly TimedChange[]> = signal([]);
  readonly isPaused: Signal<boolean> = signal(false);
  /** Whether older changes were dropped. */
  readonly isTruncated: Signal<boolean> = signal(false);
  private readonly gateway: Gateway;
  private readonly prefix: ByteString;
  private lastId = 0;

  constructor(gateway: Gateway, prefix: ByteString) {
    this.gateway = gateway;
    this.prefix = prefix;
  }

  async run(signal: AbortSignal): Promise<void> {
    try {
      await watch(this.gateway, this.prefix, {
        withPrevious: true,
        signal,
        onOpen: () => this.setState({ status: 'watching' }),
        onInterrupted: () => this.setState({ status: 'interrupted' }),
        onChanges: (changes) => this.add(changes),
      });
    } catch (error) {
      if (!signal.aborted) this.setState({ status: 'failed', error });
    }
  }

  setPaused(isPaused: boolean): void {
    this.isPaused.value = isPaused;
    if (isPaused) return;
    this.prepend(this.changes, this.waiting.value);
    this.waiting.value = [];
  }

  clear(): void {
    this.isTruncated.value = false;
    this.changes.value = [];
    this.waiting.value = [];
  }

  private setState(state: WatchState): void {
    this.state.value = state;
  }

  private add(changes: readonly KeyChange[]): void {
    const time = new Date();
    const target = this.isPaused.value ? this.waiting : this.changes;
    const timed = changes.map((change) => ({ ...change, id: ++this.lastId, time })).reverse();
    this.prepend(target, timed);
  }

  private prepend(target: Signal<readonly TimedChange[]>, changes: readonly TimedChange[]): void {
    const all = [...changes, ...target.value];
    target.value = keepNewest(all, bytesOf);
    if (target.value.length < all.length) this.isTruncated.value = true;
  }
}
