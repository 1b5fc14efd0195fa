import assert from 'node:assert/strict';
import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { Logger } from '@quorate/base';
import { run, scratchDir } from '@quorate/harness';
import { makeConfig, parseArguments } from 'quorate/config';
import { checkVolumes, withHealthListener } from './container-image.ts';

const skip = process.platform !== 'linux' && 'the image runs on Linux';
const configOf = (...args: string[]) => makeConfig(parseArguments(args), {});

function check(folders: readonly string[], dataDir = 'var/lib/quorate') {
  const root = scratchDir('image');
  for (const folder of folders) mkdirSync(join(root, folder), { recursive: true });
  let log = '';
  const write: Logger['warn'] = (message, fields) => {
    log += `${message}: ${fields?.advice}\n`.replaceAll(root, '');
  };
  const logger = { warn: write, error: write, fatal: write };
  return { starts: checkVolumes(logger, configOf(`--data-dir=${join(root, dataDir)}`), root), log };
}

test('the image refuses to start empty beside data of etcd, and names that data', { skip }, () => {
  for (const place of ['/default.etcd', '/m1.etcd', '/var/lib/etcd', '/var/lib/etcd/default.etcd', '/etcd-data']) {
    const { starts, log } = check([`${place}/member`]);
    assert.equal(starts, false);
    assert.ok(log.includes(`ETCD_DATA_DIR to ${place}. `), log);
  }
});

test('the image starts beside empty folders, in a chosen directory, and with data of its own', { skip }, () => {
  assert.deepEqual(check(['default.etcd', 'etcd-data']), { starts: true, log: '' });
  for (const chosen of ['default.etcd', 'var/lib/quorate/data'])
    assert.deepEqual(check(['default.etcd/member'], chosen), { starts: true, log: '' });
  const { starts, log } = check(['default.etcd/member', 'var/lib/quorate/member']);
  assert.equal(starts, true);
  assert.match(log, /does not use a volume of etcd/);
});

/** Returns the log of the check for a folder that only root may read. Another process gives up that user. */
async function checkDenied(t: TestContext, folder: string, argsOf: (root: string) => string[]): Promise<string> {
  const root = scratchDir('image');
  chmodSync(root, 0o755);
  mkdirSync(join(root, folder), 0);
  t.after(() => chmodSync(join(root, folder), 0o700));
  const args = argsOf(root);
  const script = `const { checkVolumes } = await import(${JSON.stringify(new URL('container-image.ts', import.meta.url))});
    const { makeConfig, parseArguments } = await import(${JSON.stringify(import.meta.resolve('quorate/config'))});
    const config = makeConfig(parseArguments(${JSON.stringify(args)}), {});
    if (process.getuid() === 0) process.setuid(65532);
    const write = (message, { advice, files }) => console.log(message, advice, files ?? '');
    checkVolumes({ error: write, fatal: write }, config, process.argv[1]);`;
  const { stdout, stderr } = await run(process.execPath, ['--input-type=module', '--eval', script, root]);
  return stdout + stderr;
}

test('the image says how to change the owner of a directory that it cannot read', { skip }, async (t) => {
  const log = await checkDenied(t, 'default.etcd', (root) => [`--data-dir=${root}/var/lib/quorate`]);
  assert.match(log, /chown IMAGE -R \d+:\d+ .*default\.etcd.*\nrefused to start empty/);
});

test('the image has advice for the data and the keys of kubeadm, which are in a hostPath', { skip }, async (t) => {
  const log = await checkDenied(t, 'etcd', (root) => {
    writeFileSync(join(root, 'server.key'), '', { mode: 0o644 });
    writeFileSync(join(root, 'peer.key'), '', { mode: 0 });
    return [`--data-dir=${root}/etcd`, `--key-file=${root}/server.key`, `--peer-key-file=${root}/peer.key`];
  });
  assert.match(log, /cannot write the directory.*For a hostPath, as under kubeadm, set runAsUser to 0/);
  assert.match(log, /cannot read the keys.*set runAsUser to 0 instead\. [^,]*peer\.key\n/);
});

test('the image listens for its health check with any settings for metrics', () => {
  const urlsOf = (...args: string[]) => withHealthListener(configOf(...args)).listenMetricsUrls.map(({ href }) => href);
  assert.deepEqual(urlsOf(), ['http://127.0.0.127:0']);
  assert.deepEqual(urlsOf('--listen-metrics-urls=http://0.0.0.0:9379'), [
    'http://0.0.0.0:9379',
    'http://127.0.0.127:0',
  ]);
  assert.deepEqual(urlsOf('--listen-metrics-urls=http://0.0.0.0:2381'), ['http://0.0.0.0:2381']);
});
