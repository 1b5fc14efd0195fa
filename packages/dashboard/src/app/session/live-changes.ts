import { type Signal, signal } from '@preact/signals';
import { type ByteString, prefixEnd } from '../../gateway/bytes.ts';
import { ifPermitted, isFailure } from '../../gateway/errors.ts';
import type { Gateway } from '../../gateway/gateway.ts';
import { countKeys } from '../../gateway/keys.ts';
import { type KeyRange, rangesWithin, readableRanges } from '../../gateway/readable-ranges.ts';
import { type KeyChange, watch } from '../../gateway/watch.ts';
import { keepNewest } from './newest.ts';

export interface TimedChange extends KeyChange {
  readonly id: number;
  readonly time: Date;
}

export type TypeFilter = 'all' | 'put' | 'delete';

export type WatchState =
  | { readonly status: 'connecting' | 'watching' | 'noLeader' }
  | { readonly status: 'interrupted' | 'failed'; readonly error: unknown };

/** A watch that cannot use a WebSocket occupies one of the six HTTP/1 connections that a browser opens to a server. */
export const watchesMax = 4;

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
  /** The number of ranges below the prefix that a restricted user may read. */
  readonly rangeCount: Signal<number> = signal(1);
  /** Changes before this revision were compacted while the watch was interrupted; 0 if none were. */
  readonly gapRevision: Signal<number> = signal(0);
  /** The list shows only the keys that contain this text, and only the changes of this type. */
  readonly text: Signal<string> = signal('');
  readonly type: Signal<TypeFilter> = signal('all');
  readonly prefix: ByteString;
  private readonly gateway: Gateway;
  private readonly watched = new Set<KeyRange>();
  private lastId = 0;

  constructor(gateway: Gateway, prefix: ByteString) {
    this.gateway = gateway;
    this.prefix = prefix;
  }

  async run(signal: AbortSignal): Promise<void> {
    const whole = { key: this.prefix, end: prefixEnd(this.prefix) };
    const failure = new AbortController();
    signal.addEventListener('abort', () => failure.abort());
    try {
      await this.watchRange(whole, signal).catch(async (error: unknown) => {
        if (!isFailure(error, 'permission')) throw error;
        // A cluster may deny a watch without asking for a login. A read asks for one.
        const isAllowed = (await ifPermitted(countKeys(this.gateway, this.prefix))) !== undefined;
        const readable = isAllowed ? [whole] : await readableRanges(this.gateway, signal);
        const ranges = rangesWithin(readable ?? [], whole);
        if (ranges.length === 0) throw error;
        this.rangeCount.value = ranges.length;
        await Promise.all(ranges.slice(0, watchesMax).map((range) => this.watchRange(range, failure.signal)));
      });
    } catch (error) {
      failure.abort();
      if (!signal.aborted) this.setState({ status: 'failed', error });
    }
  }

  private watchRange(range: KeyRange, signal: AbortSignal): Promise<void> {
    return watch(this.gateway, range.key, {
      end: range.end,
      withPrevious: true,
      signal,
      onOpen: () => {
        this.watched.add(range);
        if (this.watched.size >= Math.min(watchesMax, this.rangeCount.value)) this.setState({ status: 'watching' });
      },
      onInterrupted: (error) => {
        this.watched.delete(range);
        this.setState(isFailure(error, 'noLeader') ? { status: 'noLeader' } : { status: 'interrupted', error });
      },
      onCompacted: (revision) => {
        this.gapRevision.value = revision;
      },
      onChanges: (changes) => this.add(changes),
    });
  }

  setPaused(isPaused: boolean): void {
    this.isPaused.value = isPaused;
    if (isPaused) return;
    this.prepend(this.changes, this.waiting.value);
    this.waiting.value = [];
  }

  clear(): void {
    this.isTruncated.value = false;
    this.gapRevision.value = 0;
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
