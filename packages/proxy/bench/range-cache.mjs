// Measures the cost of a write and a read with a full cache. Run: node packages/proxy/bench/range-cache.mjs (after a
// build).
import { utf8ToBytes } from '@quorate/base';
import { defaultRangeCacheLimits, RangeCache } from '../dist/range-cache.js';

const none = new Uint8Array(0);
const response = new Uint8Array(100);
const keys = Array.from({ length: defaultRangeCacheLimits.entriesMax }, (_, i) => `key-${String(i).padStart(6, '0')}`);

/** @param {boolean} isInterval true for a cache of intervals with ten keys, false for single keys */
function measure(isInterval) {
  const cache = new RangeCache();
  const ranges = keys.map((key, i) => ({
    key: utf8ToBytes(key),
    rangeEnd: isInterval ? utf8ToBytes(/** @type {string} */ (keys[Math.min(i + 10, keys.length - 1)])) : none,
  }));
  const read = (/** @type {number} */ i) => {
    const at = i % keys.length;
    const range = /** @type {(typeof ranges)[number]} */ (ranges[at]);
    cache.store(cache.begin(/** @type {string} */ (keys[at]), range), response, 0);
  };
  for (let i = 0; i < keys.length; i++) read(i);
  const otherKey = { key: utf8ToBytes('other'), rangeEnd: none };
  return [time(() => cache.invalidate(otherKey)), time(read)];
}

/** @param {(i: number) => void} run @returns {string} user CPU time per run */
function time(run) {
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
