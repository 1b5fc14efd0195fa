// This script measures one case in its own process, so that the heap and the compiled code of other cases have no
// effect. It prints one line of JSON: the nanoseconds per operation, as CPU time of all threads and as elapsed time, or
// the bytes per operation.
//   node --expose-gc run-case.ts NAME [--time MS] [--allocations]
// To profile: node --cpu-prof run-case.ts NAME --time 5000 (or --heap-prof).
import { parseArgs } from 'node:util';
import { type Case, cases, type State } from './cases.ts';

/** After this CPU time, the compiler has optimized most of the code. */
const warmUpMs = 1000;
const allocationRuns = 15;

function cpuNs() {
  const { user, system } = process.cpuUsage();
  return (user + system) * 1000;
}

/** Runs the garbage collector, if Node runs with --expose-gc. */
const collect = () => globalThis.gc?.();

function warmUp({ prepare, run }: State) {
  const end = cpuNs() + warmUpMs * 1e6;
  while (cpuNs() < end) {
    prepare?.();
    run();
  }
}

/** Runs the case until it has used `budgetMs` of timed CPU time, or until five times as much time has elapsed. */
function measure({ operations, prepare, run }: State, budgetMs: number) {
  let cpu = 0;
  let clock = 0;
  let done = 0;
  const end = performance.now() + 5 * budgetMs;
  do {
    prepare?.();
    const cpuStart = cpuNs();
    const clockStart = performance.now();
    run();
    clock += performance.now() - clockStart;
    cpu += cpuNs() - cpuStart;
    done += operations;
  } while (cpu < budgetMs * 1e6 && performance.now() < end);
  return { cpuNs: cpu / done, clockNs: (clock * 1e6) / done };
}

function median(values: number[]) {
  return values.sort((a, b) => a - b)[values.length >> 1] ?? 0;
}

/**
 * Measures the growth of the heap per operation. A run must not allocate more than the capacity of the new space.
 */
function measureAllocations({ operations, prepare, run }: State) {
  const grown = [];
  for (let i = 0; i < allocationRuns; i++) {
    prepare?.();
    collect();
    const before = process.memoryUsage();
    const start = process.memoryUsage();
    run();
    const end = process.memoryUsage();
    // The memory that memoryUsage() itself allocates is subtracted.
    grown.push(end.heapUsed - start.heapUsed - (start.heapUsed - before.heapUsed));
  }
  return { bytes: Math.max(0, median(grown)) / operations };
}

function liveBytes() {
  collect();
  collect();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

function measureHeap({ count, make }: NonNullable<Case['heap']>) {
  make();
  const before = liveBytes();
  const made = make();
  const bytes = (liveBytes() - before) / count;
  return made.length === count ? { bytes } : undefined;
}

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: { time: { type: 'string', default: '300' }, allocations: { type: 'boolean', default: false } },
});
const chosen = cases.find(({ name }) => name === positionals[0]);

function result() {
  if (chosen?.heap !== undefined) return measureHeap(chosen.heap);
  const state = chosen?.make?.();
  if (state === undefined) throw new Error(`no such case; there are: ${cases.map(({ name }) => name).join(', ')}`);
  const budgetMs = Number(options.time);
  warmUp(state);
  return options.allocations ? measureAllocations(state) : measure(state, budgetMs);
}

console.log(JSON.stringify(result()));
