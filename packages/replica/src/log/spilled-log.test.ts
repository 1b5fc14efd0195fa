import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type DiskFault, MemoryDisk, nextBelow, SeededRandom, silentLogger } from '@quorate/base';
import { createEntry, EntryType, MemoryStorage } from '@quorate/raft';
import { SpilledLog } from './spilled-log.ts';

const path = '/db.tmp.entries';
const count = 200;

/** Returns a log whose first 150 entries are in the file, and a twin that has all entries in memory. */
async function start(writeFault?: DiskFault, unwrittenBytesMax = 1e9) {
  const random = new SeededRandom(1);
  const entries = Array.from({ length: count }, (_, i) =>
    createEntry(1 + (i >> 4), i + 1, EntryType.Normal, new Uint8Array(nextBelow(random, 20_000)).fill(i)),
  );
  const [memory, twin] = [new MemoryStorage(), new MemoryStorage()];
  for (const storage of [memory, twin]) storage.append(entries);
  const disk = new MemoryDisk({ onOperation: (operation) => (operation === 'write' ? writeFault : undefined) });
  const log = new SpilledLog({ disk, logger: silentLogger, memory }, path, unwrittenBytesMax);
  for (const index of [40, 150]) {
    log.spillThrough(index);
    memory.compact(index);
  }
  // biome-ignore lint/complexity/useLiteralKeys: the compiler checks this access to a private member.
  const written = () => log['operations'];
  return { log, memory, twin, disk, random, written };
}

test('entries in the file read as they did in memory, before and after they are written', async () => {
  const { log, twin, disk, random, written } = await start();
  for (const _ of ['unwritten', 'written']) {
    assert.equal(log.firstIndex(), 1);
    for (let index = 0; index <= count; index++) assert.equal(log.term(index), twin.term(index));
    for (let round = 0; round < 30; round++) {
      const lo = 1 + nextBelow(random, count);
      const range = [lo, lo + 1 + nextBelow(random, count + 1 - lo), nextBelow(random, 600_000)] as const;
      const shown = (storage: typeof log | typeof twin) =>
        storage.entries(...range).map(({ index, term, data }) => [index, term, data.length, data.at(-1)]);
      assert.deepEqual(shown(log), shown(twin));
    }
    await written();
  }
  assert.ok(await disk.exists(path));
  await log.stop();
  assert.deepEqual([await disk.exists(path), log.firstIndex()], [false, 151]);
});

test('entries count as compacted after a flipped bit, a failed write, or a gap to the memory', async () => {
  const rotten = await start();
  await rotten.written();
  rotten.disk.rot(path, 100, 1);
  assert.throws(() => rotten.log.entries(1, 2, 1e6), { code: 'raft/compacted' });
  const full = await start('no-space');
  await full.written();
  const slow = await start(undefined, 1000);
  assert.deepEqual(
    [rotten, full, slow].map(({ log }) => log.firstIndex()),
    [151, 151, 151],
  );
  const { log, memory } = await start();
  memory.compact(160);
  assert.equal(log.firstIndex(), 161);
  assert.throws(() => log.term(100), { code: 'raft/compacted' });
});
