import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { v8WithSharedLimit } from './old-buffers.ts';

/** Returns the peak MiB of buffers that die in the old generation, if the collections seem to have this interval. */
function peakOfLoad(msPerCollection: number): number {
  const program = `
    import { setTimeout } from 'node:timers/promises';
    import { collectOldBuffers } from ${JSON.stringify(new URL('./old-buffers.js', import.meta.url).href)};
    let [collections, peak] = [0, 0];
    Object.defineProperty(PerformanceEntry.prototype, 'startTime', { get: () => collections++ * ${msPerCollection} });
    collectOldBuffers();
    const kept = [];
    for (let turn = 0; turn < 1200; turn++) {
      kept[turn % 8] = [new ArrayBuffer(256 * 1024), new Array(8000).fill(turn)];
      for (let i = 0; i < 20; i++) kept[8] = new Array(8000).fill(i);
      peak = Math.max(peak, process.memoryUsage().arrayBuffers);
      await setTimeout();
    }
    process.stdout.write(String(peak / 2 ** 20));`;
  // Without other threads, the length of a collection does not depend on the load of the machine.
  const flags = [
    '--max-semi-space-size=1',
    '--initial-old-space-size=128',
    '--single-threaded-gc',
    '--input-type=module',
  ];
  return Number(execFileSync(process.execPath, [...flags, '-e', program], { encoding: 'utf8' }));
}

test('old buffers are freed early, unless full collections are frequent', () => {
  const [rare, frequent] = [peakOfLoad(1000), peakOfLoad(0)];
  assert.ok(rare < 48 && frequent > 56, `${rare} and ${frequent} MiB`);
  // Where V8 has the flag, frequent collections are even late.
  assert.ok(frequent < 192 && frequent > 96 === v8WithSharedLimit.test(process.versions.v8), `${frequent} MiB`);
});
