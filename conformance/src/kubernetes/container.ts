import { cpSync, existsSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { conformanceDir, repositoryDir } from '@quorate/harness';
import { type DeploySite, withOnly } from '../deploy/deploy-site.ts';
import { deployFile, type Environment, expandContainer, type PodSpec, readDockerfile } from '../deploy/settings.ts';
import { resolverSettings } from './dns.ts';
import type { Network } from './network.ts';

export type Mount = [mode: 'ro' | 'rw', source: string, target: string];
type Settings = { hosts: string; volumes: Mount[]; environment: Environment; user: PodSpec['securityContext'] };

const mountAndRun = 'while [ "$1" != -- ]; do mount --rbind -o "$1" "$2" "$3"; shift 3; done; shift; exec "$@"';

/**
 * Builds the file system of a container, and returns the words that run a program in it. The image has the build of
 * this checkout behind its entry point, and etcd's programs. The user can write only to the volumes.
 */
function createContainer(root: string, { hosts, volumes, environment, user }: Settings): string[] {
  const mounts: Mount[] = [
    ...['/usr', '/bin', '/lib', '/lib64', '/dev', '/proc'].filter(existsSync).map((path): Mount => ['ro', path, path]),
    ['ro', repositoryDir, '/checkout'],
    ['ro', join(conformanceDir, '.bin'), '/etcd'],
    ['ro', dirname(process.execPath), '/node'],
    ...volumes,
  ];
  for (const folder of ['/etc', '/image/dist/bin', ...mounts.map(([, , target]) => target)])
    mkdirSync(join(root, folder), { recursive: true });
  cpSync(deployFile('entrypoint.sh'), join(root, 'image/entrypoint.sh'));
  for (const name of ['quorate', 'etcdctl']) symlinkSync('entrypoint.sh', join(root, 'image', name));
  symlinkSync('/checkout/bin/quorate', join(root, 'image/dist/bin/quorate'));
  for (const file of ['package.json', 'dist/client.js']) symlinkSync(`/checkout/${file}`, join(root, 'image', file));
  symlinkSync('/node/node', join(root, 'image/node'));
  writeFileSync(join(root, 'etc/hosts'), hosts);
  writeFileSync(join(root, 'etc/resolv.conf'), resolverSettings);
  return [
    ...['unshare', '--mount', 'sh', '-ec', mountAndRun, 'sh'],
    ...mounts.flatMap(([mode, source, target]) => [mode, source, join(root, target)]),
    ...['--', 'chroot', `--userspec=${user.runAsUser}:${user.runAsGroup}`, `--groups=${user.fsGroup}`, root],
    ...withOnly({ PATH: '/image:/etcd:/usr/bin:/bin', ...readDockerfile().environment, ...environment }),
  ];
}

/** The kubelet gives all files of a volume to the group each time that it mounts the volume. */
export async function prepareClaim(site: DeploySite, folder: string, { securityContext }: PodSpec): Promise<string> {
  await site.run('sh', '-ec', `mkdir -p "$0"; chgrp -R ${securityContext.fsGroup} "$0"; chmod -R g+rwX "$0"`, folder);
  return folder;
}

type PodParts = { name: string; fullName: string; spec: PodSpec; volumes: Mount[]; entryPoint?: string };

/** Attaches a pod to the network, and returns the settings that run its container. */
export async function preparePod(site: DeploySite, network: Network, parts: PodParts) {
  const { name, fullName, spec, volumes, entryPoint = 'quorate' } = parts;
  const { namespace, address, detach } = await network.attach(fullName);
  const { environment, command } = expandContainer(spec.containers[0], name, entryPoint);
  const hosts = `127.0.0.1 localhost\n${address} ${fullName} ${name}\n`;
  const enter = createContainer(`${namespace}-root`, { hosts, volumes, environment, user: spec.securityContext });
  const start = () => site.spawn(name, 'nsenter', `--net=${namespace}`, ...enter, ...command);
  const exec = (...words: string[]) => site.run('nsenter', `--net=${namespace}`, ...enter, ...words);
  return { name, address, spec, start, exec, detach };
}
