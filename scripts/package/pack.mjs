// Builds the packages that are published, as tarballs in `.build/packages`.
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../checkout.mjs';
import { npmCommand } from '../portable.mjs';
import { buildPackage } from './build.mjs';
import { run, tarballFolder } from './commands.mjs';
import { stageLibrary } from './library.mjs';
import { libraries } from './modules.mjs';
import { relinkPages } from './relink.mjs';

/**
 * Writes what the package `quorate` contains. Its manifest has nothing that only a checkout needs.
 * @returns {Promise<string>} the folder
 */
async function stageMember() {
  const folder = join(root, '.build', 'libraries', 'quorate');
  rmSync(folder, { recursive: true, force: true });
  await buildPackage(join(folder, 'dist'));
  const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  for (const file of [...manifest.files, 'README.md', 'LICENSE'].filter((name) => name !== 'dist'))
    cpSync(join(root, file), join(folder, file), { recursive: true });
  relinkPages(root, root, folder);
  const { scripts: _, devDependencies: __, workspaces: ___, ...published } = manifest;
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(published, null, 2)}\n`);
  return folder;
}

/** @returns {Promise<string[]>} the tarballs */
export async function packAll() {
  rmSync(tarballFolder, { recursive: true, force: true });
  mkdirSync(tarballFolder, { recursive: true });
  const folders = [await stageMember()];
  for (const name of libraries) {
    const folder = join(root, '.build', 'libraries', name);
    await stageLibrary(name, folder);
    folders.push(folder);
  }
  await run(folders[0], npmCommand('pack', `--pack-destination=${tarballFolder}`, ...folders));
  const tarballs = readdirSync(tarballFolder).map((name) => join(tarballFolder, name));
  console.error(tarballs.join('\n'));
  return tarballs;
}
