import type { FieldTable } from '@quorate/api';
import { latin1FromBytes } from '@quorate/base';
import { SharedWatch, type SharedWatchDeps, type WatchParameters } from './shared-watch.ts';

/** Finds the shared watch for a set of parameters. */
export class WatchPool {
  private readonly deps: SharedWatchDeps;
  private readonly watches = new Map<string, SharedWatch>();
  private privateCount = 0;
  /** The sum of the responses that sessions have sent to full streams. */
  lagBytes = 0;

  constructor(deps: Omit<SharedWatchDeps, 'onEnded'>) {
    this.deps = { ...deps, onEnded: (watch) => this.remove(watch) };
  }

  /** Returns the number of watches at the servers. */
  get size(): number {
    return this.watches.size + this.privateCount;
  }

  find(parameters: WatchParameters): SharedWatch | undefined {
    return this.watches.get(nameOf(parameters));
  }

  /** Opens the shared watch for these parameters. There must be none yet. */
  open(parameters: WatchParameters, startRevision: number): SharedWatch {
    const watch = new SharedWatch(this.deps, parameters, startRevision);
    this.watches.set(nameOf(parameters), watch);
    return watch;
  }

  /** Opens a watch for a single watcher that is new, or that needs earlier events than the shared watch delivers. */
  openPrivate(parameters: WatchParameters, startRevision: number): SharedWatch {
    this.privateCount++;
    return new SharedWatch(this.deps, parameters, startRevision);
  }

  private remove(watch: SharedWatch): void {
    const name = nameOf(watch.parameters);
    if (this.watches.get(name) === watch) this.watches.delete(name);
    else this.privateCount--;
  }
}

function nameOf(parameters: WatchParameters): string {
  const { key, rangeEnd, prevKv, progressNotify, fragment, filters, metadata } = parameters;
  const range = { key: latin1FromBytes(key), rangeEnd: latin1FromBytes(rangeEnd) };
  const parts: FieldTable<WatchParameters, unknown> = { ...range, prevKv, progressNotify, fragment, filters, metadata };
  return JSON.stringify(Object.values(parts));
}
