import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Fuzzer, type FuzzOptions, runTarget, type Totals } from './engine/fuzzer.ts';
import { minimize } from './engine/minimize.ts';
import { regressionsFolder, regressionsOf } from './engine/regressions.ts';
import type { Target } from './engine/target.ts';
import { plantedTarget } from './engine/testing/planted.ts';
import { targets } from './targets/index.ts';

function fuzz(target: Target, options: Partial<FuzzOptions> = {}): Promise<Totals> {
  const durationMs = Number.POSITIVE_INFINITY;
  return new Fuzzer(target, {
    seed: 1,
    runs: target.testRuns,
    durationMs,
    guided: false,
    savesRegressions: false,
    ...options,
  }).run();
}

/** The stage nightly runs all inputs. */
const share = process.env.QUORATE_ALL_INPUTS === undefined ? 0.2 : 1;

for (const target of targets) {
  const runs = Math.ceil(share * target.testRuns);
  describe(target.name, { skip: target.missing?.() ?? false }, () => {
    test('inputs that once failed pass', async () => {
      for (const [name, input] of regressionsOf(target.name)) {
        const outcome = await runTarget(target, input);
        assert.equal(typeof outcome, 'string', `${name}: ${String(outcome)}`);
      }
    });

    test(`${runs} generated inputs pass`, async () => {
      const { inputs, outcomes, findings } = await fuzz(target, { runs });
      const descriptions = findings.map(({ stack, input }) => `${stack}\n${Buffer.from(input).toString('base64')}`);
      assert.deepEqual(
        descriptions,
        [],
        `repeat with: npm run fuzz -- --target ${target.name} --runs ${inputs} --unguided`,
      );
      assert.ok(outcomes.size > 1, `only ${[...outcomes.keys()].join()}`);
    });
  });
}

describe('the engine', () => {
  test('coverage guides the fuzzer to a bug that random inputs would hardly find', async () => {
    const { findings, corpus } = await fuzz(plantedTarget, { guided: true });
    assert.match(findings[0]?.message ?? '', /the planted bug/);
    assert.ok(corpus >= 3, `${corpus}`);
  });

  test('equal seeds generate equal inputs, and other seeds generate others', () => {
    const main = fileURLToPath(new URL('./main.ts', import.meta.url));
    const [first, repeated, other] = [1, 1, 2].map((seed) => {
      const args = [main, '--target', 'grpc', '--runs', '500', '--no-save', '--seed', String(seed)];
      const { stdout } = spawnSync(process.execPath, args, { encoding: 'utf8' });
      return /findings, ([0-9a-f]{16})\n/.exec(stdout)?.[1];
    });
    assert.ok(first !== undefined);
    assert.equal(first, repeated);
    assert.notEqual(first, other);
  });

  test('a failing input is minimized', async () => {
    const input = new Uint8Array(1000).fill(7);
    input[700] = 9;
    const small = await minimize(input, async (candidate) => candidate.includes(9));
    assert.deepEqual([...small], [9]);
  });

  test('an endless loop ends the process and saves its input', () => {
    const watchdog = new URL('./engine/watchdog.ts', import.meta.url).href;
    const script = `import(${JSON.stringify(watchdog)}).then(async ({ Watchdog }) => {
      const watchdog = new Watchdog('planted-hang', 8, 50);
      await watchdog.started();
      watchdog.begin(Uint8Array.of(1, 2, 3));
      for (;;);
    });`;
    const { signal, stderr } = spawnSync(process.execPath, ['-e', script], { encoding: 'utf8' });
    assert.equal(signal, 'SIGKILL');
    assert.match(stderr, /planted-hang: an input runs longer than 50 ms/);
    assert.deepEqual([...regressionsOf('planted-hang').values()], [Uint8Array.of(1, 2, 3)]);
    rmSync(join(regressionsFolder, 'planted-hang'), { recursive: true });
  });

  test('an input that exceeds the memory limit is a finding', async () => {
    const oversized: Target = {
      ...plantedTarget,
      memoryBytesMax: 1_000_000,
      run: () => `${new Uint8Array(4_000_000).length}`,
    };
    assert.match(String(await runTarget(oversized, new Uint8Array(1))), /more than 1000000 bytes of memory/);
  });
});
