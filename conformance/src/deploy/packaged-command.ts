// Checks the units of systemd and the commands of the image without the lab.
import assert from 'node:assert/strict';
import { cpSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { repositoryDir } from '@quorate/harness';
import type { DeploySite } from './deploy-site.ts';
import { chartFolder, deployFile, readDockerfile } from './settings.ts';

/** `npm run package` builds this folder. */
const packagedDist = join(repositoryDir, '.build', 'libraries', 'quorate', 'dist');
export const packagedCommand = join(packagedDist, 'bin', 'quorate');

export async function checkUnits(site: DeploySite): Promise<void> {
  for (const name of ['quorate.service', 'quorate-backup.service']) {
    const output = await site.run('sh', '-c', 'systemd-analyze verify --man=no "$0" 2>&1', deployFile(name));
    assert.ok(!output.includes(name), output);
  }
}

/** Runs the commands of the image as Kubernetes does, and as Docker does: after the entry point. */
export async function checkImageCommands(site: DeploySite): Promise<void> {
  cpSync(deployFile('entrypoint.sh'), site.path('entrypoint.sh'));
  symlinkSync(packagedDist, site.path('dist'));
  for (const name of readDockerfile().commands) symlinkSync('entrypoint.sh', site.path(name));
  for (const [name, argument] of Object.entries({ etcd: '--version', etcdctl: 'version', etcdutl: 'version' })) {
    const version = new RegExp(`^${name} version`, 'im');
    assert.match(await site.run(site.path(name), argument), version);
    for (const word of [name, `/usr/local/bin/${name}`])
      assert.match(await site.run(site.path('quorate'), word, argument), version);
  }
  // The jobs of the chart import the client from the image.
  cpSync(join(packagedDist, '../package.json'), site.path('package.json'));
  cpSync(join(chartFolder, 'job'), site.path('job'), { recursive: true });
  await site.run(process.execPath, site.path('job', 'users.mjs'));
}
