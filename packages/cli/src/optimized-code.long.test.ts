import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { describe, test } from 'node:test';
import { promisify } from 'node:util';
import { v8WithFlag } from './optimized-code.ts';

const moduleUrl = (name: string) => JSON.stringify(new URL(name, import.meta.url).href);

/** Optimizes a function, drops about this much of the heap, and waits for both collections of a quiet process. */
async function afterQuietTime({ garbageMiB = 20, limitMiB = Infinity, setup = '' }) {
  const program = `
    import { observeCollections } from ${moduleUrl('./collections.js')};
    import { keepOptimizedCode } from ${moduleUrl('./optimized-code.js')};
    const { rss } = process.memoryUsage;
    ${setup}
    keepOptimizedCode(${limitMiB} * 2 ** 20);
    globalThis.Call = class { constructor() { this.id = 1; } };
    globalThis.serve = (call) => call.id;
    (() => {
      globalThis.kept = Array.from({ length: ${garbageMiB} * 128 }, () => new Array(1024).fill(0));
      %PrepareFunctionForOptimization(serve);
      serve(new Call());
      %OptimizeFunctionOnNextCall(serve);
      serve(new Call());
      gc();
      globalThis.kept = undefined;
    })();
    const [quietMs, timer] = [performance.now(), setInterval(() => {}, 100)];
    let count = 0;
    observeCollections((all) => {
      count += all.filter(({ isFull, startMs }) => isFull && startMs > quietMs).length;
      if (count >= 2) clearInterval(timer);
    });
    process.on('exit', () => console.log(JSON.stringify([%ActiveTierIsTurbofan(serve), rss() / 2 ** 20])));`;
  const args = ['--allow-natives-syntax', '--expose-gc', '--input-type=module', '-e', program];
  const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: 200_000 });
  const [isOptimized, residentMiB] = JSON.parse(stdout) as [boolean, number];
  return { isOptimized, residentMiB };
}

const skip = !v8WithFlag.test(process.versions.v8) && 'this test needs Node.js 24';

describe('a quiet process', { skip, concurrency: true }, () => {
  test('keeps its optimized code', async () => assert.equal((await afterQuietTime({})).isOptimized, true));

  test('returns the memory of a large heap', async () => {
    const { residentMiB } = await afterQuietTime({ garbageMiB: 400 });
    assert.ok(residentMiB < 200, `${residentMiB} MiB`);
  });

  test('prefers memory to code under a low limit', async () =>
    assert.equal((await afterQuietTime({ limitMiB: 64 })).isOptimized, false));

  test('goes on if it cannot read its memory usage', async () => {
    const setup = 'process.memoryUsage = () => { throw new Error("EMFILE"); };';
    assert.equal((await afterQuietTime({ setup })).isOptimized, false);
  });
});
