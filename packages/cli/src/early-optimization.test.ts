import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { optimizationFlags } from './early-optimization.ts';

const flagsOf = (versions: Record<string, string>, ...execArgv: string[]) =>
  optimizationFlags({ versions: { ...process.versions, ...versions }, execArgv });

test('the thresholds of the compiler are set only where V8 has them, and never against the user', () => {
  assert.equal(flagsOf({ v8: '13.6.233.10-node.28' }).length, 5);
  assert.deepEqual(flagsOf({ v8: '11.3.244.8-node.33' }), []);
  assert.deepEqual(flagsOf({ v8: '13.6.233.10-node.18', bun: '1.3.0' }), []);
  const own = [
    '--invocation_count_for_maglev=1',
    '--minimum-invocations-after-ic-update=1',
    '--allocation-site-pretenuring',
  ];
  assert.deepEqual(flagsOf({ v8: '14.6.202.34' }, ...own), [
    '--invocation-count-for-turbofan=8000',
    '--max-valid-polymorphic-map-count=10',
  ]);
  assert.doesNotThrow(() => execFileSync(process.execPath, [...optimizationFlags(process), '-e', '']));
});

const skip = optimizationFlags(process).length === 0 && 'this test needs Node.js 24';

test('TurboFan compiles only in the short intervals of the first minute, and always afterwards', { skip }, () => {
  const program = `
    import { rationTurboFan } from ${JSON.stringify(new URL('./early-optimization.js', import.meta.url).href)};
    const compiled = [];
    function probe() {
      const hot = new Function('x', 'return x + ' + compiled.length);
      Array.from({ length: 100_000 }, (_, i) => i).forEach(hot);
      compiled.push(%ActiveTierIsTurbofan(hot));
    }
    let totalMs = 0;
    await rationTurboFan(async (ms) => {
      totalMs += ms;
      if (compiled.length < 3) probe();
    });
    probe();
    console.log(JSON.stringify([totalMs, ...compiled]));`;
  const args = ['--allow-natives-syntax', '--no-concurrent-recompilation', '--input-type=module', '-e', program];
  const run = (...flags: string[]) => JSON.parse(String(execFileSync(process.execPath, [...flags, ...args])));
  assert.deepEqual(run(), [60_000, false, true, false, true]);
  assert.deepEqual(run('--no-battery-saver-mode'), [0, true]);
});
