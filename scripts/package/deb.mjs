// Builds `.build/quorate.deb` around the single file.
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { commandOf, programOnPath, scratchDir } from '@quorate/harness';
import { buildOrExit, root } from '../checkout.mjs';
import { tool } from '../platforms/tools.mjs';
import { packDebian } from './debian-package.mjs';
import { keepsOptions, licensesFile, program } from './executable-files.mjs';

const output = join(root, '.build', 'quorate.deb');
const node = await buildOrExit(async () => {
  commandOf(programOnPath('dpkg-deb'));
  if (keepsOptions) return process.execPath;
  console.error(
    `A single file of Node.js ${process.versions.node} cannot set the options of V8, so the package gets Node.js 24 from npm.`,
  );
  return tool(`node-linux-${process.arch}@24`, 'bin/node');
});

/** Returns a copy of Node.js without its symbols. `strip` would damage the finished single file. */
function stripNode() {
  const strip = programOnPath('strip');
  if (!strip.found) {
    console.error('The program keeps its symbols, because `strip` of the package binutils is missing.');
    return node;
  }
  const copy = join(scratchDir('node'), 'node');
  execFileSync(strip.command, ['--remove-section=.comment', '-o', copy, node]);
  return copy;
}

execFileSync(stripNode(), [join(root, 'scripts', 'package', 'executable.mjs')], { stdio: 'inherit' });
const nodeLicenses = ['LICENSE', 'share/doc/nodejs/copyright']
  .map((name) => join(node, '../..', name))
  .filter(existsSync);
packDebian(program, [licensesFile, ...nodeLicenses].map((file) => readFileSync(file, 'utf8')).join('\n'), output);
console.log(output);
