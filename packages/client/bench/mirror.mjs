// Measures the sorted map of a mirror:
// `node packages/client/bench/mirror.mjs [KEYS]`, after a build.
import { SortedEntries } from '../dist/keys/sorted-entries.js';

const count = Number(process.argv[2] ?? 1_000_000);
/** @type {SortedEntries<number>} */
const entries = new SortedEntries();
const keyOf = (/** @type {number} */ i) => `registry/pods/${(Math.imul(i, 0x9e37_79b1) >>> 0).toString(36)}`;

/** @param {string} what @param {number} times @param {(i: number) => void} run */
function measure(what, times, run) {
  const startMs = performance.now();
  for (let i = 0; i < times; i++) run(i);
  console.log(`${what.padEnd(24)} ${(((performance.now() - startMs) * 1000) / times).toFixed(2).padStart(8)} µs`);
}

measure('insert', count, (i) => entries.set(keyOf(i), i));
measure('get', count, (i) => entries.get(keyOf(i)));
measure('change', count, (i) => entries.set(keyOf(i), -i));
measure('range of 100', 10_000, (i) => {
  let left = 100;
  for (const _entry of entries.range(keyOf(i))) if (--left === 0) break;
});
measure('delete', count, (i) => entries.delete(keyOf(i)));
