// Packs the single file with its launcher and the units of systemd as a package for Debian and Ubuntu.
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { scratchDir } from '@quorate/harness';
import { root } from '../checkout.mjs';

const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
// For dpkg, only a tilde puts a prerelease before its release.
const version = manifest.version.replace('-', '~');
// The field needs an address, and the project has none. Whoever publishes a package sets Debian's usual variables.
const { DEBFULLNAME = 'The Quorate authors', DEBEMAIL = 'nobody@quorate.invalid' } = process.env;
const maintainer = `${DEBFULLNAME} <${DEBEMAIL}>`;

const copyright = `Copyright (c) The Quorate authors

Quorate is licensed under the Apache License, Version 2.0. Its text is in
/usr/share/common-licenses/Apache-2.0.

third-party-licenses.txt has the licences of the other code in the program.
`;

const lintianOverrides = `# The program contains Node.js, whose releases link zlib statically.
quorate: embedded-library zlib [usr/lib/quorate/quorate]
`;

const changelog = () => `quorate (${version}) unstable; urgency=medium

  * CHANGELOG.md.gz lists the changes.

 -- ${maintainer}  ${new Date().toUTCString().replace('GMT', '+0000')}
`;

/** @param {string} program the single file */
function controlFile(program) {
  return `Package: quorate
Version: ${version}
Architecture: ${execFileSync('dpkg', ['--print-architecture'], { encoding: 'utf8' }).trim()}
Maintainer: ${maintainer}
Installed-Size: ${Math.ceil(statSync(program).size / 1024)}
Depends: libc6 (>= 2.28), libstdc++6, libatomic1, passwd
Recommends: rsync
Section: database
Priority: optional
Description: distributed key-value store that is compatible with etcd
 Quorate is etcd in TypeScript. This package has the command, and the units
 of systemd for a member and for a continuous backup. It starts no service.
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
  const write = (/** @type {string} */ to, /** @type {string | Buffer} */ content) => {
    mkdirSync(dirname(join(folder, to)), { recursive: true });
    writeFileSync(join(folder, to), content);
  };
  copy('deploy/debian', 'DEBIAN');
  write('DEBIAN/control', controlFile(program));
  for (const unit of ['quorate.service', 'quorate-backup.service'])
    copy(`deploy/${unit}`, `usr/lib/systemd/system/${unit}`);
  mkdirSync(join(folder, 'usr/lib/quorate'));
  cpSync(program, join(folder, 'usr/lib/quorate/quorate'));
  // Debian's own packages have the names etcd and etcdctl.
  mkdirSync(join(folder, 'usr/bin'));
  symlinkSync('../lib/quorate/quorate', join(folder, 'usr/bin/quorate'));
  write('usr/share/doc/quorate/copyright', copyright);
  write('usr/share/doc/quorate/third-party-licenses.txt', licenses);
  write('usr/share/doc/quorate/changelog.gz', gzipSync(changelog(), { level: 9 }));
  write('usr/share/doc/quorate/CHANGELOG.md.gz', gzipSync(readFileSync(join(root, 'CHANGELOG.md')), { level: 9 }));
  write('usr/share/lintian/overrides/quorate', lintianOverrides);
  execFileSync('chmod', ['-R', 'u=rwX,go=rX', folder]);
  execFileSync('dpkg-deb', ['--root-owner-group', '-Zgzip', '-z3', '--build', folder, output]);
}
