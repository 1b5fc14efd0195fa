import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { cached } from './cache.ts';
import { Lab } from './lab.ts';
import type { Machine } from './machine.ts';
import { copySources, sourceDigests } from './sources.ts';

/**
 * The lab reaches no registry, so this script makes a substitute for node:26-alpine. It has glibc instead of musl.
 * Debian's BusyBox lacks the `flock` and the `find -delete` of Alpine, so the separate programs replace them.
 */
const baseImageScript = `
mkdir /var/tmp/base; cd /var/tmp/base; mkdir -p bin etc root usr/bin var/lib; mkdir -m 1777 tmp
cp /usr/bin/{busybox,flock,find} bin
for name in $(busybox --list); do [ -e bin/$name ] || ln -s busybox bin/$name; done
ln -s /bin/busybox usr/bin/env
cp -L --parents $(ldd /usr/local/bin/node bin/{busybox,flock,find} | grep -o '/lib[^ :]*' | sort -u) .
echo root:x:0:0::/root:/bin/sh >etc/passwd; echo root:x:0: >etc/group
tar -c . -C / ./usr/local ./var/cache/npm | docker import --change 'ENV PATH=/usr/local/bin:/usr/bin:/bin' - node:26-alpine`;

/** Boots the machine `docker`, which has the base image, and the sources in `/share/clone`. */
export async function bootDocker(lab: Lab, commit?: string): Promise<Machine> {
  const machine = await lab.boot('docker', 7, { node: 26, commit, hasContainers: true });
  await copySources(lab.share('clone'), commit);
  await machine.run(`systemctl start docker\n${baseImageScript}`);
  return machine;
}

/**
 * Builds `quorate:latest` in a lab of its own, and `pause:1` for the sandbox of a pod. Returns the tar file of both.
 * With a commit, the image has the sources of that commit, and the tag `former`.
 */
export async function imageArchive(commit?: string): Promise<string> {
  const tag = commit === undefined ? 'quorate:latest' : 'quorate:former';
  const script = `cd /share/clone; docker build --file deploy/Dockerfile --tag ${tag} .
    printf '%s\\n' 'FROM node:26-alpine' 'ENTRYPOINT ["sleep", "9999999"]' | docker build --tag pause:1 -
    docker save --output /share/image.tar ${tag} pause:1`;
  const sources = commit ?? (await sourceDigests('deploy/Dockerfile', ':(glob)deploy/*.sh', '.dockerignore'));
  const folder = await cached('image', baseImageScript + script + sources, async (target) => {
    const lab = new Lab();
    try {
      await (await bootDocker(lab, commit)).run(script);
      copyFileSync(lab.share('image.tar'), join(target, 'image.tar'));
    } finally {
      await lab.close();
    }
  });
  return join(folder, 'image.tar');
}
