import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { Prefetcher } from './prefetcher.ts';

const pageSize = 4096;

/** Returns a prefetcher that has seen three reads of this duration. */
async function afterSlowReads(readMs: number) {
  const clock = new ManualClock();
  const file = await new MemoryDisk().open('/db', { write: true, create: true });
  const loadedIds: number[] = [];
  file.read = async (_, position) => loadedIds.push(position / pageSize);
  const prefetcher = new Prefetcher(clock, file, pageSize);
  clock.stepMs = readMs;
  for (let i = 0; i < 3; i++) prefetcher.timedRead(new Uint8Array(pageSize), 0);
  clock.stepMs = 0;
  return { clock, prefetcher, loadedIds, load: (...ids: number[]) => prefetcher.load(ids, () => pageSize) };
}

test('a file counts as cold for a time that grows with its slow reads, up to ten seconds', async () => {
  for (const { readMs, coldMs } of [
    { readMs: 1, coldMs: 300 },
    { readMs: 10, coldMs: 3000 },
    { readMs: 1000, coldMs: 10_000 },
  ]) {
    const { clock, prefetcher, load } = await afterSlowReads(readMs);
    clock.advance(coldMs - 1);
    await load(2);
    assert.equal(prefetcher.isCold, true, `reads of ${readMs} ms`);
    clock.advance(2);
    await load(2);
    assert.equal(prefetcher.isCold, false, `reads of ${readMs} ms`);
  }
});

test('the end of the cold time drops no requested page', async () => {
  const { clock, loadedIds, load } = await afterSlowReads(1);
  clock.advance(60_000);
  await Promise.all([load(2, 4), load(6, 8, 10, 12)]);
  assert.deepEqual(loadedIds, [2, 4, 6, 8, 10, 12]);
});

test('a closed prefetcher starts no further read', async () => {
  const { prefetcher, loadedIds, load } = await afterSlowReads(1);
  const loading = load(2, 4);
  prefetcher.close();
  await loading;
  assert.deepEqual(loadedIds, []);
});
