import assert from 'node:assert/strict';
import { chownSync, mkdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { scratchDir } from '@quorate/harness';
import { giveIfEmpty, nearestExisting, ownerOf } from './directory-owner.ts';

const skip = process.geteuid?.() !== 0 && 'this test needs root';
const owner = { uid: 65_534, gid: 65_533 };

test('a missing data directory gets the owner of its nearest parent', { skip }, async () => {
  const parent = scratchDir('owner');
  chownSync(parent, owner.uid, owner.gid);
  assert.deepEqual(await ownerOf(nearestExisting(join(parent, 'a/b'))), owner);
  mkdirSync(join(parent, 'a'));
  assert.equal(await ownerOf(nearestExisting(join(parent, 'a/b'))), undefined);
});

test('a new volume goes to the member, but a directory with files keeps its owner', { skip }, async () => {
  const [volume, used] = [scratchDir('owner'), scratchDir('owner')];
  mkdirSync(join(volume, 'lost+found'));
  mkdirSync(join(used, 'other'));
  for (const path of [volume, used]) await giveIfEmpty(path, owner);
  assert.deepEqual([statSync(volume).uid, statSync(used).uid], [owner.uid, 0]);
});
