// Starts the packaged command as the image and the units of systemd do.
import assert from 'node:assert/strict';
import { cpSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { repositoryDir } from '@quorate/harness';
import { type DeploySite, withOnly } from './deploy-site.ts';
import { chartFolder, deployFile, readDeployFile, readDockerfile } from './settings.ts';

/** `npm run package` builds this folder. */
const packagedDist = join(repositoryDir, '.build', 'libraries', 'quorate', 'dist');
export const packagedCommand = join(packagedDist, 'bin', 'quorate');

export async function checkUnits(site: DeploySite): Promise<void> {
  for (const name of ['quorate.service', 'quorate-backup.service']) {
    const output = await site.run('sh', '-c', 'systemd-analyze verify --man=no "$0" 2>&1', deployFile(name));
    assert.ok(!output.includes(name), output);
    // The command is in another folder than usual, which only the PATH of the unit's settings names.
    const command = /^ExecStart=(.*?)(?: --|$)/m.exec(readDeployFile(name))?.[1]?.split(' ') ?? [];
    const PATH = `${dirname(packagedCommand)}:${dirname(process.execPath)}:/usr/bin:/bin`;
    assert.match(await site.run(...withOnly({ PATH }), ...command, '--help'), /--listen-metrics/);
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
}

/**
 * Runs the build steps in a copy of the checkout. Then it runs the result as a container does: as another user, as
 * process 1, on a read-only root file system, and in a network in which the proxy of the environment does not exist.
 */
export async function checkImage(site: DeploySite): Promise<void> {
  const { buildSteps, environment, user, healthCheck } = readDockerfile();
  const [image, data] = [site.path('quorate'), site.path('data')];
  const copy = 'git -C "$0" ls-files -z -co --exclude-standard | tar -C "$0" --null -T - -c | tar -x -C source';
  await site.run('sh', '-ec', `mkdir source tmp data; ${copy}`, repositoryDir);
  for (const step of buildSteps)
    await site.run('sh', '-ec', `cd source; ${step.replace(/(?<=[ =])\/(tmp|quorate)\b/g, site.path('$1'))}`);
  symlinkSync('entrypoint.sh', join(image, 'quorate'));
  for (const tool of ['ctl', 'utl']) await site.run(join(image, 'quorate'), tool, 'version');
  // The jobs of the chart import the client from the image.
  cpSync(join(chartFolder, 'job'), join(image, 'job'), { recursive: true });
  await site.run(process.execPath, join(image, 'job', 'users.mjs'));
  await site.run('sh', '-ec', `chmod 755 . quorate; chown ${user} data`);
  const member = `mount --bind ${data} ${data}; mount -o remount,bind,ro /
    exec setpriv --reuid=${user.replace(':', ' --regid=')} --clear-groups ${image}/quorate --name=default`;
  const engine = `ip link set lo up
    unshare --mount --pid --kill-child --mount-proc sh -ec "$0" & child=$!
    for i in $(seq 300); do ${healthCheck} && break; sleep 0.1; done
    ${healthCheck} || { kill -9 $child; exit 1; }
    # /readyz succeeds a moment before the member serves clients and handles SIGTERM.
    wget -Y off -q -O /dev/null http://127.0.0.1:2379/version
    kill -TERM "$(pgrep --parent $child)"; wait $child`;
  const settings = { ...environment, ETCD_DATA_DIR: join(data, 'member'), http_proxy: 'http://127.0.0.1:3128' };
  await site.run(
    ...withOnly(settings),
    'timeout',
    '--signal=KILL',
    '60',
    'unshare',
    '--net',
    'sh',
    '-c',
    engine,
    member,
  );
}
