import { type Signal, signal } from '@preact/signals';
import type { Sizes } from '@quorate/api';
import type { ByteString } from '../../gateway/bytes.ts';
import type { Gateway } from '../../gateway/gateway.ts';
import { rowId } from './key-tree.ts';

/** A member returns the sizes of at most this number of entries of a folder, which are the largest ones. */
const entriesMax = 1_000;

/** The sizes of the folders and keys in a tree. The member reads all records of a folder to measure it. */
export class TreeSizes {
  /** The sizes by the id of the row. */
  readonly sizes: Signal<ReadonlyMap<string, Sizes>> = signal(new Map());
  readonly pending: Signal<number> = signal(0);
  readonly error: Signal<unknown> = signal(undefined);
  private readonly gateway: Gateway;
  private readonly separator: ByteString;
  private readonly requested = new Set<ByteString>();
  private readonly controller = new AbortController();
  private queue: Promise<void> = Promise.resolve();

  constructor(gateway: Gateway, separator: ByteString) {
    this.gateway = gateway;
    this.separator = separator;
  }

  /** Measures the entries of a folder once. The folders take turns, so that the tree keeps its connections. */
  measure(prefix: ByteString): void {
    if (this.requested.has(prefix)) return;
    this.requested.add(prefix);
    this.pending.value++;
    this.queue = this.queue
      .then(() => this.read(prefix))
      .catch((error: unknown) => {
        this.error.value = error;
      })
      .then(() => void this.pending.value--);
  }

  stop(): void {
    this.controller.abort();
  }

  private async read(prefix: ByteString): Promise<void> {
    if (this.error.peek() !== undefined) return;
    const request = { prefix: btoa(prefix), separator: this.separator, limit: entriesMax };
    const { total, entries } = await this.gateway.call('quorate/sizes', request, { signal: this.controller.signal });
    const sizes = new Map(this.sizes.peek()).set(rowId('folder', prefix), total);
    for (const entry of entries) sizes.set(rowId(entry.isFolder ? 'folder' : 'key', atob(entry.key)), entry);
    this.sizes.value = sizes;
  }
}
