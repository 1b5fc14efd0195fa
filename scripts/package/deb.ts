// Builds `.build/quorate.deb` from the files of the npm package and a copy of Node.js.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { commandOf, programOnPath, scratchDir } from '@quorate/harness';
import { buildOrExit, root } from '../checkout.ts';
import { buildPackage } from './build.ts';
import { packDebian } from './debian-package.ts';
import { officialFile, portableNode } from './portable-node.ts';

const output = join(root, '.build', 'quorate.deb');
const dist = join(scratchDir('dist'), 'dist');
const node = await buildOrExit(async () => {
  commandOf(programOnPath('dpkg-deb'));
  const portable = await portableNode();
  await buildPackage(dist);
  return portable;
});

/** Returns a copy of Node.js without its symbols. */
function stripNode() {
  const strip = programOnPath('strip');
  if (!strip.found) {
    console.error('Node.js keeps its symbols, because `strip` of the package binutils is missing.');
    return node;
  }
  const copy = join(scratchDir('node'), 'node');
  execFileSync(strip.command, ['--remove-section=.comment', '-o', copy, node]);
  return copy;
}

// Some installations of Node.js lack its licence, which the package must contain.
const nodeLicense =
  ['LICENSE', 'share/doc/nodejs/copyright'].map((name) => join(node, '../..', name)).find(existsSync) ??
  (await officialFile('LICENSE'));
const licenses = [join(dist, 'third-party-licenses.txt'), nodeLicense].map((file) => readFileSync(file, 'utf8'));
mkdirSync(dirname(output), { recursive: true });
packDebian({ dist, node: stripNode() }, licenses.join('\n'), output);
console.log(output);
