// Packs the single file with its launcher and the units of systemd as a package for Debian and Ubuntu.
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { scratchDir } from '@quorate/harness';
import { root } from '../checkout.mjs';

/** @param {string} program the single file */
function controlFile(program) {
  const { version, description } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  // For dpkg, only a tilde puts a prerelease before its release.
  return `Package: quorate
Version: ${version.replace('-', '~')}
Architecture: ${execFileSync('dpkg', ['--print-architecture'], { encoding: 'utf8' }).trim()}
Maintainer: The Quorate authors
Installed-Size: ${Math.ceil(statSync(program).size / 1024)}
Depends: libc6 (>= 2.28), libstdc++6, libatomic1, passwd
Recommends: rsync
Section: database
Priority: optional
Description: ${description}
`;
}

/**
 * @param {string} program the single file
 * @param {string} licenses the licences of the other code in that file
 * @param {string} output
 */
export function packDebian(program, licenses, output) {
  const folder = scratchDir('debian');
  const copy = (/** @type {string} */ from, /** @type {string} */ to) =>
    cpSync(join(root, from), join(folder, to), { recursive: true });
  copy('deploy/debian', 'DEBIAN');
  writeFileSync(join(folder, 'DEBIAN/control'), controlFile(program));
  for (const unit of ['quorate.service', 'quorate-backup.service'])
    copy(`deploy/${unit}`, `usr/lib/systemd/system/${unit}`);
  // The launcher sets up the allocator and the socket of systemd, which a running program cannot do.
  for (const name of ['quorate', 'notify-socket.pl', 'v8-options.sh'])
    copy(`packages/cli/bin/${name}`, `usr/lib/quorate/bin/${name}`);
  cpSync(program, join(folder, 'usr/lib/quorate/quorate'));
  // Debian's own packages have the names etcd and etcdctl.
  mkdirSync(join(folder, 'usr/bin'));
  symlinkSync('../lib/quorate/bin/quorate', join(folder, 'usr/bin/quorate'));
  copy('LICENSE', 'usr/share/doc/quorate/copyright');
  writeFileSync(join(folder, 'usr/share/doc/quorate/third-party-licenses.txt'), licenses);
  execFileSync('chmod', ['-R', 'u=rwX,go=rX', folder]);
  execFileSync('dpkg-deb', ['--root-owner-group', '-Zgzip', '-z3', '--build', folder, output]);
}
