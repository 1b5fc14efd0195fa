// Lists the files of the checkout without git, which a copy of the sources may lack.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { compare } from './markdown.ts';

/**
 * Returns the paths of all files in a folder, relative to it, with slashes and in the same order on every machine.
 */
export function filesIn(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true })
    .filter(({ name }) => !['node_modules', 'dist', '.git', '.build'].includes(name))
    .sort((a, b) => compare(a.name, b.name))
    .flatMap((entry) =>
      entry.isDirectory() ? filesIn(join(folder, entry.name)).map((path) => `${entry.name}/${path}`) : [entry.name],
    );
}

/** Returns the absolute paths of the product's sources, without tests and simulators. */
export const productSources = (root: string) =>
  filesIn(join(root, 'packages'))
    .filter(
      (path) => /^[^/]+\/src\/.*\.ts$/.test(path) && !/\.test\.ts$|\/testing\/|(^|\/)simulat(ion|or)\//.test(path),
    )
    .map((path) => join(root, 'packages', path));
