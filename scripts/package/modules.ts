// The modules that the package `quorate` exports.
import { dirname, join, relative, sep } from 'node:path';
import { replaceFile } from '../bundling.ts';
import { root } from '../checkout.ts';
import { declarationsOf, publishedPath } from './declarations.ts';

/** The sources by the names of their files in `dist`. */
export const modules: Record<string, string> = {
  index: 'packages/server/src/index.ts',
  config: 'packages/server/src/config/index.ts',
  version: 'packages/server/src/version.ts',
  client: 'packages/client/src/index.ts',
  testing: 'packages/testing/src/index.ts',
  replica: 'packages/replica/src/index.ts',
  replicaTesting: 'packages/replica/src/node/simulate-machine.ts',
  backup: 'packages/backup/src/index.ts',
  raft: 'packages/raft/src/index.ts',
};

/** These folders in `packages` are also published on their own. */
export const libraries = ['raft', 'replica', 'bbolt', 'api', 'client', 'testing'];

/** Only the other packages of the workspace use these modules of a library. */
export const internalModules = ['./core', './simulation'];

/**
 * Lets a program in the checkout import `quorate`, which Node.js resolves to `dist`: the files there forward to the
 * sources.
 */
export function forwardModules(): void {
  for (const [name, source] of Object.entries(modules)) {
    for (const file of [`${name}.js`, `${name}.d.cts`, publishedPath(declarationsOf(source))]) {
      const path = join(root, 'dist', file);
      const target = relative(dirname(path), join(root, source)).replaceAll(sep, '/');
      replaceFile(path, Buffer.from(`export * from '${target}';\n`));
    }
  }
}
