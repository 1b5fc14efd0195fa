// Decides which programs of a release use only published names.
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { join, posix } from 'node:path';
import { root } from '../checkout.mjs';
import { importsOf, urlsOf } from './module-syntax.mjs';

/** These modules start processes, simulate time and make certificates. The old tests get today's versions. */
const harness = ['@quorate/harness', '@quorate/base/testing', '@quorate/tls/testing'];

/** Tells whether a file belongs to the tests or examples, and so runs as the release had it. @param {string} path */
const isProgramPart = (path) => /\.test\.(?:ts|mjs)$|(?:^|\/)examples\/|\/src\/(?:.*\/)?testing\//.test(path);

/**
 * @typedef {object} Program
 * @property {string} path
 * @property {string} digest covers the program, its helpers and the files that they name
 * @property {string[]} parts the program and its helpers
 * @property {string[]} modules the modules of the product from which the parts import
 */

/** A test in a browser depends on the markup of the pages, which no release promises. @param {string} specifier */
function isThirdParty(specifier) {
  const [name] = /^(?:@[^/]+\/)?[^/]+/.exec(specifier) ?? [''];
  return !/^(?:\.|@?quorate\b|playwright)/.test(name) && existsSync(join(root, 'node_modules', name));
}

/**
 * Follows the imports of a program through its helpers. Returns nothing if they lead to a name that is not published,
 * or to no published name.
 * @param {import('./release-files.mjs').ReleaseFiles} files
 * @param {import('./published-names.mjs').PublishedNames} names
 * @param {string} path
 * @param {string} code
 * @returns {Program | undefined}
 */
export function qualify(files, names, path, code = files.read(path)) {
  const parts = new Map([[path, code]]);
  const hash = createHash('sha256');
  const modules = [];
  for (const [importer, text] of parts) {
    hash.update(text);
    const imports = importsOf(text);
    for (const url of urlsOf(text)) {
      if (/\.[cm]?[jt]s$/.test(url)) imports.push({ specifier: `./${url}`, bindings: [{ name: '*', alias: '*' }] });
      else for (const named of filesAt(files, posix.join(posix.dirname(importer), url))) hash.update(files.read(named));
    }
    for (const { specifier, bindings } of imports) {
      if (isBuiltin(specifier) || harness.includes(specifier) || isThirdParty(specifier)) continue;
      const source = names.resolve(specifier, importer);
      if (source === undefined) return undefined;
      if (specifier.startsWith('.') && isProgramPart(source)) {
        if (!parts.has(source)) parts.set(source, files.read(source));
        continue;
      }
      const published = names.namesOf(source);
      const used = bindings.flatMap(({ name }) => (name === '*' ? [...published.keys()] : [name]));
      if (used.length === 0 || used.some((name) => published.get(name) === undefined)) return undefined;
      modules.push(source);
    }
  }
  if (modules.length === 0) return undefined;
  return { path, digest: hash.digest('hex'), parts: [...parts.keys()], modules };
}

/**
 * Returns the file at a path, or the files of the folder.
 * @param {import('./release-files.mjs').ReleaseFiles} files
 * @param {string} path
 */
const filesAt = (files, path) =>
  [...files.paths].filter((one) => one === path || one.startsWith(posix.join(path, '/')));
