import { constants, type PerformanceNodeEntry, PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8';
import type { MetricsRegistry } from '@quorate/telemetry';

const collectionBounds = [0.001, 0.01, 0.1, 1, 2, 5];
const collectionKinds = new Map([
  [constants.NODE_PERFORMANCE_GC_MINOR, 'minor'],
  [constants.NODE_PERFORMANCE_GC_MAJOR, 'major'],
  [constants.NODE_PERFORMANCE_GC_INCREMENTAL, 'incremental'],
  [constants.NODE_PERFORMANCE_GC_WEAKCB, 'weakcb'],
]);

/**
 * Registers the metrics of the heap and the garbage collector, with the names, labels and bounds of prom-client.
 * @returns a function that stops the measurement
 */
export function monitorHeap(metrics: MetricsRegistry): () => void {
  metrics.onScrape(() => showHeap(metrics));
  const help = 'The pauses of the garbage collector, by kind: minor, major, incremental or weakcb.';
  const pausesOf = (kind: string) => metrics.histogram('nodejs_gc_duration_seconds', help, collectionBounds, { kind });
  const pauses = new Map([...collectionKinds].map(([code, kind]) => [code, pausesOf(kind)]));
  const observer = new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) {
      const { kind }: { kind: number } = (entry as PerformanceNodeEntry).detail;
      // Later releases of V8 have a second collector for young objects.
      (pauses.get(kind) ?? pausesOf('minor')).observe(entry.duration / 1000);
    }
  });
  observer.observe({ entryTypes: ['gc'] });
  return () => observer.disconnect();
}

function showHeap(metrics: MetricsRegistry): void {
  const heap = getHeapStatistics();
  metrics.gauge('nodejs_heap_size_total_bytes', 'The size of the heap.').set(heap.total_heap_size);
  metrics.gauge('nodejs_heap_size_used_bytes', 'The part of the heap that is in use.').set(heap.used_heap_size);
  metrics.gauge('nodejs_external_memory_bytes', 'The size of the buffers outside the heap.').set(heap.external_memory);
  for (const one of getHeapSpaceStatistics()) {
    const labels = { space: one.space_name.replace(/_space$/, '') };
    const show = (part: string, bytes: number) =>
      metrics
        .gauge(`nodejs_heap_space_size_${part}_bytes`, `The ${part} size of a space of the heap.`, labels)
        .set(bytes);
    show('total', one.space_size);
    show('used', one.space_used_size);
    show('available', one.space_available_size);
  }
}
