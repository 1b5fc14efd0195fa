// Builds the file system of a container, and the command that runs a program in it.
import { cpSync, existsSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { root as checkout } from '../bundling.mjs';
import { deploy } from '../deploy/settings.mjs';
import { resolverSettings } from './dns.mjs';

/** @typedef {{ source: string, target: string, readOnly?: boolean }} Mount */

/**
 * @typedef {object} ContainerSettings
 * @property {string} root a new folder
 * @property {string} network the file of the network namespace
 * @property {string} hosts
 * @property {Mount[]} mounts
 * @property {Record<string, string>} environment
 * @property {{ runAsUser: number, runAsGroup: number, fsGroup: number }} user
 */

const mountAndRun = 'while [ "$1" != -- ]; do mount --rbind -o "$1" "$2" "$3"; shift 3; done; shift; exec "$@"';

/** The image has the build of this checkout behind its entry point, and etcd's programs. @param {string} root */
function writeImage(root) {
  mkdirSync(join(root, 'image/dist/bin'), { recursive: true });
  cpSync(join(deploy, 'entrypoint.sh'), join(root, 'image/entrypoint.sh'));
  for (const name of ['quorate', 'etcdctl']) symlinkSync('entrypoint.sh', join(root, 'image', name));
  symlinkSync('/checkout/bin/quorate', join(root, 'image/dist/bin/quorate'));
  symlinkSync('/node/node', join(root, 'image/node'));
  const system = ['/usr', '/bin', '/lib', '/lib64', '/dev', '/proc'].filter((path) => existsSync(path));
  return [
    ...system.map((path) => ({ source: path, target: path, readOnly: true })),
    { source: checkout, target: '/checkout', readOnly: true },
    { source: join(checkout, 'conformance/.bin'), target: '/etcd', readOnly: true },
    { source: dirname(process.execPath), target: '/node', readOnly: true },
  ];
}

/**
 * The user of the container can write only to its volumes.
 * @param {ContainerSettings} settings
 * @returns {string[]} the words before a program and its arguments
 */
export function createContainer({ root, network, hosts, mounts, environment, user }) {
  const all = [...writeImage(root), ...mounts];
  for (const target of ['/etc', ...all.map((mount) => mount.target)])
    mkdirSync(join(root, target), { recursive: true });
  writeFileSync(join(root, 'etc/hosts'), hosts);
  writeFileSync(join(root, 'etc/resolv.conf'), resolverSettings);
  const variables = { PATH: '/image:/etcd:/usr/bin:/bin', ...environment };
  return [
    ...['nsenter', `--net=${network}`, 'unshare', '--mount', 'sh', '-ec', mountAndRun, 'sh'],
    ...all.flatMap(({ source, target, readOnly }) => [readOnly ? 'ro' : 'rw', source, join(root, target)]),
    ...['--', 'chroot', `--userspec=${user.runAsUser}:${user.runAsGroup}`, `--groups=${user.fsGroup}`, root],
    ...['/usr/bin/env', '-i', ...Object.entries(variables).map(([name, value]) => `${name}=${value}`)],
  ];
}
