// Turns the unpacked files of a release into a project that uses today's packages.
import { rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../checkout.mjs';

/** The old tests start today's commands from these folders. */
const commandFolders = ['bin', 'packages/cli/bin', 'packages/cli/dist/bundle'];

/**
 * Keeps the programs as they are, and deletes the old product. Each module of the product that a program imports
 * becomes a module that passes on today's published names.
 * @param {import('./release-files.mjs').ReleaseFiles} files
 * @param {import('./published-names.mjs').PublishedNames} names
 * @param {readonly import('./select.mjs').Program[]} programs
 */
export function stageRelease({ folder, paths }, names, programs) {
  const parts = new Set(programs.flatMap((program) => program.parts));
  const forwards = [...new Set(programs.flatMap((program) => program.modules))].map((path) => {
    const lines = [...names.namesOf(path)].map(([alias, published]) =>
      published === undefined ? '' : `export { ${published.name} as ${alias} } from '${published.specifier}';\n`,
    );
    return [path, lines.join('')];
  });
  const packages = new Set();
  for (const path of paths) {
    // Without its own manifest, a file resolves the names of packages as the root of today's checkout does.
    if (/(?<!\.d)\.tsx?$|(?:^|\/)package\.json$/.test(path) && !parts.has(path)) rmSync(join(folder, path));
    if (path.includes('/src/')) packages.add(join(folder, path.slice(0, path.indexOf('/src/'))));
  }
  for (const [path, code] of forwards) writeFileSync(join(folder, path), code);
  // The compiler writes each result beside its source.
  for (const one of packages) symlinkSync(join(one, 'src'), join(one, 'dist'), 'junction');
  for (const path of commandFolders) {
    rmSync(join(folder, path), { recursive: true, force: true });
    symlinkSync(join(root, path), join(folder, path), 'junction');
  }
}
