// The modules that the package `quorate` exports.
import { existsSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { replaceFile } from '../bundling.mjs';
import { compile, root } from '../checkout.mjs';
import { publishedPath } from './declarations.mjs';

/** The sources by the names of their files in `dist`. */
export const modules = {
  index: 'packages/server/src/index.ts',
  parts: 'packages/server/src/parts.ts',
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

/** @param {string} source @param {string} extension */
const compiled = (source, extension) => join(root, source.replace('/src/', '/dist/').replace(/\.ts$/, extension));

/** @param {string} source */
export const declarationsOf = (source) => compiled(source, '.d.ts');

/** Compiles the declarations of all that is published, without the tests. */
export function compileDeclarations() {
  const names = new Set([...Object.values(modules).map((source) => source.split('/')[1]), ...libraries]);
  const projects = [...names].flatMap((name) =>
    ['tsconfig.json', 'tsconfig.node.json'].map((file) => join(root, 'packages', name, file)),
  );
  compile({ projects: projects.filter((project) => existsSync(project)) });
}

/**
 * Lets a program in the checkout import `quorate`, which Node.js resolves to `dist`: the files there forward to the
 * compiled packages.
 */
export function forwardModules() {
  for (const [name, source] of Object.entries(modules)) {
    for (const file of [`${name}.js`, `${name}.d.cts`, publishedPath(declarationsOf(source))]) {
      const path = join(root, 'dist', file);
      const target = relative(dirname(path), compiled(source, '.js')).replaceAll(sep, '/');
      replaceFile(path, Buffer.from(`export * from '${target}';\n`));
    }
  }
}
