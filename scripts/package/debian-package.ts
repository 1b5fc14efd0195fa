// Packs the command, Node.js and the units of systemd as a package for Debian and Ubuntu.
import { execFileSync } from 'node:child_process';
import { cpSync, lstatSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { gzipSync } from 'node:zlib';
import { scratchDir } from '@quorate/harness';
import { root } from '../checkout.ts';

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

const lintianOverrides = `# The releases of Node.js link zlib statically.
quorate: embedded-library zlib [usr/lib/quorate/dist/bin/runtime/quorate]
`;

const changelog = () => `quorate (${version}) unstable; urgency=medium

  * CHANGELOG.md.gz lists the changes.

 -- ${maintainer}  ${new Date().toUTCString().replace('GMT', '+0000')}
`;

/** @param folder has the files of the package */
function controlFile(folder: string) {
  const paths = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  const bytes = paths.reduce((sum, path) => sum + lstatSync(join(folder, path)).size, 0);
  return `Package: quorate
Version: ${version}
Architecture: ${execFileSync('dpkg', ['--print-architecture'], { encoding: 'utf8' }).trim()}
Maintainer: ${maintainer}
Installed-Size: ${Math.ceil(bytes / 1024)}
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
 * @param program the built files of the npm package, and the Node.js that runs them
 * @param licenses the licences of the other code in these files
 */
export function packDebian({ dist, node }: { dist: string; node: string }, licenses: string, output: string) {
  const folder = scratchDir('debian');
  const copy = (from: string, to: string) => cpSync(join(root, from), join(folder, to), { recursive: true });
  const write = (to: string, content: string | Buffer) => {
    mkdirSync(dirname(join(folder, to)), { recursive: true });
    writeFileSync(join(folder, to), content);
  };
  copy('deploy/debian', 'DEBIAN');
  for (const unit of ['quorate.service', 'quorate-check.service', 'quorate-backup.service'])
    copy(`deploy/${unit}`, `usr/lib/systemd/system/${unit}`);
  // Only npm uses the types, the CommonJS library and the scripts that start with a Node.js from the PATH.
  const isForNpm = (path: string) => /^(types|all\.cjs|.*\.cts|bin.(quorate|etcd.+)\.cjs)$/.test(relative(dist, path));
  cpSync(dist, join(folder, 'usr/lib/quorate/dist'), { recursive: true, filter: (path) => !isForNpm(path) });
  write('usr/lib/quorate/package.json', `${JSON.stringify({ type: 'module' })}\n`);
  // The shell script of the command looks for Node.js here.
  cpSync(node, join(folder, 'usr/lib/quorate/dist/bin/runtime/quorate'));
  copy('deploy/fill-cache.sh', 'usr/lib/quorate/fill-cache.sh');
  symlinkSync('dist/bin/quorate', join(folder, 'usr/lib/quorate/quorate'));
  // Debian's own packages have the names etcd and etcdctl.
  mkdirSync(join(folder, 'usr/bin'));
  symlinkSync('../lib/quorate/dist/bin/quorate', join(folder, 'usr/bin/quorate'));
  write('usr/share/doc/quorate/copyright', copyright);
  write('usr/share/doc/quorate/third-party-licenses.txt', licenses);
  write('usr/share/doc/quorate/changelog.gz', gzipSync(changelog(), { level: 9 }));
  write('usr/share/doc/quorate/CHANGELOG.md.gz', gzipSync(readFileSync(join(root, 'CHANGELOG.md')), { level: 9 }));
  write('usr/share/lintian/overrides/quorate', lintianOverrides);
  write('DEBIAN/control', controlFile(folder));
  execFileSync('chmod', ['-R', 'u=rwX,go=rX', folder]);
  execFileSync('dpkg-deb', ['--root-owner-group', '-Zgzip', '-z3', '--build', folder, output]);
}
