import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePort } from '@quorate/base/testing';
import { utl } from './testing/run-utl.ts';
import { createSnapshot, temporaryDirectory } from './testing/sample-store.ts';

/** Compares the commands with the real etcdutl 3.7, if the environment names it. */
const etcdutl = process.env.QUORATE_ETCDUTL37 ?? '';
const etcd = process.env.QUORATE_ETCD37 ?? '';
const isInstalled = (program: string, ...args: string[]) => program !== '' && spawnSync(program, args).status === 0;
const skip = isInstalled(etcdutl, 'version') ? false : 'QUORATE_ETCDUTL37 names no etcdutl';
const skipServer = isInstalled(etcd, '--version') ? false : 'QUORATE_ETCD37 names no etcd';

test('status and hashkv print the same as the real etcdutl', { skip }, async (t) => {
  const directory = temporaryDirectory(t);
  const snapshot = join(directory, 'a.db');
  await createSnapshot(snapshot);
  for (const command of [['snapshot', 'status'], ['hashkv'], ['hashkv', '--rev=4'], ['hashkv', '--rev=1']]) {
    for (const format of ['simple', 'fields', 'json', 'table', 'protobuf', 'yaml']) {
      // The real hashkv changes its file.
      const copy = join(directory, 'copy.db');
      copyFileSync(snapshot, copy);
      const args = [...command, copy, '-w', format];
      const { status, stdout, stderr } = spawnSync(etcdutl, args, { encoding: 'utf8' });
      assert.deepEqual(await utl(...args), { code: status, stdout, stderr }, args.join(' '));
    }
  }
});

test('the real etcd starts on a restored directory', { skip: skipServer, timeout: 30_000 }, async (t) => {
  const directory = temporaryDirectory(t);
  const [snapshot, dataDir] = [join(directory, 'a.db'), join(directory, 'data')];
  await createSnapshot(snapshot);
  const [client, peer] = [`http://127.0.0.1:${await freePort()}`, `http://127.0.0.1:${await freePort()}`];
  const identity = [`--initial-cluster=default=${peer}`, `--initial-advertise-peer-urls=${peer}`];
  assert.equal((await utl('snapshot', 'restore', snapshot, '--data-dir', dataDir, ...identity)).code, 0);
  const addresses = [
    `--listen-client-urls=${client}`,
    `--advertise-client-urls=${client}`,
    `--listen-peer-urls=${peer}`,
  ];
  const child = spawn(etcd, [`--data-dir=${dataDir}`, ...identity, ...addresses], {
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  const ended = once(child, 'exit');
  try {
    let log = '';
    await new Promise<void>((resolve, reject) => {
      child.stderr.on('data', (chunk) => {
        log += chunk;
        if (log.includes('serving client traffic')) resolve();
      });
      child.once('exit', () => reject(new Error(`etcd ended:\n${log}`)));
    });
    const body = JSON.stringify({ key: Buffer.from('a').toString('base64') });
    const response = await fetch(`${client}/v3/kv/range`, { method: 'POST', body });
    const { kvs } = (await response.json()) as { kvs: { value: string }[] };
    assert.equal(kvs[0]?.value, Buffer.from('3').toString('base64'));
  } finally {
    child.kill('SIGKILL');
    await ended;
  }
});
