import { type Signal, signal } from '@preact/signals';
import type { Sizes } from '@quorate/api';
import type { ByteString } from '../../gateway/bytes.ts';
import type { Gateway, GatewayCalls } from '../../gateway/gateway.ts';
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
  /** The last result for each folder, with the newest last. A result replaces the sizes of deleted keys. */
  private readonly folders = new Map<ByteString, ReadonlyMap<string, Sizes>>();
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
      .then(() => this.read(prefix, this.gateway))
      .catch((error: unknown) => {
        this.error.value = error;
      })
      .then(() => void this.pending.value--);
  }

  /** Measures a folder again if it was measured before. The old sizes stay until the response arrives. */
  async remeasure(prefix: ByteString, gateway: GatewayCalls): Promise<void> {
    await this.queue;
    if (this.requested.has(prefix)) await this.read(prefix, gateway);
  }

  stop(): void {
    this.controller.abort();
  }

  private async read(prefix: ByteString, gateway: GatewayCalls): Promise<void> {
    if (this.error.peek() !== undefined) return;
    const request = { prefix: btoa(prefix), separator: this.separator, limit: entriesMax };
    const { total, entries } = await gateway.call('quorate/sizes', request, { signal: this.controller.signal });
    const found = new Map<string, Sizes>();
    for (const entry of entries) found.set(rowId(entry.isFolder ? 'folder' : 'key', atob(entry.key)), entry);
    this.folders.delete(prefix);
    this.folders.set(prefix, found.set(rowId('folder', prefix), total));
    this.sizes.value = new Map([...this.folders.values()].flatMap((sizes) => [...sizes]));
  }
}
