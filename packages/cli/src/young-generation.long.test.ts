import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';

/** Returns the MiB of the young generation after a load whose collections seem to have this interval. */
function sizeAfterLoad(msPerCollection: number): number {
  const program = `
    import { once } from 'node:events';
    import { Worker } from 'node:worker_threads';
    import { setImmediate } from 'node:timers/promises';
    import { getHeapSpaceStatistics } from 'node:v8';
    import { limitYoungGeneration } from ${JSON.stringify(new URL('./young-generation.js', import.meta.url).href)};
    let collections = 0;
    const { PerformanceEntry } = globalThis;
    Object.defineProperty(PerformanceEntry.prototype, 'startTime', { get: () => collections++ * ${msPerCollection} });
    limitYoungGeneration();
    await once(new Worker('', { eval: true, execArgv: [] }), 'exit');
    const kept = [];
    for (let turn = 0; turn < 1000; turn++) {
      for (let i = 0; i < 5000; i++) kept[(turn % 10) * 5000 + i] = { turn };
      await setImmediate();
    }
    process.stdout.write(String(getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space').space_size / 2 ** 20));`;
  const flags = ['--max-semi-space-size=32', '--input-type=module'];
  return Number(execFileSync(process.execPath, [...flags, '-e', program], { encoding: 'utf8' }));
}

test('the young generation grows only when collections are frequent, also after the start of a worker thread', () => {
  const [rare, frequent] = [sizeAfterLoad(1000), sizeAfterLoad(10)];
  assert.ok(rare <= 8 && frequent >= 16, `${rare} and ${frequent} MiB`);
});
