// Runs a member, and answers each message with what this process has used so far.

import { readFileSync } from 'node:fs';
import { GCProfiler, getHeapStatistics } from 'node:v8';
import { insideOf } from '../start/member-inside.ts';

let bufferBytes = 0;
const counting: ProxyHandler<never> = {
  construct(target, args) {
    if (typeof args[0] === 'number') bufferBytes += args[0];
    else if (ArrayBuffer.isView(args[0])) bufferBytes += args[0].byteLength;
    return Reflect.construct(target, args);
  },
  apply(target, self, args) {
    bufferBytes += args[0];
    return Reflect.apply(target, self, args);
  },
};
for (const name of ['alloc', 'allocUnsafe', 'allocUnsafeSlow'] as const)
  Buffer[name] = new Proxy(Buffer[name] as never, counting);
for (const name of ['Uint8Array', 'ArrayBuffer'] as const)
  globalThis[name] = new Proxy(globalThis[name] as never, counting);

// Nothing may depend on the time: the clock stands still, and long timers never fire.
const { NodeClock } = await import('@quorate/base/node');
const { setTimer } = NodeClock.prototype;
NodeClock.prototype.setTimer = function (delayMs, callback) {
  return setTimer.call(this, delayMs < 500 ? delayMs : 3_600_000, callback);
};
const flags = { 'heartbeat-interval': 5000, 'election-timeout': 50_000, 'backend-batch-interval': '1h' };
const { startQuorate } = await import('../start/start-quorate.ts');
const started = await startQuorate({ dataDir: String(process.argv[2]), flags, quiet: true });
const [member, { clientUrls }] = [insideOf(started), started];
const startMs = Math.ceil(performance.now());
performance.now = () => startMs;

const collections = new GCProfiler();
collections.start();
let collectedBytes = 0;

function totals(): Record<string, number> {
  for (const { beforeGC, afterGC } of collections.stop().statistics)
    collectedBytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize;
  collections.start();
  const [readBytes = 0, writtenBytes = 0, reads = 0, writes = 0] =
    readFileSync('/proc/self/io', 'utf8').match(/\d+/g)?.map(Number) ?? [];
  const heapBytes = collectedBytes + getHeapStatistics().used_heap_size;
  return { systemCalls: reads + writes, readBytes, writtenBytes, bufferBytes, heapBytes };
}

process.on('message', () => void member.store.backend.commit().then(() => process.send?.(totals())));
process.on('disconnect', () => process.exit());
process.send?.(clientUrls);
