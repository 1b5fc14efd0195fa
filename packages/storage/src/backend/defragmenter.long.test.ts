import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk, nextTurn, SeededRandom } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import type { Backend } from './backend.ts';
import { openBackend } from './bbolt-backend.ts';

const clock = new NodeClock();
const copyPath = '/db.tmp.defragment';
const mebibyte = 1024 * 1024;
const open = (disk: MemoryDisk) => openBackend({ disk, clock }, '/db', { onFatal: () => {} });

/** Writes the revision after the consistent index, and deletes the one 10 before it. */
function write(backend: Backend, bytes: number): void {
  const main = backend.consistentIndex + 1;
  backend.putRevision(main, 0, false, new Uint8Array(bytes).fill(main));
  if (main > 10) backend.deleteRevision(main - 10, 0, false);
  backend.setConsistentIndex(main, 1);
}

function assertWhole(backend: Backend): void {
  const found: number[] = [];
  backend.rangeRevisions(0, 0, Number.MAX_SAFE_INTEGER, (main, _sub, _tombstone, value) => {
    found.push(main);
    return value.at(-1) === main % 256;
  });
  assert.deepEqual(
    found,
    Array.from({ length: 10 }, (_, i) => backend.consistentIndex - 9 + i),
  );
}

test('commits continue during the copy, which is synced in steps, and a load that outruns it does not keep it from ending', async () => {
  let commitsDuringCopy = 0;
  let isCommitting = false;
  const disk = new MemoryDisk({
    // Each sync of the copy waits for 2 MiB of new commits, for as long as these do not pause.
    settle: async (operation, path) => {
      if (operation !== 'datasync' || path !== copyPath || isCommitting) return;
      for (let i = 0; i < 2; i++) write(backend, mebibyte);
      isCommitting = true;
      void backend.commit().then(() => {
        isCommitting = false;
        commitsDuringCopy += 1;
      });
      for (let turns = 0; isCommitting && turns < 100; turns++) await nextTurn(clock);
    },
  });
  const backend: Backend = await open(disk);
  for (let i = 0; i < 10; i++) write(backend, mebibyte);
  let unsyncedWrites = 0;
  disk.onOperation = (operation, path) => {
    if (path !== copyPath) return undefined;
    if (operation === 'datasync') unsyncedWrites = 0;
    else if (operation === 'write') assert.ok(++unsyncedWrites < 10);
    return undefined;
  };
  await backend.defragment();
  assert.ok(commitsDuringCopy >= 6, `${commitsDuringCopy} commits`);
  await backend.close();
  assertWhole(await open(disk));
});

for (const fault of ['crash', 'no-space'] as const) {
  test(`a defragmentation keeps every commit when any of its operations meets the fault ${fault}`, async () => {
    for (let n = 1, remaining = 0; remaining <= 0; n++) {
      const disk = new MemoryDisk({ settle: () => nextTurn(clock) });
      const backend = await open(disk);
      for (let i = 0; i < 10; i++) write(backend, 500);
      await backend.commit();
      let committedIndex = backend.consistentIndex;
      remaining = n;
      disk.onOperation = (operation) => (operation !== 'read' && --remaining === 0 ? fault : undefined);
      let isDone = false;
      const markDone = () => {
        isDone = true;
      };
      const done = backend.defragment().then(markDone, markDone);
      try {
        while (!isDone) {
          write(backend, 500);
          await backend.commit();
          committedIndex = backend.consistentIndex;
        }
      } catch (error) {
        assert.equal((error as { code: string }).code, 'backend/failed');
      }
      await done;
      disk.onOperation = undefined;
      disk.stop();
      disk.crash(new SeededRandom(n), n % 2 === 0 ? 'torn' : 'synced');
      const again = await open(disk);
      assert.ok(again.consistentIndex >= committedIndex, `operation ${n}`);
      assertWhole(again);
    }
  });
}
