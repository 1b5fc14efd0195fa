// Installs the package managers, bundlers and runtimes from npm into `.build/tools`, where they stay for the next run.
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../checkout.ts';
import { createProject, npmInstall } from '../package/commands.ts';

export const toolFolder = join(root, '.build', 'tools');

/**
 * Returns the path of a file in a package.
 * @param specifier such as `pnpm@10`
 * @param options for npm
 */
export async function tool(specifier: string, file: string, ...options: string[]) {
  const folder = join(toolFolder, specifier.replace(/\W+/g, '-').replace(/^-/, ''));
  const stamp = join(folder, 'installed');
  if (!existsSync(stamp)) {
    await npmInstall(createProject(folder), specifier, ...options);
    writeFileSync(stamp, '');
  }
  return join(folder, 'node_modules', specifier.slice(0, specifier.lastIndexOf('@')), file);
}

/** Returns the path of a command that a package installs. */
export const toolCommand = (specifier: string, name: string) =>
  tool(specifier, join(specifier.startsWith('@') ? '../..' : '..', '.bin', name));
