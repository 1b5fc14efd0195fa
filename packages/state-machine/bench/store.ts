// node --expose-gc packages/state-machine/bench/store.ts [keys]
// Measures the state machine with a backend in memory. Keys have 20 bytes and values 256 bytes. The entries are equal
// to those of a member.
import type { Init } from '@quorate/api';
import { etcdserverpb } from '@quorate/api';
import { latin1ToBytes, noMetrics, SeededRandom, silentLogger } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { createMemoryBackend } from '@quorate/storage';
import { AlarmStore, Applier, Quota } from '../src/apply/index.ts';
import { AuthStore } from '../src/auth/index.ts';
import { Lessor } from '../src/lease/index.ts';
import { hashKeys, openStore, runTxn } from '../src/mvcc/index.ts';

const count = Number(process.argv[2] ?? 1_000_000);
const clock = new NodeClock();
const random = new SeededRandom(7);
const backend = createMemoryBackend({ clock });
const { InternalRaftRequest, PutRequest, RangeRequest, RequestHeader, RequestOp, TxnRequest } = etcdserverpb;

async function open() {
  const leases = new Lessor({ backend, metrics: noMetrics }, { ttlSecondsMin: 2 });
  const store = await openStore({ backend, clock, random, logger: silentLogger, leases });
  const membership = { setClusterVersion() {}, setAttributes() {}, setDowngrade() {} };
  const auth = new AuthStore({ backend, leases });
  const deps = { store, alarms: new AlarmStore(backend), leases, auth, membership, logger: silentLogger };
  return { store, applier: new Applier({ ...deps, quota: new Quota(() => 0, 0) }, backend.consistentIndex) };
}

/** Casts a result that cannot be an error. */
const successful = <T>(result: T) => result as Exclude<T, string>;

const keyOf = (i: number) => `key/${String(i).padStart(16, '0')}`;
const value = new Uint8Array(256).fill(120);
function putEntry(i: number, header: Init<etcdserverpb.RequestHeader>) {
  const put = PutRequest.create({ key: latin1ToBytes(keyOf(i)), value });
  const bytes = InternalRaftRequest.encode(
    InternalRaftRequest.create({ header: RequestHeader.create({ id: BigInt(i + 1), ...header }), put }),
  );
  return new Uint8Array(bytes);
}

/**
 * Returns the processor time of this process in milliseconds, including the garbage collector's threads. Other
 * processes on the machine do not change it.
 */
function cpuMs() {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

function report(name: string, operations: number, ms: number, cpu: number) {
  const each = (total: number) => ((total * 1000) / operations).toFixed(2).padStart(7);
  console.log(`${name.padEnd(38)} ${each(cpu)} µs of processor each, ${each(ms)} µs by the clock`);
}

function measure(name: string, operations: number, run: () => unknown) {
  const start = performance.now();
  const startCpu = cpuMs();
  run();
  report(name, operations, performance.now() - start, cpuMs() - startCpu);
}

/** Measures how long the event loop was blocked at most while `promise` was pending. */
async function measureLoop<Result>(name: string, promise: Promise<Result>) {
  let longest = 0;
  let done = false;
  let last = performance.now();
  const start = last;
  const startCpu = cpuMs();
  promise.then(() => {
    done = true;
  });
  while (!done) {
    await new Promise((resolve) => setImmediate(resolve));
    const now = performance.now();
    longest = Math.max(longest, now - last);
    last = now;
  }
  console.log(
    `${name.padEnd(38)} ${(last - start).toFixed(0)} ms, ${(cpuMs() - startCpu).toFixed(0)} ms of processor, longest turn ${longest.toFixed(1)} ms`,
  );
  return promise;
}

let { store, applier } = await open();
const batch = 20_000;

function applyPuts(name: string, operations: number, pick: (i: number) => number, header = {}) {
  let ms = 0;
  let cpu = 0;
  for (let done = 0; done < operations; done += batch) {
    const entries = [];
    for (let i = 0; i < Math.min(batch, operations - done); i++) {
      entries.push({ index: applier.appliedIndex + 1 + i, term: 1, data: putEntry(pick(done + i), header) });
    }
    const start = performance.now();
    const startCpu = cpuMs();
    for (const entry of entries) applier.apply(entry);
    ms += performance.now() - start;
    cpu += cpuMs() - startCpu;
  }
  report(name, operations, ms, cpu);
}

globalThis.gc?.();
const before = process.memoryUsage().rss;
applyPuts('put, new keys in random order', count, (i) => (i * 7919) % count);
globalThis.gc?.();
const rss = process.memoryUsage().rss - before;
console.log(
  `rss with ${count} keys: ${(rss / 1048576).toFixed(0)} MiB, ${(rss / count).toFixed(0)} bytes a key with its record`,
);
applyPuts('put, one of 1000 keys', 200_000, (i) => (i * 31) % 1000);
// `PutEntry` does not read a header with further fields.
applyPuts('the same with the generated codec', 200_000, (i) => (i * 31) % 1000, { authRevision: 1 });
applyPuts('put, any existing key', 200_000, (i) => (i * 104729) % count);

const gets = Array.from({ length: 100_000 }, (_, i) =>
  RangeRequest.create({ key: latin1ToBytes(keyOf((i * 104729) % count)) }),
);
measure('get, any key', gets.length, () => {
  for (const request of gets) if (successful(store.range(request)).count !== 1) throw new Error('missing');
});
const hot = gets.slice(0, 1000);
measure('get, one of 1000 keys', 200_000, () => {
  for (let i = 0; i < 200; i++)
    for (const request of hot) if (successful(store.range(request)).count !== 1) throw new Error('missing');
});
const prefix = (i: number) =>
  RangeRequest.create({ key: latin1ToBytes(keyOf(i)), rangeEnd: latin1ToBytes(keyOf(i + 100)) });
const ranges = Array.from({ length: 2000 }, (_, i) => prefix((i * 7001) % (count - 100)));
measure('range of 100 keys', ranges.length, () => {
  for (const request of ranges) if (successful(store.range(request)).kvs.length !== 100) throw new Error('missing');
});
measure('range limit 10 with count', ranges.length, () => {
  for (const request of ranges) {
    if (successful(store.range({ ...request, limit: 10, rangeEnd: new Uint8Array(1) })).kvs.length !== 10)
      throw new Error('missing');
  }
});
measure('range limit 10 from the end', ranges.length, () => {
  for (const request of ranges) {
    const backward = { ...request, limit: 10, sortOrder: 2, key: new Uint8Array(1) };
    if (successful(store.range(backward)).kvs.length !== 10) throw new Error('missing');
  }
});
measure('count an interval', ranges.length, () => {
  for (const request of ranges) store.range({ ...request, countOnly: true, rangeEnd: new Uint8Array(1) });
});
const txns = Array.from({ length: 50_000 }, (_, i) => {
  const key = latin1ToBytes(keyOf((i * 104729) % count));
  const compare = etcdserverpb.Compare.create({ key, target: 2, result: 1, modRevision: 1 });
  const success = [RequestOp.create({ requestPut: PutRequest.create({ key, value }) })];
  const failure = [RequestOp.create({ requestRange: RangeRequest.create({ key }) })];
  return TxnRequest.create({ compare: [compare], success, failure });
});
measure('txn of compare and put', txns.length, () => {
  for (const txn of txns) if (successful(runTxn(store, txn)).succeeded !== true) throw new Error('compare failed');
});

const everything = RangeRequest.create({ key: new Uint8Array(1), rangeEnd: new Uint8Array(1) });
const reader = successful(store.openRange(everything));
let longestStep = 0;
measure('range of all in steps of 5000', count, () => {
  for (let done = false; !done;) {
    const start = performance.now();
    done = reader.step(5000);
    longestStep = Math.max(longestStep, performance.now() - start);
  }
});
console.log(`longest step ${longestStep.toFixed(1)} ms, ${reader.result.kvs.length} keys`);
reader.close();

const compacting = store.compact(store.currentRevision).physical;
await measureLoop('compaction of 450000 revisions', compacting);
await measureLoop('hash of the keys', hashKeys(store, 0));
store.close();
({ store, applier } = await measureLoop('restore', open()));
if (store.keyCount !== count) throw new Error('keys lost');
