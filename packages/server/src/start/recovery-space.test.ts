import assert from 'node:assert/strict';
import { statfsSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { scratchDir } from '@quorate/harness';
import { layoutOf } from '@quorate/storage';
import { checkSpace } from './recovery-space.ts';

test('a recovery is refused if its copy does not fit', {
  skip: process.platform !== 'linux' && 'this test needs Linux',
}, async () => {
  const folder = scratchDir('space');
  const database = join(folder, 'saved.db');
  const work = { kind: 'restore', source: { ...layoutOf(database), database }, revisionBump: 0 } as const;
  writeFileSync(database, 'small');
  await checkSpace(layoutOf(join(folder, 'missing')), work);
  const { bavail, bsize } = statfsSync(folder);
  // The file is sparse.
  truncateSync(database, bavail * bsize + 2 ** 33);
  await assert.rejects(checkSpace(layoutOf(join(folder, 'missing')), work), /the plan needs \d+ MiB in /);
});
