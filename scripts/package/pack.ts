// Builds the packages that are published, as tarballs in `.build/packages`.
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../checkout.ts';
import { npmCommand } from '../portable.ts';
import { buildPackage } from './build.ts';
import { run, tarballFolder } from './commands.ts';
import { stageLibrary } from './library.ts';
import { libraries } from './modules.ts';
import { relinkPages } from './relink.ts';

/**
 * Writes what the package `quorate` contains. Its manifest has nothing that only a checkout needs.
 * @returns the folder
 */
async function stageMember(): Promise<string> {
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

/** @returns the tarballs */
export async function packAll(): Promise<string[]> {
  rmSync(tarballFolder, { recursive: true, force: true });
  mkdirSync(tarballFolder, { recursive: true });
  const folders = [await stageMember()];
  for (const name of libraries) {
    const folder = join(root, '.build', 'libraries', name);
    await stageLibrary(name, folder);
    folders.push(folder);
  }
  await run(folders[0] ?? root, npmCommand('pack', `--pack-destination=${tarballFolder}`, ...folders));
  const tarballs = readdirSync(tarballFolder).map((name) => join(tarballFolder, name));
  console.error(tarballs.join('\n'));
  return tarballs;
}
