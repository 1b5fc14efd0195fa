// Runs `quorate recover` on a backup that the chart's job serves from another pod.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { cpSync, writeFileSync } from 'node:fs';
import type { AddressInfo, Server } from 'node:net';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { startBackup } from '@quorate/backup';
import { repositoryDir, run, scratchDir } from '@quorate/harness';
import { reusablePorts } from '@quorate/testing/network';
import { startQuorate } from 'quorate';
import { backupServer, backupTunnel, sharedLocation, tunnelEnv } from '../deploy/helm/quorate/job/share-backup.mjs';

/** Serves a folder, and returns the port of a tunnel that has this secret. */
async function share(t: TestContext, folder: string, secret: string) {
  const listen = async (server: Server) => {
    t.after(() => server.close());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return (server.address() as AddressInfo).port;
  };
  return listen(backupTunnel('127.0.0.1', await listen(backupServer(folder, 'secret')), secret));
}

test('a member that is behind gets the writes of a shared backup', async (t) => {
  const folder = scratchDir('share');
  const [dataDir, old, to] = [join(folder, 'data'), join(folder, 'old'), join(folder, 'backup')];
  const first = await startQuorate({ dataDir });
  await first.client().put('key', 'early');
  await first.stop();
  cpSync(dataDir, old, { recursive: true });
  const member = await startQuorate({ dataDir });
  const backup = await startBackup({ client: member.client(), to });
  await member.client().put('key', 'late');
  await backup.flush();
  await backup.stop();
  await member.stop();
  const [port] = await reusablePorts(1);
  const settings = [`--data-dir=${old}`, `--initial-advertise-peer-urls=http://127.0.0.1:${port}`];
  const args = ['recover', '--yes', `--keep=${old}`, `--backup=${sharedLocation}`, ...settings];
  const env = tunnelEnv(await share(t, to, 'secret'));
  const { exit, stdout, stderr } = await run(join(repositoryDir, 'bin', 'quorate'), args, { env });
  assert.deepEqual([exit, stderr], [0, ''], stdout);
  const recovered = await startQuorate({ dataDir: old });
  t.after(() => recovered.stop());
  assert.equal((await recovered.client().get('key'))?.value, 'late');
});

test('a shared backup needs the secret, and gives no access to other files', async (t) => {
  const folder = scratchDir('share');
  writeFileSync(join(folder, 'outside'), '');
  const request = async (secret: string, method: string, name: string) => {
    const url = `http://127.0.0.1:${await share(t, join(folder, 'backup'), secret)}/backup/${name}`;
    return (await fetch(url, { method, headers: { connection: 'close' } })).status;
  };
  await assert.rejects(request('other', 'GET', 'file'));
  assert.equal(await request('secret', 'GET', '..%2Foutside'), 404);
  assert.equal(await request('secret', 'PUT', 'restores%2Ffile'), 403);
});
