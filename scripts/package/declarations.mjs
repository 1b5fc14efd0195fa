// Collects the type declarations of a published package, with those of the packages of the workspace that they refer
// to.
import { readFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { workspaceExport } from '../bundling.mjs';
import { root } from '../checkout.mjs';

const packages = join(root, 'packages');

/** Types that only `@types/node` or the library `DOM` of TypeScript declares, outside comments. */
const globalTypes = /^(?!\s*(\/?\*|\/\/)).*[ <(|](AbortSignal|Buffer|URL)\b/;

/**
 * Returns the path of a built declaration file in the published package: `packages/base/dist/node/index.d.ts` becomes
 * `types/base/node/index.d.ts`.
 * @param {string} source
 */
export function publishedPath(source) {
  const [name = '', , ...rest] = relative(packages, source).split(sep);
  return ['types', name, ...rest].join('/');
}

/**
 * Returns the declarations of these files and of all that they import, by their paths in the published package.
 * @param {readonly string[]} entries built declaration files
 * @param {readonly string[]} imported packages of the workspace that are published on their own
 * @returns {Map<string, string>}
 */
export function collectDeclarations(entries, imported = []) {
  /** @type {Map<string, string>} */
  const collected = new Map();
  const waiting = [...entries];
  for (let source = waiting.pop(); source !== undefined; source = waiting.pop()) {
    const path = publishedPath(source);
    if (collected.has(path)) continue;
    collected.set(
      path,
      rewriteImports(source, path, imported, (found) => waiting.push(found)),
    );
  }
  return collected;
}

/**
 * Imports names from the files that declare them. The index of their package would bring all its declarations along.
 * @param {string} line
 * @param {string} source
 * @param {readonly string[]} imported
 */
function importDirectly(line, source, imported) {
  const [, keyword, names = '', specifier = ''] =
    /^(import(?: type)?) \{ (.+) \} from '(@quorate\/.+)';$/.exec(line) ?? [];
  const index = imported.includes(specifier) ? undefined : workspaceExport(specifier, 'types');
  if (index === undefined) return [line];
  const exports = [...readFileSync(index, 'utf8').matchAll(/^export (?:type )?\{ (.+?),? \} from '(\..+)';$/gm)];
  return names.split(', ').map((name) => {
    const plain = name.replace(/^type | as \w+$|,$/g, '');
    const [, , file] = exports.find(([, list = '']) => list.replaceAll('type ', '').split(', ').includes(plain)) ?? [];
    const from = file && `./${relative(dirname(source), join(dirname(index), file)).replaceAll(sep, '/')}`;
    return `${keyword} { ${name} } from '${from ?? specifier}';`;
  });
}

/**
 * @param {string} source
 * @param {string} path
 * @param {readonly string[]} imported
 * @param {(source: string) => void} onImport
 */
function rewriteImports(source, path, imported, onImport) {
  const text = readFileSync(source, 'utf8').replace(/\n?\/\/# sourceMappingURL=.*\s*$/, '\n');
  const direct = text.split('\n').flatMap((line) => importDirectly(line, source, imported));
  const lines = direct.flatMap((line) => {
    let isForeign = false;
    const rewritten = line.replace(/(\bfrom |\bimport\()(['"])([^'"]+)\2/g, (match, before, quote, specifier) => {
      if (imported.includes(specifier)) return match;
      const target = specifier.startsWith('.')
        ? join(dirname(source), specifier.replace(/\.[jt]s$/, '.d.ts'))
        : workspaceExport(specifier, 'types');
      if (target === undefined) {
        isForeign = true;
        return match;
      }
      onImport(target);
      const published = relative(dirname(path), publishedPath(target))
        .replaceAll(sep, '/')
        .replace(/\.d\.ts$/, '.js');
      return `${before}${quote}${published.startsWith('.') ? published : `./${published}`}${quote}`;
    });
    // A program without `@types/node` compiles too. These types are `any` there.
    return isForeign || globalTypes.test(line) ? ['// @ts-ignore', rewritten] : [rewritten];
  });
  // Spaces would be a tenth of the size.
  return lines.join('\n').replace(/^(?: {4})+/gm, (indent) => '\t'.repeat(indent.length / 4));
}

/**
 * Declares for CommonJS what a module exports. With `module: node16` TypeScript reports such an import, but follows it.
 * @param {string} entry the built declaration file of the module
 * @param {string} up the relative path from the declarations to the folder `dist`
 */
export function commonJsDeclarations(entry, up = './') {
  return `// @ts-ignore\nexport * from '${up}${publishedPath(entry).replace(/\.d\.ts$/, '.js')}';\n`;
}

/**
 * Returns the fields of a manifest in which TypeScript 5 finds the types with `module: commonjs`, which ignores
 * `exports`.
 * @param {Record<string, string | { require: { types: string } }>} exports
 */
export function typeFields(exports) {
  const { '.': main, ...subpaths } = Object.fromEntries(
    Object.entries(exports).flatMap(([subpath, target]) =>
      typeof target === 'string' ? [] : [[subpath.replace('./', ''), [target.require.types]]],
    ),
  );
  return { types: main[0], typesVersions: { '*': subpaths } };
}
