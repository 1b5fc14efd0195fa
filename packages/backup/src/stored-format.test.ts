import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { BackupSetup } from './testing/backup-setup.ts';

function setupWith(t: TestContext, file: string): BackupSetup {
  const setup = new BackupSetup(t);
  const files = JSON.parse(readFileSync(new URL(`../testdata/${file}`, import.meta.url), 'utf8'));
  for (const [name, text] of Object.entries<string>(files))
    setup.files.set(name, gunzipSync(Buffer.from(text, 'base64')));
  return setup;
}

test('a backup of etcd 3.4 in version 1 of the format stays readable', async (t) => {
  const setup = setupWith(t, 'version-1.json');
  assert.deepEqual(await setup.keysAt({ timeMs: 1798265144733 }), ['a=1/500', 'old=1']);
  assert.deepEqual(await setup.keysAt(), ['a=1/500']);
  assert.deepEqual(
    (await setup.verify()).map(({ hashRevision, problem }) => [hashRevision, problem]),
    [[2, undefined]],
  );
});

// The release 4616e076 has written these files. The user `leaver` was deleted just before revision 2.
test('a backup without records of its users stays readable, and its users count as unknown', async (t) => {
  const setup = setupWith(t, 'without-spans.json');
  assert.deepEqual(await setup.keysAt({ revision: 2 }), ['secret=written-after-the-deletion']);
  assert.deepEqual(
    (await setup.verify()).map(({ hashRevision, problem }) => [hashRevision, problem]),
    [
      [3, undefined],
      [3, undefined],
    ],
  );
  const { names, doubt = '', alternatives = [] } = await setup.usersAt({ revision: 2 });
  assert.deepEqual(names, ['leaver', 'root']);
  assert.match(doubt, /the backup has no record of their changes/);
  const usersFrom = alternatives[0]?.change.usersFrom;
  assert.deepEqual((await setup.usersAt({ revision: 2, usersFrom })).names, ['root']);
  assert.deepEqual(
    (await setup.usersGaps()).map(({ firstRevision, lastRevision }) => [firstRevision, lastRevision]),
    [[1, 3]],
  );
});
