// Installs the package managers, bundlers and runtimes from npm into `.build/tools`, where they stay for the next run.
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../checkout.mjs';
import { createProject, npmInstall } from '../package/commands.mjs';

export const toolFolder = join(root, '.build', 'tools');

/**
 * Returns the path of a file in a package.
 * @param {string} specifier such as `pnpm@10`
 * @param {string} file
 * @param {string[]} options for npm
 */
export async function tool(specifier, file, ...options) {
  const folder = join(toolFolder, specifier.replace(/\W+/g, '-').replace(/^-/, ''));
  const stamp = join(folder, 'installed');
  if (!existsSync(stamp)) {
    await npmInstall(createProject(folder), specifier, ...options);
    writeFileSync(stamp, '');
  }
  return join(folder, 'node_modules', specifier.slice(0, specifier.lastIndexOf('@')), file);
}

/** Returns the path of a command that a package installs. @param {string} specifier @param {string} name */
export const toolCommand = (specifier, name) =>
  tool(specifier, join(specifier.startsWith('@') ? '../..' : '..', '.bin', name));
