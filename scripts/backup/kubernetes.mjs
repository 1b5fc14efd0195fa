// Deletes objects of a real kube-apiserver, and restores the cluster to the second before while that server keeps
// running.
//
//     KUBE_APISERVER=PROGRAM npm run backup:kubernetes -- [--server quorate|PATH_OF_ETCD]
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, openSync, renameSync } from 'node:fs';
import { request } from 'node:https';
import { basename, join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { isDeepStrictEqual, parseArgs } from 'node:util';
import { connect } from '@quorate/client';
import { onPath } from '@quorate/harness';
import { reusablePorts, waitUntil } from '@quorate/testing/network';
import { BackupJob, quorateCommand } from '../../bench/dist/backup-job.js';
import { directoryTarget } from '../../bench/dist/backup-target.js';
import { HttpsClient } from '../kubernetes/https-client.mjs';
import { runBackup } from './command.mjs';
import { readState } from './history.mjs';
import { Member } from './member.mjs';
import { runInFolder } from './run-in-folder.mjs';

const { values } = parseArgs({ options: { server: { type: 'string', default: 'quorate' } } });
const program = values.server === 'quorate' ? quorateCommand : values.server;
const apiServer = process.env.KUBE_APISERVER ?? onPath('kube-apiserver') ?? '';
if (!existsSync(apiServer)) {
  console.error(
    'kube-apiserver is missing. Run `micromamba create -p FOLDER -c conda-forge kubernetes-server`, and set KUBE_APISERVER=FOLDER/bin/kube-apiserver',
  );
  process.exit(1);
}

const makeCertificates = fileURLToPath(new URL('../../deploy/kubernetes/make-certificates.sh', import.meta.url));
const objectCount = 50;
/** A restore to a time has all changes that are at least this much older. */
const precisionMs = 2_000;
const timeoutMs = 180_000;

/** The ConfigMaps of one namespace. */
class ConfigMaps {
  /** @param {HttpsClient} client @param {string} apiUrl */
  constructor(client, apiUrl) {
    this.client = client;
    this.url = `${apiUrl}/api/v1/namespaces/shop/configmaps`;
  }

  /** @param {string} name */
  create(name) {
    return this.client.call(this.url, { metadata: { name }, data: { content: crypto.randomUUID() } });
  }

  /** @returns {Promise<{ items: any[], metadata: { resourceVersion: string } }>} */
  list() {
    return this.client.call(this.url);
  }

  async deleteAll() {
    const [response] = await once(request(this.url, { ...this.client.tls, method: 'DELETE' }).end(), 'response');
    assert.equal(response.resume().statusCode, 200);
  }

  /** @param {string} resourceVersion */
  async watch(resourceVersion) {
    const response = await this.client.open(`${this.url}?watch=1&resourceVersion=${resourceVersion}`, {});
    const watch = { events: /** @type {{ type: string, object: any }[]} */ ([]), hasEnded: false };
    createInterface({ input: response })
      .on('line', (line) => watch.events.push(JSON.parse(line)))
      .on('error', () => {});
    response.on('close', () => {
      watch.hasEnded = true;
    });
    return watch;
  }
}

/** @param {string} etcdUrl @param {string} folder @param {import('@quorate/base').CleanupStack} cleanup */
async function startApiServer(etcdUrl, folder, cleanup) {
  execFileSync(makeCertificates, [folder]);
  const [port] = await reusablePorts(1);
  const apiUrl = `https://127.0.0.1:${port}`;
  const flags = [
    ...[`--etcd-servers=${etcdUrl}`, `--secure-port=${port}`, '--bind-address=127.0.0.1'],
    ...['--advertise-address=127.0.0.1', '--endpoint-reconciler-type=none'],
    ...['--tls-cert-file=tls.crt', '--tls-private-key-file=tls.key', '--client-ca-file=ca.crt'],
    ...['--service-account-key-file=tls.crt', '--service-account-signing-key-file=tls.key'],
    ...[`--service-account-issuer=${apiUrl}`, '--service-cluster-ip-range=10.96.0.0/24'],
  ];
  const log = openSync(join(folder, 'kube-apiserver.log'), 'a');
  const child = spawn(resolve(apiServer), flags, { cwd: folder, env: {}, stdio: ['ignore', log, log] });
  cleanup.add(child, async () => {
    if (child.kill('SIGKILL')) await once(child, 'exit');
  });
  const client = new HttpsClient(folder);
  const isReady = () => {
    assert.equal(child.exitCode, null, 'kube-apiserver has ended');
    return client.open(`${apiUrl}/readyz`, { signal: AbortSignal.timeout(5_000) }).then(
      (response) => Boolean(response.resume()),
      () => false,
    );
  };
  await waitUntil('kube-apiserver to be ready', timeoutMs, isReady, 500);
  await client.call(`${apiUrl}/api/v1/namespaces`, { metadata: { name: 'shop' } });
  return new ConfigMaps(client, apiUrl);
}

/** @param {Member} member */
async function revisionOf(member) {
  const client = connect(member.url);
  return (await readState(client).finally(() => client.close())).currentRevision;
}

/** Checks what a controller does after the restore. @param {ConfigMaps} configMaps @param {string} oldVersion */
async function checkWatches(configMaps, oldVersion) {
  const resumed = await configMaps.watch(oldVersion);
  await waitUntil('the end of the resumed watch', timeoutMs, () => resumed.hasEnded);
  const errors = resumed.events.map(({ type, object }) => [type, object.code, object.reason]);
  assert.deepEqual(errors, [['ERROR', 410, 'Expired']]);
  const watch = await configMaps.watch((await configMaps.list()).metadata.resourceVersion);
  const created = await configMaps.create('after-the-restore');
  await waitUntil('the event of the new watch', timeoutMs, () => watch.events.length > 0);
  assert.deepEqual(watch.events, [{ type: 'ADDED', object: created }]);
}

await runInFolder(`kube-apiserver on ${basename(values.server)}`, async (folder, cleanup) => {
  const member = cleanup.add(await Member.create(join(folder, 'data')), (one) => one.kill());
  await member.start(program);
  const target = directoryTarget(join(folder, 'target'));
  const job = await BackupJob.start(target, { endpoint: member.url, logFile: join(folder, 'job.log') });
  cleanup.add(job, () => job.kill());
  await job.whenSaved(1);
  const configMaps = await startApiServer(member.url, folder, cleanup);
  for (let i = 0; i < objectCount; i++) await configMaps.create(`settings-${i}`);
  const before = await configMaps.list();
  assert.equal(before.items.length, objectCount);
  const oldWatch = await configMaps.watch(before.metadata.resourceVersion);

  // The objects must be older than the time of the restore.
  await setTimeout(precisionMs + 1_000);
  const time = new Date(Date.now() - 1_000).toISOString();
  await configMaps.deleteAll();
  await waitUntil('the events of the deletion', timeoutMs, () => oldWatch.events.length === objectCount);
  const emptied = await configMaps.list();
  assert.deepEqual(emptied.items, []);
  const { timeline } = await job.whenSaved(await revisionOf(member));
  assert.ok(!oldWatch.hasEnded);

  const startMs = performance.now();
  await member.kill();
  renameSync(member.dataDir, `${member.dataDir}.old`);
  await runBackup(target, ['restore', `--time=${time}`, ...member.directoryFlags]);
  await member.start(program);
  const areBack = async () => isDeepStrictEqual((await configMaps.list().catch(() => undefined))?.items, before.items);
  await waitUntil('the objects with their uid and resourceVersion', timeoutMs, areBack, 200);
  const seconds = ((performance.now() - startMs) / 1000).toFixed(1);
  await waitUntil('the end of the old watch', timeoutMs, () => oldWatch.hasEnded);
  await checkWatches(configMaps, emptied.metadata.resourceVersion);
  const continued = await job.whenSaved(await revisionOf(member));
  assert.notEqual(continued.timeline, timeline);
  await job.stop();
  return [
    `${objectCount} deleted objects are back unchanged ${seconds} s after the member stopped`,
    'the old watch ends, its resumption gets 410 Expired, and a new list and watch work',
    'the job continues in a new timeline',
  ].join('; ');
});
