// Builds the packages that are published, as tarballs in `.build/packages`.
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../bundling.mjs';
import { npmCommand } from '../portable.mjs';
import { run, tarballFolder } from './commands.mjs';
import { stageLibrary } from './library.mjs';
import { libraries } from './modules.mjs';
import { relinkPages } from './relink.mjs';

/**
 * Copies what the package `quorate` contains. Its manifest has nothing that only a checkout needs.
 * @returns {string} the folder
 */
function stageMember() {
  const folder = join(root, '.build', 'libraries', 'quorate');
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  for (const file of [...manifest.files, 'README.md', 'LICENSE'])
    cpSync(join(root, file), join(folder, file), { recursive: true });
  relinkPages(root, root, folder);
  const { scripts: _, devDependencies: __, workspaces: ___, ...published } = manifest;
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(published, null, 2)}\n`);
  return folder;
}

/** @param {string} folder */
const pack = (folder) => run(folder, npmCommand('pack', `--pack-destination=${tarballFolder}`));

/** @returns {Promise<string[]>} the tarballs */
export async function packAll() {
  rmSync(tarballFolder, { recursive: true, force: true });
  mkdirSync(tarballFolder, { recursive: true });
  await import('./build.mjs');
  await pack(stageMember());
  for (const name of libraries) {
    const folder = join(root, '.build', 'libraries', name);
    await stageLibrary(name, folder);
    await pack(folder);
  }
  const names = readdirSync(tarballFolder);
  console.error(names.join('\n'));
  return names.map((name) => join(tarballFolder, name));
}
