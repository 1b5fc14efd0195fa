// Measures the cost of a write and a read with a full cache. Run: node packages/proxy/bench/range-cache.ts (after a
// build).
import { utf8ToBytes } from '@quorate/base';
import { defaultRangeCacheLimits, RangeCache } from '../src/range-cache.ts';

const none = new Uint8Array(0);
const response = new Uint8Array(100);
const keys = Array.from({ length: defaultRangeCacheLimits.entriesMax }, (_, i) => `key-${String(i).padStart(6, '0')}`);

/** @param isInterval true for a cache of intervals with ten keys, false for single keys */
function measure(isInterval: boolean) {
  const cache = new RangeCache();
  const ranges = keys.map((key, i) => ({
    key: utf8ToBytes(key),
    rangeEnd: isInterval ? utf8ToBytes(keys[Math.min(i + 10, keys.length - 1)] as string) : none,
  }));
  const read = (i: number) => {
    const at = i % keys.length;
    const range = ranges[at] as (typeof ranges)[number];
    cache.store(cache.begin(keys[at] as string, range), response, 0);
  };
  for (let i = 0; i < keys.length; i++) read(i);
  const otherKey = { key: utf8ToBytes('other'), rangeEnd: none };
  return [time(() => cache.invalidate(otherKey)), time(read)];
}

/** @returns user CPU time per run */
function time(run: (i: number) => void): string {
  const runs = 50_000;
  for (let i = 0; i < runs; i++) run(i);
  const start = process.cpuUsage();
  for (let i = 0; i < runs; i++) run(i);
  return `${(process.cpuUsage(start).user / runs).toFixed(2)} µs`;
}

for (const isInterval of [false, true]) {
  const [write, read] = measure(isInterval);
  console.log(`${keys.length} ${isInterval ? 'intervals' : 'single keys'}: ${write} a write, ${read} a read`);
}
