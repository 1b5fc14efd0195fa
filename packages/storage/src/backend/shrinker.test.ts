import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk, nextTurn } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { isWorthShrinking } from '@quorate/bbolt';
import type { Backend } from './backend.ts';
import { openBackend } from './bbolt-backend.ts';

const clock = new NodeClock();
const shrinkSlackBytes = 64 * 1024;

/** Opens a backend whose first 200 of 300 revisions are deleted, but not yet committed. */
async function openCompacted(onFatal: (error: unknown) => void = assert.ifError) {
  const disk = new MemoryDisk({ settle: () => nextTurn(clock) });
  const open = () => openBackend({ disk, clock }, '/db', { onFatal, shrinkSlackBytes });
  const backend = await open();
  for (let main = 1; main <= 300; main++) backend.putRevision(main, 0, false, new Uint8Array(3000));
  await backend.commit();
  for (let main = 1; main <= 200; main++) backend.deleteRevision(main, 0, false);
  return { backend, disk, open };
}

function countRevisions(backend: Backend): number {
  let count = 0;
  backend.rangeRevisions(0, 0, Number.MAX_SAFE_INTEGER, () => ++count > 0);
  return count;
}

test('a pass reduces the size and the file, and commits continue between its steps', async () => {
  const { backend, disk } = await openCompacted();
  const bytesBefore = backend.size();
  let isDone = false;
  const pass = backend.shrink().finally(() => {
    isDone = true;
  });
  let commits = 0;
  while (!isDone) {
    backend.putRevision(301 + commits++, 0, false, new Uint8Array(100));
    await backend.commit();
  }
  const result = await pass;
  assert.equal(result.bytesBefore, bytesBefore);
  assert.ok(result.bytesAfter < bytesBefore / 2);
  assert.ok(commits > 10);
  assert.ok(!isWorthShrinking(backend.size(), backend.sizeInUse(), shrinkSlackBytes));
  assert.equal((await disk.readFile('/db')).length, backend.size());
  assert.equal(countRevisions(backend), 100 + commits);
  await backend.close();
});

test('the size in use excludes what the last commit has freed', async () => {
  const { backend } = await openCompacted();
  await backend.commit();
  assert.ok(isWorthShrinking(backend.size(), backend.sizeInUse(), shrinkSlackBytes));
  await backend.close();
});

const interruptions: Record<string, (backend: Backend) => Promise<unknown>> = {
  defragmented: (backend) => backend.defragment(),
  retired: (backend) => backend.retire(),
  closed: (backend) => backend.close(),
  'closed in the middle of an entry': (backend) => {
    backend.holdBatch();
    backend.putRevision(301, 0, false, new Uint8Array(1));
    return backend.close();
  },
};

for (const [name, interrupt] of Object.entries(interruptions)) {
  test(`a pass ends without an error when the backend is ${name}`, async () => {
    for (const turns of [0, 1, 3, 13]) {
      const { backend, open } = await openCompacted();
      await backend.commit();
      const passes = [backend.shrink(), backend.shrink()];
      for (let i = 0; i < turns; i++) await nextTurn(clock);
      await Promise.all([interrupt(backend), backend.shrink(), ...passes]);
      await backend.close();
      await backend.shrink();
      assert.equal(countRevisions(await open()), 100);
    }
  });
}

test('a failed truncation stops the backend', async () => {
  let fatalErrors = 0;
  const { backend, disk } = await openCompacted(() => fatalErrors++);
  disk.onOperation = (operation) => (operation === 'truncate' ? 'fail' : undefined);
  await backend.shrink();
  assert.equal(fatalErrors, 1);
  await assert.rejects(backend.commit(), { code: 'backend/failed' });
  await backend.close();
});
