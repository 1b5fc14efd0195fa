import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { BackupSetup } from './testing/backup-setup.ts';

test('a backup of etcd 3.4 in version 1 of the format stays readable', async (t) => {
  const setup = new BackupSetup(t);
  const files = JSON.parse(readFileSync(new URL('../testdata/version-1.json', import.meta.url), 'utf8'));
  for (const [name, text] of Object.entries<string>(files))
    setup.files.set(name, gunzipSync(Buffer.from(text, 'base64')));
  assert.deepEqual(await setup.keysAt({ timeMs: 1798265144733 }), ['a=1/500', 'old=1']);
  assert.deepEqual(await setup.keysAt(), ['a=1/500']);
  assert.deepEqual(
    (await setup.verify()).map(({ hashRevision, problem }) => [hashRevision, problem]),
    [[2, undefined]],
  );
});
