import assert from 'node:assert/strict';
import { chownSync, mkdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { NodeClock, NodeDisk } from '@quorate/base/node';
import { Database } from '@quorate/bbolt';
import { scratchDir } from '@quorate/harness';
import { utl } from './testing/run-utl.ts';
import { createStore } from './testing/sample-store.ts';

test('a defragmented database is smaller and has the same content and owner', async () => {
  const directory = scratchDir('utl');
  mkdirSync(join(directory, 'member/snap'), { recursive: true });
  const file = join(directory, 'member/snap/db');
  await createStore(file);
  await addAndRemoveValue(file);
  if (process.geteuid?.() === 0) chownSync(file, 1, 1);
  const { uid } = statSync(file);
  const [size, { stdout: status }] = [statSync(file).size, await utl('hashkv', file)];
  const { code, stderr } = await utl('defrag', '--data-dir', directory);
  assert.equal(code, 0, stderr);
  assert.match(stderr, /^\S+\tinfo\tutl\/defrag\tdefragmenting\t\{"path": ".+", "current-db-size-bytes": \d+, /m);
  assert.match(stderr, /\tfinished defragmenting directory\t/);
  assert.ok(statSync(file).size < size - 500_000);
  assert.equal(statSync(file).uid, uid);
  assert.equal((await utl('hashkv', file)).stdout, status);
});

async function addAndRemoveValue(file: string): Promise<void> {
  const database = await Database.open({ disk: new NodeDisk(), clock: new NodeClock() }, file);
  const meta = Buffer.from('meta');
  const [key, value] = [Buffer.from('large'), new Uint8Array(600_000)];
  for (const change of ['put', 'delete'] as const) {
    const transaction = database.beginWrite();
    if (change === 'put') transaction.bucket(meta)?.put(key, value);
    else transaction.bucket(meta)?.delete(key);
    await transaction.commit();
  }
  await database.close();
}

test('a database that another process has locked is not changed', async () => {
  const directory = scratchDir('utl');
  mkdirSync(join(directory, 'member/snap'), { recursive: true });
  const file = join(directory, 'member/snap/db');
  await createStore(file);
  const database = await Database.open({ disk: new NodeDisk(), clock: new NodeClock() }, file);
  const flags = ['--data-dir', directory, '--timeout=1ms'];
  for (const command of [['defrag'], ['migrate', '--target-version=3.6']]) {
    const { code, stderr } = await utl(...command, ...flags);
    assert.equal(code, 2);
    assert.match(stderr, /^Error: failed to open database .+: timeout: another process uses the database/m);
  }
  await database.close();
});

test('a directory without a database cannot be defragmented', async () => {
  const directory = scratchDir('utl');
  const reason = `stat ${directory}/member/snap/db: no such file or directory`;
  assert.deepEqual(await utl('defrag', '--data-dir', directory), {
    code: 1,
    stdout: '',
    stderr: `Error: Failed to defragment etcd data[${directory}] (${reason})\n`,
  });
});
