import assert from 'node:assert/strict';
import { chownSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { scratchDir } from '@quorate/harness';
import { nearestOwnerOf } from './directory-owner.ts';

test('a missing data directory gets the owner of its nearest parent', { skip: process.geteuid?.() !== 0 }, async () => {
  const parent = scratchDir('owner');
  chownSync(parent, 65_534, 65_533);
  assert.deepEqual(await nearestOwnerOf(join(parent, 'a/b')), { uid: 65_534, gid: 65_533 });
  mkdirSync(join(parent, 'a'));
  assert.equal(await nearestOwnerOf(join(parent, 'a/b')), undefined);
});
