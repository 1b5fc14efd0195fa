// Finds the names that a release has published, and the modules of the release that declare them.
import { posix } from 'node:path';
import { internalModules, libraries, modules } from '../package/modules.mjs';
import { exportsOf } from './module-syntax.mjs';

/** @typedef {{ specifier: string, name: string }} PublishedName */

export class PublishedNames {
  /** The source of each module that a package exports, published or not. @type {Map<string, string>} */
  #sources = new Map();
  /** @type {Map<string, Map<string, string>>} */
  #exports = new Map();
  /** The published names by their declarations. @type {Map<string, PublishedName>} */
  #published = new Map();
  #files;

  /** @param {import('./release-files.mjs').ReleaseFiles} files */
  constructor(files) {
    this.#files = files;
    const whole = [];
    for (const path of files.paths) {
      const [, folder] = /^packages\/([^/]+)\/package\.json$/.exec(path) ?? [];
      if (folder === undefined) continue;
      const { name, exports = {} } = JSON.parse(files.read(path));
      for (const [subpath, target] of Object.entries(exports)) {
        if (typeof target !== 'object') continue;
        const specifier = posix.join(name, subpath);
        this.#sources.set(specifier, target.default.replace(/^\.\/dist(.*)\.js$/, `packages/${folder}/src$1.ts`));
        if (libraries.includes(folder) && !internalModules.includes(subpath)) whole.push(specifier);
      }
    }
    for (const [subpath, target] of Object.entries(JSON.parse(files.read('package.json')).exports)) {
      if (typeof target !== 'object') continue;
      const specifier = posix.join('quorate', subpath);
      this.#sources.set(specifier, modules[posix.basename(target.module, '.js')]);
      whole.push(specifier);
    }
    for (const specifier of whole) this.#publish(specifier, this.#exportsOf(this.#sources.get(specifier)).keys());
    // The record also promises some names of packages that are not published on their own.
    for (const [specifier, { values, types }] of Object.entries(JSON.parse(files.read('scripts/released/names.json'))))
      this.#publish(specifier, [...values, ...types.map((type) => type.split('<')[0])]);
  }

  /** @param {string} specifier @param {Iterable<string>} names */
  #publish(specifier, names) {
    const exports = this.#exportsOf(this.#sources.get(specifier));
    for (const name of names) {
      const declaration = exports.get(name);
      if (declaration === undefined) throw new Error(`${this.#files.commit}: ${specifier} does not export ${name}`);
      if (!this.#published.has(declaration)) this.#published.set(declaration, { specifier, name });
    }
  }

  /** Returns the declaration of each export, as `PATH#NAME`. @param {string | undefined} path */
  #exportsOf(path) {
    /** @type {Map<string, string>} */
    const found = this.#exports.get(path ?? '') ?? new Map();
    if (path === undefined || this.#exports.has(path)) return found;
    this.#exports.set(path, found);
    const { declared, forwarded } = exportsOf(this.#files.read(path));
    for (const { name, alias } of declared) found.set(alias, `${path}#${name}`);
    for (const { specifier, bindings } of forwarded) {
      const source = this.resolve(specifier, path);
      const theirs = this.#exportsOf(source);
      for (const { name, alias } of bindings) {
        if (alias !== '*') found.set(alias, theirs.get(name) ?? `${source}#${name}`);
        else for (const [one, declaration] of theirs) if (!found.has(one)) found.set(one, declaration);
      }
    }
    return found;
  }

  /**
   * Returns the file of the release that a specifier names, if any.
   * @param {string} specifier
   * @param {string} importer
   */
  resolve(specifier, importer) {
    if (!specifier.startsWith('.')) return this.#sources.get(specifier);
    const path = posix.join(posix.dirname(importer), specifier);
    return [path, path.replace('/dist/', '/src/').replace(/\.js$/, '.ts')].find((one) => this.#files.paths.has(one));
  }

  /**
   * Tells where the exports of a module are published. An export that is not published has no value.
   * @param {string} path
   * @returns {Map<string, PublishedName | undefined>}
   */
  namesOf(path) {
    return new Map([...this.#exportsOf(path)].map(([name, declaration]) => [name, this.#published.get(declaration)]));
  }
}
