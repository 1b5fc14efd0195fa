import { constants, type PerformanceEntry, PerformanceObserver } from 'node:perf_hooks';

export interface Collection {
  readonly startMs: number;
  readonly isFull: boolean;
}

/** Calls the listener after each turn of the event loop in which V8 has collected garbage. */
export function observeCollections(listener: (collections: readonly Collection[]) => void): void {
  const collectionOf = ({ startTime, detail }: PerformanceEntry & { readonly detail?: unknown }): Collection => ({
    startMs: startTime,
    isFull: (detail as { kind: number }).kind === constants.NODE_PERFORMANCE_GC_MAJOR,
  });
  new PerformanceObserver((list) => listener(list.getEntries().map(collectionOf))).observe({ entryTypes: ['gc'] });
}
