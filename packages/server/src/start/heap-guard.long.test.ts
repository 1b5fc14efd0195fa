import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';

/** Evicts 200 MiB from a cache of 16 MiB, and then enlarges the cache beyond the budget. */
const program = `
  const { HeapGuard } = await import(${JSON.stringify(new URL('./heap-guard.ts', import.meta.url).href)});
  const guard = new HeapGuard(48 << 20);
  const cache = [];
  let most = 0;
  let isFull = false;
  guard.onFull = () => { isFull = true; };
  const allocate = async (count, kept) => {
    for (let i = 0; i < count; i++) {
      cache[i % kept] = new Uint8Array(1 << 20);
      await new Promise((resolve) => setTimeout(resolve, 1));
      most = Math.max(most, process.memoryUsage().arrayBuffers >> 20);
    }
  };
  await allocate(200, 16);
  console.log(JSON.stringify([most < 48, isFull]));
  await allocate(64, 64);
  console.log(JSON.stringify(isFull));`;

test('the guard collects garbage before the budget is used up, and reports live memory above it', async () => {
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program]);
  assert.equal(stdout, '[true,false]\ntrue\n');
});
