import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { commandOf, launch, prepareServer, serverProgram, skipWithout, toolProgram } from '@quorate/harness';
import { utl } from './testing/run-utl.ts';
import { sampleSnapshot } from './testing/sample-store.ts';

const etcdutl = toolProgram('etcdutl', '3.7');
const skip = skipWithout(etcdutl, serverProgram('etcd37'));

test('status and hashkv print the same as the real etcdutl', { skip }, async () => {
  const { directory, snapshot } = await sampleSnapshot();
  for (const command of [['snapshot', 'status'], ['hashkv'], ['hashkv', '--rev=4'], ['hashkv', '--rev=1']]) {
    for (const format of ['simple', 'fields', 'json', 'table', 'protobuf', 'yaml']) {
      // The real hashkv changes its file.
      const copy = join(directory, 'copy.db');
      copyFileSync(snapshot, copy);
      const args = [...command, copy, '-w', format];
      const { status, stdout, stderr } = spawnSync(commandOf(etcdutl), args, { encoding: 'utf8' });
      assert.deepEqual(await utl(...args), { code: status, stdout, stderr }, args.join(' '));
    }
  }
});

test('the real etcd starts on a restored directory', { skip, timeout: 30_000 }, async () => {
  const { snapshot, dataDir } = await sampleSnapshot();
  const options = await prepareServer('etcd37', { dataDir });
  const peer = `http://127.0.0.1:${options.peerPort}`;
  const identity = ['--name=node1', `--initial-cluster=node1=${peer}`, `--initial-advertise-peer-urls=${peer}`];
  assert.equal((await utl('snapshot', 'restore', snapshot, '--data-dir', dataDir, ...identity)).code, 0);
  const etcd = await launch(options);
  assert.equal(await etcd.get('a'), '3');
  await etcd.kill();
});
