// Installs the package managers, bundlers and runtimes into `.build/tools`, where they stay for the next run.
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../checkout.ts';
import { createProject, npmInstall, run } from '../package/commands.ts';

/** Returns the folder of a tool. Calls `install` with an empty project, unless an earlier call has completed. */
export async function installOnce(name: string, install: (folder: string) => Promise<unknown>): Promise<string> {
  const folder = join(root, '.build', 'tools', name);
  const stamp = join(folder, 'installed');
  if (existsSync(stamp)) return folder;
  rmSync(folder, { recursive: true, force: true });
  await install(createProject(folder));
  writeFileSync(stamp, '');
  return folder;
}

/** Extracts a package of Debian 13 and its dependencies into the subfolder `debian`. It needs root and mmdebstrap. */
export const extractDebian = (folder: string, name: string) =>
  run(folder, ['mmdebstrap', '--variant=extract', `--include=${name}`, 'trixie', 'debian']);

/**
 * Returns the path of a file in a package.
 * @param specifier such as `pnpm@10`
 * @param options for npm
 */
export async function tool(specifier: string, file: string, ...options: string[]) {
  const name = specifier.replace(/\W+/g, '-').replace(/^-/, '');
  const folder = await installOnce(name, (project) => npmInstall(project, specifier, ...options));
  return join(folder, 'node_modules', specifier.slice(0, specifier.lastIndexOf('@')), file);
}

/** Returns the path of a command that a package installs. */
export const toolCommand = (specifier: string, name: string) =>
  tool(specifier, join(specifier.startsWith('@') ? '../..' : '..', '.bin', name));
