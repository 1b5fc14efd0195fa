// Measures the sorted map of a mirror:
// `node packages/client/bench/mirror.ts [KEYS]`, after a build.
import { SortedEntries } from '../src/keys/sorted-entries.ts';

const count = Number(process.argv[2] ?? 1_000_000);
const entries: SortedEntries<number> = new SortedEntries();
const keyOf = (i: number) => `registry/pods/${(Math.imul(i, 0x9e37_79b1) >>> 0).toString(36)}`;

function measure(what: string, times: number, run: (i: number) => void) {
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
