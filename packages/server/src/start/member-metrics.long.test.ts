import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import { bucketsOf, parseMetrics, quantileBetween } from '@quorate/base';
import { waitUntil } from '@quorate/harness';
import { startQuorate } from './start-quorate.ts';

const pageOf = async ({ clientUrls }: { readonly clientUrls: readonly string[] }) =>
  (await fetch(`${clientUrls[0]}/metrics`)).text();
const valueIn = (page: string, name: string) => parseMetrics(page, new Set([name])).get(name)?.[0]?.value ?? Number.NaN;

const ramDisk = '/dev/shm';

test('a busy member on a RAM disk reports the wait for its event loop, and does not blame its disk', {
  skip: !existsSync(ramDisk) && 'it needs a RAM disk',
}, async (t) => {
  const dataDir = mkdtempSync(`${ramDisk}/quorate-`);
  const member = await startQuorate({ dataDir, flags: { 'backend-batch-interval': '1ms' } });
  t.after(() => member.stop().finally(() => rmSync(dataDir, { recursive: true })));
  const client = member.client();
  await client.put('key', 'first');
  const before = await pageOf(member);
  const block = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 30);
  // A timer runs between the start of a sync and the poll that delivers its result.
  const timer = setInterval(block, 1);
  t.after(() => clearInterval(timer));
  for (let i = 0; i < 12; i++) await client.put('key', 'value');
  const after = await pageOf(member);
  const medianOf = (name: string) => {
    const bucketsIn = (page: string) =>
      bucketsOf(parseMetrics(page, new Set([`${name}_bucket`])).get(`${name}_bucket`));
    return quantileBetween(bucketsIn(before), bucketsIn(after), 0.5) ?? assert.fail(`${name} has no samples`);
  };
  for (const name of ['etcd_disk_wal_fsync_duration_seconds', 'etcd_disk_backend_commit_duration_seconds'])
    assert.ok(medianOf(name) < 0.016, `${name}: ${medianOf(name)}`);
  assert.ok(medianOf('quorate_event_loop_wait_seconds') > 0.008);
});

test('a member reports its heap and its garbage collector under the names of prom-client', async (t) => {
  const member = await startQuorate({ inMemory: true });
  t.after(() => member.stop());
  const page = await pageOf(member);
  const used = valueIn(page, 'nodejs_heap_size_used_bytes');
  assert.ok(used > 0 && used <= valueIn(page, 'nodejs_heap_size_total_bytes'));
  assert.match(page, /^nodejs_heap_space_size_used_bytes\{space="old"\} [1-9]/m);
  await waitUntil('a collection', 30_000, async () => {
    Array.from({ length: 100_000 }, (_, i) => ({ i }));
    return /^nodejs_gc_duration_seconds_count\{kind="minor"\} [1-9]/m.test(await pageOf(member));
  });
});
