// Builds the read-only layers of a machine's file system.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { repositoryDir } from '@quorate/harness';
import { cached } from './cache.ts';
import { runOnHost } from './host.ts';
import { copySources } from './sources.ts';

const debianPackages = [
  'systemd,systemd-sysv,dbus,mount,iproute2,openssh-server,rsync,curl,openssl,procps,busybox,libstdc++6,libatomic1',
  'iptables,docker.io,docker-cli,docker-buildx,docker-compose,containernetworking-plugins',
];

const layerOf = (name: string, script: string) => cached(name, script, (folder) => runOnHost(folder, script));

/** Returns Debian with Docker. The namespaces end all mounts and processes of an interrupted build. */
export const debianLayer = () =>
  layerOf(
    'debian',
    `exec unshare --mount --pid --kill-child --mount-proc mmdebstrap --mode=root --variant=apt \
      --dpkgopt=force-unsafe-io --include=${debianPackages} \
      --customize-hook='chroot "$1" ssh-keygen -q -t ed25519 -N "" -C lab -f /root/.ssh/id_ed25519' trixie .`,
  );

/** Returns a version of Node.js, with the npm of this computer. */
export const nodeLayer = (major: number) =>
  layerOf(
    `node-${major}`,
    `umask 022; mkdir -p usr/local/{etc,lib/node_modules}
    tar -xzf "$(npm pack --silent node-linux-${process.arch}@${major})" -C usr/local --no-same-owner --strip-components=1 package/bin/node package/LICENSE
    rm ./*.tgz
    cp -rL "$(dirname "$(readlink -f "$(command -v npm)")")/.." usr/local/lib/node_modules/npm
    ln -s ../lib/node_modules/npm/bin/npm-cli.js usr/local/bin/npm
    printf '%s\\n' offline=true update-notifier=false audit=false cache=/var/cache/npm "registry=$(npm config get registry)" >usr/local/etc/npmrc`,
  );

/** Returns a cache with which npm installs the dependencies of the sources without a network. */
export const npmCacheLayer = (commit?: string) =>
  cached('npm', commit ?? readFileSync(join(repositoryDir, 'package-lock.json'), 'utf8'), async (folder) => {
    await copySources(join(folder, 'source'), commit);
    await runOnHost(folder, '(cd source; npm ci --ignore-scripts --no-audit --cache=../var/cache/npm); rm -r source');
  });
